package cli

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/tail"
)

// A filter is copied between flags, URL parameters, suggested commands and each command's own selection.
// One that is forgotten on the way would widen an action. These tests take the flags from filterFlags, so
// they also cover a new one.

// unmatched has a value that no message of these tests matches, for each flag that does not take any text.
var unmatched = map[string]string{
	"Messages": "0/99", "State": "retrying", "Since": "2099-01-01", "Until": "2020-01-01", "Cause": "3f9a1c07be52", "Dropped": "unsent",
}

// eachFilterFlag runs a subtest with each flag alone.
func eachFilterFlag(t *testing.T, test func(t *testing.T, field string, flags *filterFlags)) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[filterFlags]()) {
		if field.Anonymous {
			continue
		}
		var flags filterFlags
		text := cmp.Or(unmatched[field.Name], "other")
		switch value := reflect.ValueOf(&flags).Elem().FieldByIndex(field.Index).Addr().Interface().(type) {
		case *string:
			*value = text
		case **string:
			*value = &text
		case *[]string:
			*value = []string{text}
		case *bool:
			*value = true
		default:
			t.Fatalf("%s has the type %T: give it a value here", field.Name, value)
		}
		t.Run(field.Name, func(t *testing.T) { test(t, field.Name, &flags) })
	}
}

func hasField[Command any](field string) bool {
	_, found := reflect.TypeFor[Command]().FieldByName(field)
	return found
}

func TestEachFilterKeepsItsMeaningInEachForm(t *testing.T) {
	now := time.Now()
	eachFilterFlag(t, func(t *testing.T, field string, flags *filterFlags) {
		filter, err := parseFilter(flags.text(), now)
		if err != nil || reflect.ValueOf(filter).IsZero() {
			t.Fatalf("text and Parse lose the flag: %v", err)
		}
		if len(flags.words()) == 0 {
			t.Error("words leaves it out of suggested commands")
		}
		if which(&filter) == "" && field != "Route" { // the route has its own column
			t.Error("which leaves it out of the audit log")
		}
		parameters := adminview.Parameters(filter)
		for name := range parameters {
			if !slices.Contains(adminview.FilterNames, name) {
				t.Errorf("FilterNames lacks %s", name)
			}
		}
		text, err := adminview.FilterOf(parameters)
		if err != nil {
			t.Fatal(err)
		}
		if again, err := text.Parse(now, ""); err != nil || !reflect.DeepEqual(again, filter) {
			t.Errorf("Parameters and FilterOf turn %+v into %+v: %v", filter, again, err)
		}
	})
}

func TestEachCommandAppliesEachOfItsFilters(t *testing.T) {
	o := sqliteOutbox(t)
	m := outbox.Message{Topic: "t.a", Key: "k", Type: "failed", Payload: []byte("{}"), CreatedAt: time.Now()}
	o.fill([]outbox.Message{m}, routeR)
	selects := func(command string, flags *filterFlags) bool {
		args := strings.Fields(command + " --json " + strings.Join(flags.words(), " "))
		_, out, _ := postrider("", append(args, "--db", o.db)...)
		return strings.Contains(out, `"t.a"`)
	}
	tailShows := func(flags *filterFlags) bool {
		filter, err := parseFilter(flags.messageFlags.text(), time.Now())
		o.check(err)
		fits, err := headMatcher(adminview.Topics(&filter), filter)
		o.check(err)
		return fits(tail.Head{Topic: m.Topic, Key: m.Key, Type: m.Type, CreatedAt: m.CreatedAt}) && filter.MatchContent(m.Headers, m.Payload)
	}
	commands := map[string]func(field string) bool{
		"list":              hasField[listCommand],
		"discard --dry-run": hasField[discardCommand],
		"erase --dry-run":   hasField[eraseCommand],
	}

	var matching filterFlags
	matching.Key = &m.Key
	for command := range commands {
		if !selects(command, &matching) {
			t.Fatalf("%s does not select the message by its key", command)
		}
	}
	if !tailShows(&matching) {
		t.Fatal("tail does not select the message by its key")
	}

	eachFilterFlag(t, func(t *testing.T, field string, flags *filterFlags) {
		for command, has := range commands {
			if has(field) && selects(command, flags) {
				t.Errorf("%s ignores the flag", command)
			}
		}
		if hasField[tailCommand](field) && tailShows(flags) {
			t.Error("tail ignores the flag")
		}
	})
}
