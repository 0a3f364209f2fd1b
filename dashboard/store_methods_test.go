package dashboard

import (
	"context"
	"errors"
	"reflect"
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/timers"
)

// hiddenBy says, for each method of a store, why it shows nothing that Config.HidePayloads hides.
var hiddenBy = map[string]string{
	"Audit":        "hidingStore.Audit hides the errors that filters quote",
	"BlockedKeys":  "the heads come from Scan",
	"Change":       "only numbers",
	"Changed":      "only references",
	"Contents":     "hidingStore.Contents leaves out hidden messages",
	"Find":         "only references",
	"FreeName":     "only whether a name was freed",
	"History":      "readMessage hides the errors of attempts, hidingStore.History those in actions",
	"Layout":       "only names of routes",
	"MayAct":       "only a privilege",
	"Message":      "readMessage hides the content",
	"RemoveRoute":  "only counts",
	"RevokedUntil": "only times",
	"Scan":         "hidingStore.Scan hides errors",
	"ScanUnrouted": "no receiver has answered to these messages",
	"SetPaused":    "only whether the route has changed",
	"Status":       "hidingStore.Status hides errors",
	"Tails":        "only numbers",
	"TimerTable":   "hidingTimers.Scan removes hidden content",
	"TopicHistory": "only topics",
}

func TestEachMethodOfTheStoreIsCheckedForHiddenContent(t *testing.T) {
	for method := range reflect.TypeFor[admin.Store]().Methods() {
		if hiddenBy[method.Name] == "" {
			t.Errorf("hide the content that %s returns in hidingStore, and add it to hiddenBy", method.Name)
		}
	}
}

// untouchable panics in each call except TimerTable.
type untouchable struct{ admin.Store }

func (untouchable) TimerTable() timers.Table[admin.Entry] { return nil }

func TestEveryCallOfTheStoreWaitsForItsTurn(t *testing.T) {
	d, err := New(Config{Store: untouchable{}, Access: open, Connections: 1})
	if err != nil {
		t.Fatal(err)
	}
	d.store.turns <- struct{}{}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, receiver := range []any{d.store, d.store.TimerTable()} {
		for method, call := range reflect.ValueOf(receiver).Methods() {
			if method.Name == "TimerTable" {
				continue
			}
			args := []reflect.Value{reflect.ValueOf(ended)}
			for i := 1; i < call.Type().NumIn(); i++ {
				arg := reflect.Zero(call.Type().In(i))
				if arg.Kind() == reflect.Slice { // an empty list may need no call
					arg = reflect.MakeSlice(arg.Type(), 1, 1)
				}
				args = append(args, arg)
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
