// Package tokens gets the passwords of logins to databases from AWS, Azure or a command.
package tokens

import (
	"context"
	"fmt"
	"os"
	"sync"

	"github.com/postrider/postrider/internal/connect/login"
	"github.com/postrider/postrider/internal/text/clean"
)

// Account says who logs in where.
type Account struct {
	Host, Port, User string
	Env              []string // tells the same to a command
}

// Source gives the passwords for one database. It is safe for concurrent use.
type Source struct {
	kind    string
	command []string
	caches  sync.Map // the command's output by user, who can change with the file that holds the URL
}

// New returns the source for login.RDS, login.Entra or login.Command. It asks for no token.
func New(kind string) (_ *Source, err error) {
	s := &Source{kind: kind}
	if kind == login.Command {
		if s.command, err = split(clean.Trim(os.Getenv(login.CommandVariable))); err != nil {
			return nil, fmt.Errorf("%s=%s needs a command, but the variable %s %w", login.Parameter, login.Command, login.CommandVariable, err)
		}
	}
	return s, nil
}

// Password returns the password for a new connection.
func (s *Source) Password(ctx context.Context, a Account) (string, error) {
	switch s.kind {
	case login.RDS:
		return rdsToken(ctx, a)
	case login.Entra:
		return entraToken(ctx, a)
	}
	return s.commandOutput(ctx, a)
}

// Refused notes that the server has refused a password. A command then runs again soon.
func (s *Source) Refused() {
	for _, cache := range s.caches.Range {
		cache.(*login.Cache[string]).Refused()
	}
}

// IfMissing says for each login what to do if it gets no token.
var IfMissing = map[string]string{
	login.RDS:     "give this process an IAM role, or set AWS_PROFILE",
	login.Entra:   "give this process a managed identity or a workload identity, or run az login",
	login.Command: "run the command in " + login.CommandVariable + " yourself to see its output. Postrider runs it without a shell",
}
