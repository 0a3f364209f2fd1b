package dashboard

import (
	"context"
	"errors"
	"reflect"
	"testing"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/contract/full"
	"github.com/postrider/postrider/internal/db/timers"
)

// passedOn says, for each capability of a store, whether the dashboard passes it on to package admin.
var passedOn = map[string]bool{
	"Contents":    true, // hidingStore.Contents leaves out hidden messages
	"Timers":      true, // hidingTimers.Scan removes hidden content
	"History":     true, // readMessage hides the errors of attempts, hidingStore.History those in actions
	"Keys":        true, // the heads come from Scan
	"Unrouted":    true, // no receiver has answered to these messages
	"Tails":       true, // only numbers
	"Revocations": true, // only times
	"Topics":      false,
	"Roles":       false,
}

// untouchable has every capability, and panics in each call except Timers.
type untouchable struct {
	full.Admin
	contract.ActChecker
}

func (untouchable) Timers() any { return struct{ timers.Table[admin.Entry] }{} }

func TestEachCapabilityIsPassedOnOrWithheldDeliberately(t *testing.T) {
	d, err := New(Config{Store: untouchable{}, Access: open})
	if err != nil {
		t.Fatal(err)
	}
	offered := reflect.ValueOf(*d.store.can)
	for field, capability := range reflect.ValueOf(*full.ResolveAdmin(d.store)).Fields() {
		want, decided := passedOn[field.Name]
		switch passed := !capability.IsNil(); {
		case !decided:
			t.Errorf("add %s to passedOn. To pass it on, add it to limitedStore, and hide its content in hidingStore", field.Name)
		case offered.FieldByIndex(field.Index).IsNil():
			t.Errorf("%s is not resolved, or untouchable lacks it", field.Name)
		case passed != want:
			t.Errorf("%s is passed on: %v, want %v", field.Name, passed, want)
		}
	}
}

func TestEveryCallOfTheStoreWaitsForItsTurn(t *testing.T) {
	d, err := New(Config{Store: untouchable{}, Access: open, Connections: 1})
	if err != nil {
		t.Fatal(err)
	}
	d.store.turns <- struct{}{}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, receiver := range []any{d.store, d.store.Timers()} {
		for method, call := range reflect.ValueOf(receiver).Methods() {
			if method.Name == "Timers" {
				continue
			}
			args := []reflect.Value{reflect.ValueOf(ended)}
			for i := 1; i < call.Type().NumIn(); i++ {
				args = append(args, reflect.Zero(call.Type().In(i)))
			}
			_, err := guarded(func() (any, error) {
				results := call.Call(args)
				err, _ := results[len(results)-1].Interface().(error)
				return nil, err
			})
			if !errors.Is(err, context.Canceled) {
				t.Errorf("%T.%s has not waited: %v", receiver, method.Name, err)
			}
		}
	}
}
