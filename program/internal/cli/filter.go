package cli

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/syntax"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/display"
)

// messageFlags select messages by their own fields. Every command that selects messages has them.
type messageFlags struct {
	Topic     []string `sep:"none" placeholder:"TOPIC" group:"filter" help:"Select these topics or patterns, such as billing.*. Repeat the flag, or separate them with commas."`
	Key       *string  `placeholder:"KEY" group:"filter" help:"Select exactly this key."`
	NoKey     bool     `group:"filter" help:"Select messages without a key."`
	KeyPrefix string   `type:"filled" placeholder:"TEXT" group:"filter" help:"Select keys that start with this text."`
	Type      string   `placeholder:"TYPE" group:"filter" help:"Select this message type."`
	Header    string   `type:"filled" placeholder:"NAME=VALUE" group:"filter" help:"Select messages with this header. NAME alone matches any value."`
	Payload   string   `type:"filled" placeholder:"TEXT" group:"filter" help:"Select payloads that contain this text, ignoring case."`
	Since     string   `placeholder:"TIME" group:"filter" help:"Select messages enqueued at or after this time: 90m (ago), 2d, 2026-11-30 or 2026-11-30T16:00:00Z."`
}

// rangeFlags are for commands that read only stored messages.
type rangeFlags struct {
	messageFlags
	Until string `placeholder:"TIME" group:"filter" help:"Select messages enqueued before this time."`
}

// stateFlags also select by state and ID.
type stateFlags struct {
	Messages []string `arg:"" optional:"" name:"message" help:"Message IDs, or references (SHARD/NUMBER, such as 2/4711)."`
	State    []string `sep:"none" placeholder:"STATE" group:"filter" help:"Select these states, separated by commas: pending, retrying, blocked, scheduled, failed, expired, discarded, sent, skipped, unknown, unrouted. The state timer, alone, selects timers. Each action accepts only some states."`
	rangeFlags
}

// filterFlags are all filters, for commands that treat each route separately.
type filterFlags struct {
	Route string `placeholder:"NAME" group:"filter" help:"Select this route."`
	stateFlags
	Error   string `placeholder:"TEXT" group:"filter" help:"Select messages whose last error contains this text, ignoring case."`
	Cause   string `placeholder:"CAUSE" group:"filter" help:"Select this failure cause, as printed by list --group."`
	Dropped string `type:"filled" placeholder:"RESULT" group:"filter" help:"Select messages whose topic was removed from a route before it sent them: sent (by another route), waiting (on another route) or unsent."`
}

func (f *messageFlags) text() adminview.Filter {
	return adminview.Filter{
		Topics: f.Topic, Key: f.Key, NoKey: f.NoKey, KeyPrefix: f.KeyPrefix, Type: f.Type, Header: f.Header, Payload: f.Payload, Since: f.Since,
	}
}

func (f *rangeFlags) text() adminview.Filter {
	text := f.messageFlags.text()
	text.Until = f.Until
	return text
}

func (f *stateFlags) text() adminview.Filter {
	text := f.rangeFlags.text()
	text.Messages, text.States = f.Messages, f.State
	return text
}

func (f *filterFlags) text() adminview.Filter {
	text := f.stateFlags.text()
	text.Route, text.Error, text.Cause, text.Dropped = f.Route, f.Error, f.Cause, f.Dropped
	return text
}

// parseFilter parses the flags. now is the database's time.
func parseFilter(text adminview.Filter, now time.Time) (admin.Filter, error) {
	f, err := text.Parse(now, "--")
	if err != nil {
		return f, advice.Usage(err, "")
	}
	return f, nil
}

// words returns the filter as the operator wrote it, quoted for a shell.
func (f *filterFlags) words() (words []string) {
	add := func(flag, value string) {
		if value != "" {
			words = append(words, cmdline.Flag(flag, value))
		}
	}
	add("route", f.Route)
	add("state", strings.Join(f.State, ","))
	for _, topic := range f.Topic {
		add("topic", topic)
	}
	switch {
	case f.NoKey, f.Key != nil && *f.Key == "":
		words = append(words, "--no-key")
	case f.Key != nil:
		words = append(words, "--key="+cmdline.Quote(*f.Key))
	}
	add("key-prefix", f.KeyPrefix)
	add("type", f.Type)
	add("header", f.Header)
	add("payload", f.Payload)
	add("since", f.Since)
	add("until", f.Until)
	add("error", f.Error)
	add("cause", f.Cause)
	add("dropped", f.Dropped)
	for _, m := range f.Messages {
		words = append(words, cmdline.Quote(m))
	}
	return words
}

// which describes the messages that a filter selects.
func which(f *admin.Filter) string {
	if f == nil {
		return ""
	}
	var parts []string
	add := func(name, value string) {
		if value != "" {
			parts = append(parts, name+" "+value)
		}
	}
	for _, id := range f.IDs {
		parts = append(parts, id.String())
	}
	for _, p := range f.Places {
		parts = append(parts, p.String())
	}
	states := make([]string, len(f.States))
	for i, s := range f.States {
		states[i] = string(s)
	}
	add("state", strings.Join(states, ","))
	add("topic", strings.Join(adminview.Topics(f), ","))
	if f.Key != nil {
		add("key", fmt.Sprintf("%q", *f.Key))
	}
	add("key prefix", f.KeyPrefix)
	add("type", f.Type)
	add("header", f.Header)
	add("payload", f.Payload)
	add("error", f.Error)
	add("cause", strings.TrimSpace(f.Cause+" "+f.CauseText))
	add("dropped", string(f.Dropped))
	if !f.Since.IsZero() {
		add("since", stamp(f.Since))
	}
	if !f.Until.IsZero() {
		add("until", stamp(f.Until))
	}
	return strings.Join(parts, ", ")
}

