package cli

import (
	"io"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"github.com/postrider/postrider/outbox"
)

// notFilters are the text flags of message commands that select nothing. Any other one counts as a
// filter, so a new flag fails these tests until it is checked or listed here.
var notFilters = strings.Fields("by note to after inbox inbox-schema inbox-retention ignore")

func hasFlag(command *kong.Node, names ...string) bool {
	return slices.ContainsFunc(command.Flags, func(f *kong.Flag) bool { return slices.Contains(names, f.Name) })
}

func valueType(flag *kong.Flag) reflect.Type {
	t := flag.Target.Type()
	if t.Kind() == reflect.Pointer || t.Kind() == reflect.Slice {
		return t.Elem()
	}
	return t
}

func selectsMessages(command *kong.Node, flag *kong.Flag) bool {
	creates := command.Name == "send" || command.Parent.Name == "webhook"
	common := flag.Group != nil && (flag.Group.Key == "connection" || flag.Group.Key == "logging")
	return hasFlag(command, "key") && !creates && !common && valueType(flag).Kind() == reflect.String && !slices.Contains(notFilters, flag.Name)
}

func quietParser(more ...kong.Option) *kong.Kong {
	return kong.Must(&cli{}, append(options(&process{Stdout: io.Discard, Stderr: io.Discard}, func(int) { panic(stopParsing{}) }), more...)...)
}

func validValue(value *kong.Value) string {
	switch {
	case value.Enum != "":
		return value.EnumSlice()[0]
	case value.IsBool():
		return "true"
	case value.Flag != nil && valueType(value.Flag) == reflect.TypeFor[time.Duration]():
		return "7d"
	}
	return "7"
}

// minimalLine returns a command with all that it requires, except the flag.
func minimalLine(command *kong.Node, except *kong.Flag) []string {
	args := strings.Fields(command.Path())
	for _, arg := range command.Positional {
		if arg.Required {
			args = append(args, validValue(arg))
		}
	}
	for _, f := range command.Flags {
		if f != except && (f.Required || f.Name == "replay") {
			args = append(args, "--"+f.Name+"="+validValue(f.Value))
		}
	}
	return slices.Clip(args)
}

// This test only parses, because many commands would start or contact servers.
func TestEveryFlagWithBadValues(t *testing.T) {
	for _, command := range quietParser().Model.Leaves(true) {
		for _, flag := range command.Flags {
			line, name := minimalLine(command, flag), "--"+flag.Name
			parser := quietParser(onlyCommand(line[0]))
			valid, filter := name+"="+validValue(flag.Value), selectsMessages(command, flag)
			typed := flag.Enum != "" || valueType(flag).Kind() != reflect.String && valueType(flag) != reflect.TypeFor[switchFlag]()
			changes := hasFlag(command, "yes")
			meansNoKey := command.Name == "retry" && flag.Name == "key"
			for _, tc := range []struct {
				args    []string
				refused bool
			}{
				{[]string{valid}, false},
				{[]string{name + "="}, typed || flag.Tag.Type == "filled" || filter && changes && !meansNoKey},
				{[]string{valid, valid}, filter && changes && !flag.IsSlice()},
				{[]string{name + "=faild"}, typed},
				{[]string{name + "x=7"}, true},
			} {
				_, err := parse(parser, append(line, tc.args...))
				if (err != nil) != tc.refused || err != nil && !strings.Contains(err.Error(), name) {
					t.Errorf("%q %q: %v, want an error that names the flag: %v", line, tc.args, err, tc.refused)
				}
			}
		}
	}
}

// Each command would change a message if it ignored the bad value.
func TestBadFiltersChangeNothing(t *testing.T) {
	o, route := sqliteOutbox(t), routeR
	route.Hold = true
	o.fill([]outbox.Message{{Topic: "t.a", Type: "sent"}, {Topic: "t.a", Key: "k", Type: "failed"}}, route)
	run := func(usage bool, args ...string) {
		if code, stdout, stderr := postrider("", append(args, "--db", o.db)...); usage && code != 2 {
			t.Errorf("%q: exit %d: %s%s", args, code, stdout, stderr)
		}
	}
	for _, command := range quietParser().Model.Leaves(true) {
		if !hasFlag(command, "note") { // only audited commands
			continue
		}
		if len(command.Positional) > 0 {
			run(true, append(strings.Fields(command.Path()), "")...)
			run(true, append(strings.Fields(command.Path()), "faild")...)
		}
		for _, flag := range command.Flags {
			if !selectsMessages(command, flag) {
				continue
			}
			line, name := append(minimalLine(command, flag), "--yes", "--since=1h"), "--"+flag.Name
			if flag.Name == "since" {
				line[len(line)-1] = "--topic=t.a"
			}
			if hasFlag(command, "inbox") {
				line = append(line, "--inbox", o.db, "--grace=0s", "--force="+strconv.FormatBool(flag.Name != "consumer"))
			}
			meansNoKey := command.Name == "retry" && flag.Name == "key"
			run(!meansNoKey, append(line, name, "")...)
			run(!flag.IsSlice(), append(line, name, "faild", name, "k")...)
			run(slices.Contains([]string{"route", "state", "since", "until", "cause", "consumer"}, flag.Name), append(line, name, "faild")...)
		}
	}
	o.run(0, "audit", "no audit entries")
}
