package cli

import (
	"context"
	"os"
	"os/signal"
	"syscall"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/program/internal/service"
)

// dashboardFlags are the settings of the dashboard. For a relay they begin with --dashboard-. A
// token has no flag, because other users can read a command line.
type dashboardFlags struct {
	ReadOnly        switchFlag `help:"Let nobody change anything in the dashboard."`
	MaxAge          *string    `placeholder:"DURATION" help:"Show a problem if a message has waited for longer than this (1m)."`
	HidePayloads    *string    `placeholder:"ROUTES" help:"Hide the payloads of these routes, separated by commas, or * for all."`
	TokenFile       *string    `placeholder:"FILE" help:"File with the token of operators."`
	ViewerTokenFile *string    `placeholder:"FILE" help:"File with the token of people who may only look."`
	UserHeader      *string    `placeholder:"HEADER" help:"Header in which your proxy sends the user's name."`
	Proxies         *string    `placeholder:"ADDRESSES" help:"Addresses or networks from which that header is believed."`
	Operators       *string    `placeholder:"NAMES" help:"Names in that header that may act, or * for all."`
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
	HTTP *string `name:"http" placeholder:"ADDRESS" help:"Where to serve the dashboard (127.0.0.1:8090)."`
	dashboardFlags
}

func (d *dashboardCommand) settings(m map[string]string) {
	put(m, "dashboard.http", d.HTTP)
	d.dashboardFlags.settings(m)
}

func (*dashboardCommand) Help() string {
	return `Serves web pages that show what is wrong and let you act, and a JSON API under api/v1. It needs only the database. Each relay serves the same under /dashboard/.

With the settings of a fleet, the first page lists all databases, and links to the dashboard of each.

For an address that other machines can reach, give a token (--token-file or POSTRIDER_DASHBOARD_TOKEN), or name a proxy that logs users in (--user-header and --proxies).

Examples:

  postrider dashboard --db postgres://shop@db.example/shop
  postrider dashboard --http 0.0.0.0:8090 --token-file token.txt --hide-payloads '*'`
}

func (d *dashboardCommand) Run(p *process, ctx context.Context) error {
	c, err := load(p, &d.commonFlags, d, config.Input{Database: true, Fleet: true, Section: "dashboard"})
	if err != nil {
		return err
	}
	logger := service.NewLogger(p.Stderr, c.Log)
	service.Warn(logger, c.Warnings)
	return service.Dashboard(ctx, c, logger, func() (context.Context, context.CancelFunc) {
		return signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	})
}
