package cli

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/postrider/postrider/internal/text/admintext"
	"github.com/postrider/postrider/internal/text/duration"
)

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

// checkFilters rejects a repeated filter, of which the parser would keep only the last. For a change it
// also rejects an empty one, which usually comes from an unset shell variable.
func checkFilters(ctx *kong.Context) error {
	command, ok := ctx.Selected().Target.Addr().Interface().(selector)
	if !ok {
		return nil
	}
	seen := map[*kong.Flag]bool{}
	for _, step := range ctx.Path {
		flag := step.Flag
		if flag == nil || flag.IsBool() || !isFilter(flag.Name) {
			continue
		}
		switch {
		case seen[flag] && !flag.IsSlice():
			return fmt.Errorf("--%s: %w", flag.Name, admintext.ErrRepeated)
		case command.changesMessages() && isEmpty(flag.Target):
			if flag.Name == "key" && slices.ContainsFunc(ctx.Flags(), func(f *kong.Flag) bool { return f.Name == "no-key" }) {
				return errors.New("--key is empty: give a key, or use --no-key for messages without one")
			}
			return fmt.Errorf("--%s: %w", flag.Name, admintext.ErrEmpty)
		}
		seen[flag] = true
	}
	return nil
}

func isFilter(flag string) bool {
	return flag == "id" || flag == "consumer" || slices.Contains(admintext.FilterNames, strings.ReplaceAll(flag, "-", "_"))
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
	d, err := duration.ParseLenient(token.String())
	if err != nil {
		return fmt.Errorf("%q %w", token.String(), err)
	}
	target.SetInt(int64(d))
	return nil
}
