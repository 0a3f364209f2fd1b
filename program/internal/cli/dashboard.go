package cli

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/signal"
	"syscall"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/program/internal/service"
)

// dashboardFlags are the settings of the dashboard. For a relay they begin with --dashboard-. A
// token has no flag, because other users can read a command line.
type dashboardFlags struct {
	ReadOnly        switchFlag `help:"Disable all actions in the dashboard."`
	MaxAge          *string    `placeholder:"DURATION" help:"Report a problem when a message has waited longer than this (default: 1m)."`
	HidePayloads    *string    `placeholder:"ROUTES" help:"Hide the payloads and errors of these comma-separated routes, or * for all. It also hides the content of all timers."`
	TokenFile       *string    `placeholder:"FILE" help:"File with the operator token."`
	ViewerTokenFile *string    `placeholder:"FILE" help:"File with the read-only token."`
	UserHeader      *string    `placeholder:"HEADER" help:"Header in which your authenticating proxy sends the user name."`
	Proxies         *string    `placeholder:"ADDRESSES" help:"Addresses or networks that are trusted to set the user header."`
	Operators       *string    `placeholder:"NAMES" help:"User names that may run actions, or * for all."`
}

func (f *dashboardFlags) settings(m map[string]string) {
	put(m, "dashboard.read_only", f.ReadOnly.text)
	put(m, "dashboard.max_age", f.MaxAge)
	put(m, "dashboard.hide_payloads", f.HidePayloads)
	put(m, "dashboard.token_file", f.TokenFile)
	put(m, "dashboard.viewer_token_file", f.ViewerTokenFile)
	put(m, "dashboard.user_header", f.UserHeader)
	put(m, "dashboard.proxies", f.Proxies)
	put(m, "dashboard.operators", f.Operators)
}

type dashboardCommand struct {
	commonFlags
	HTTP *string `name:"http" placeholder:"ADDRESS" help:"Listen address (default: 127.0.0.1:8090)."`
	dashboardFlags
}

func (d *dashboardCommand) settings(m map[string]string) {
	put(m, "dashboard.http", d.HTTP)
	d.dashboardFlags.settings(m)
}

func (*dashboardCommand) Help() string {
	return `The dashboard needs only the database. Its API is under api/v1. A relay that has a login for them also serves both under /dashboard/.

For a fleet, the first page lists all databases.

It always needs a login. On a terminal and a loopback address, it creates a token and prints a link that logs you in. Otherwise give it a token (--token-file or POSTRIDER_DASHBOARD_TOKEN) or an authenticating proxy (--user-header and --proxies).

Examples:

  postrider dashboard --db postgres://shop@db.example/shop
  postrider dashboard --http 0.0.0.0:8090 --token-file token.txt --hide-payloads '*'`
}

func (d *dashboardCommand) Run(p *process, ctx context.Context) error {
	c, err := load(p, &d.commonFlags, d, config.Input{Database: true, Fleet: true, Section: "dashboard"})
	if err != nil {
		return err
	}
	ready := func(string) {}
	if !c.Dashboard.Guarded() {
		if !p.mayPrintToken(c.Dashboard.HTTP) {
			return advice.Usage(errors.New("the dashboard needs a login, and creates one only on a terminal and for a loopback address"),
				"create a token with (umask 077; openssl rand -hex 24 > token.txt), and add --token-file token.txt. Or set POSTRIDER_DASHBOARD_TOKEN, or --user-header and --proxies")
		}
		token := rand.Text()
		c.Dashboard.Token = config.NewSecret(token)
		ready = func(address string) {
			query := url.Values{"name": {display.LocalUser()}, "token": {token}}
			fmt.Fprintf(p.Stdout, "\nOpen this link to log in. It works until you stop the dashboard:\n\n  %slogin?%s\n\n", address, query.Encode())
		}
	}
	logger := service.NewLogger(p.Stderr, c.Log)
	service.Warn(logger, c.Warnings)
	return service.Dashboard(ctx, c, logger, func() (context.Context, context.CancelFunc) {
		return signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	}, ready)
}

// mayPrintToken reports whether Stdout is read by a person, and not kept in a log. A container's terminal
// is also its log. A dashboard in a container needs another address than loopback, which tells it apart.
func (p *process) mayPrintToken(address string) bool {
	out, isFile := p.Stdout.(*os.File)
	at, err := net.ResolveTCPAddr("tcp", address)
	return p.Terminal && isFile && isTerminal(out) && err == nil && at.IP.IsLoopback()
}