// selector is a command whose flags select messages.
type selector interface {
	// changesMessages reports whether the command changes them, or previews a change.
	changesMessages() bool
}

func (*listCommand) changesMessages() bool     { return false }
func (*tailCommand) changesMessages() bool     { return false }
func (*keysCommand) changesMessages() bool     { return false }
func (*actFlags) changesMessages() bool        { return true }
func (*eraseCommand) changesMessages() bool    { return true }
func (*dlqRedrive) changesMessages() bool      { return true }
func (v *verifyCommand) changesMessages() bool { return v.Replay }

// checkFilters rejects a repeated or empty filter of a command that changes messages. The parser keeps
// only the last of repeated values, and an empty one usually comes from an unset shell variable.
func checkFilters(ctx *kong.Context) error {
	command, ok := ctx.Selected().Target.Addr().Interface().(selector)
	if !ok {
		return nil
	}
	given := map[*kong.Flag]int{}
	var filters []*kong.Flag
	for _, step := range ctx.Path {
		flag := step.Flag
		if flag == nil || flag.IsBool() || !isFilter(flag.Name) {
			continue
		}
		if given[flag] == 0 {
			filters = append(filters, flag)
		}
		given[flag]++
	}
	for _, flag := range filters {
		repeated := given[flag] > 1 && !flag.IsSlice()
		switch {
		case !command.changesMessages():
			if repeated {
				fmt.Fprintf(ctx.Stderr, "warning: --%s is given more than once, and only the last value is used.\n", flag.Name)
			}
		case repeated:
			return fmt.Errorf("--%s: %w", flag.Name, adminview.ErrRepeated)
		case isEmpty(flag.Target):
			if err := checkEmptyFilter(ctx, command, flag.Name); err != nil {
				return err
			}
		case flag.Name == "topic":
			noteTopicLists(ctx, flag)
		}
	}
	return nil
}

// checkEmptyFilter allows only retry --key "", which selects the messages without a key and cannot lose one.
func checkEmptyFilter(ctx *kong.Context, command selector, name string) error {
	if name != "key" || findFlag(ctx, "no-key") == nil {
		return fmt.Errorf("--%s: %w", name, adminview.ErrEmpty)
	}
	if _, isRetry := command.(*retryCommand); !isRetry {
		return errors.New("--key is empty: give a key, or use --no-key for messages without one")
	}
	fmt.Fprintln(ctx.Stderr, "warning: --key is empty, so it selects the messages without a key. If you mean those, use --no-key.")
	return nil
}

// noteTopicLists shows in a dry run, and before a prompt, how values of --topic were split. A topic's
// own name may contain a comma.
func noteTopicLists(ctx *kong.Context, flag *kong.Flag) {
	if isSet(ctx, "yes") && !isSet(ctx, "dry-run") {
		return
	}
	values, _ := flag.Target.Interface().([]string)
	for _, value := range values {
		list := topics.Split(value)
		if len(list) < 2 || slices.Contains(list, "") {
			continue
		}
		for i := range list {
			list[i] = strconv.Quote(list[i])
		}
		whole := topics.EscapeCommas(strings.ReplaceAll(value, `\,`, ","))
		note := fmt.Sprintf("note: --topic %s selects the topics %s. For one topic with that name, write --topic %s",
			cmdline.Quote(value), strings.Join(list, ", "), cmdline.Quote(whole))
		fmt.Fprintln(ctx.Stderr, display.Safe(note))
	}
}

// findFlag returns a flag of the selected command, or nil.
func findFlag(ctx *kong.Context, name string) *kong.Flag {
	for _, flag := range ctx.Flags() {
		if flag.Name == name {
			return flag
		}
	}
	return nil
}

func isSet(ctx *kong.Context, name string) bool {
	flag := findFlag(ctx, name)
	return flag != nil && !flag.Target.IsZero()
}

func isFilter(flag string) bool {
	return flag == "id" || flag == "consumer" || slices.Contains(adminview.FilterNames, strings.ReplaceAll(flag, "-", "_"))
}

func isEmpty(value reflect.Value) bool {
	if list, ok := value.Interface().([]string); ok {
		return len(list) == 0 || slices.Contains(list, "")
	}
	return reflect.Indirect(value).IsZero()
}

// decodeDuration gives flags the units of the configuration file.
func decodeDuration(ctx *kong.DecodeContext, target reflect.Value) error {
	token, err := ctx.Scan.PopValue("duration")
	if err != nil {
		return err
	}
	d, err := syntax.ParseLenientDuration(token.String())
	if err != nil {
		return fmt.Errorf("%q %w", token.String(), err)
	}
	target.SetInt(int64(d))
	return nil
}
