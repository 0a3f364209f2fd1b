package tokens

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"
	"unicode"

	"github.com/postrider/postrider/internal/connect/login"
	"github.com/postrider/postrider/internal/text/clean"
)

// endChildren makes the time limit of a command end its children too, where the system can do that.
var endChildren = func(*exec.Cmd) {}

// commandOutput returns the password that the command prints.
func (s *Source) commandOutput(ctx context.Context, a Account) (string, error) {
	cache, _ := s.caches.LoadOrStore(a.User, login.NewCache(func(ctx context.Context) (string, time.Time, error) {
		password, expires, err := run(ctx, s.command, a.Env)
		if err != nil {
			err = fmt.Errorf("the command in %s %w", login.CommandVariable, err)
		}
		return password, expires, err
	}))
	return cache.(*login.Cache[string]).Get(ctx)
}

// split cuts a command at blanks outside of quotation marks. No other character is special.
func split(command string) (words []string, _ error) {
	var quote rune
	between := true
	for _, r := range command {
		if quote == 0 && unicode.IsSpace(r) {
			between = true
			continue
		}
		if between {
			words, between = append(words, ""), false
		}
		switch {
		case quote == 0 && (r == '"' || r == '\''):
			quote = r
		case quote != 0 && r == quote:
			quote = 0
		default:
			words[len(words)-1] += string(r)
		}
	}
	switch {
	case quote != 0:
		return nil, errors.New("lacks a closing quotation mark")
	case len(words) == 0:
		return nil, errors.New("is empty")
	}
	return words, nil
}

// run returns the first line of the output, and the time in the second one, if there is one. Its
// errors quote neither the arguments nor the output. Standard error is discarded.
func run(ctx context.Context, words, env []string) (password string, expires time.Time, err error) {
	var out output
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Env, cmd.Stdout, cmd.WaitDelay = append(os.Environ(), env...), &out, 10*time.Second
	endChildren(cmd)
	if err := cmd.Start(); err != nil {
		return "", expires, fmt.Errorf("cannot start: %w", reason(err))
	}
	// ErrWaitDelay means that the command has succeeded, but a child of it keeps the output open.
	if err := cmd.Wait(); err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return "", expires, fmt.Errorf("has failed: %w", err)
	}
	password, second, _ := strings.Cut(clean.Trim(string(out)), "\n")
	if password = clean.Trim(password); password == "" {
		return "", expires, errors.New("has printed nothing")
	}
	if second != "" {
		if expires, err = time.Parse(time.RFC3339, clean.Trim(second)); err != nil {
			return "", expires, errors.New("must print one line with the password. A second line may say when it expires, as in 2030-01-31T12:00:00Z")
		}
	}
	return password, expires, nil
}

// reason leaves out the name of the program. Somebody may have put a password in its place.
func reason(err error) error {
	if cause := errors.Unwrap(err); cause != nil {
		return reason(cause)
	}
	return err
}

// output takes at most 64 KiB.
type output []byte

func (o *output) Write(p []byte) (int, error) {
	if len(*o)+len(p) > 64<<10 {
		return 0, errors.New("its output is too long for a password")
	}
	*o = append(*o, p...)
	return len(p), nil
}
