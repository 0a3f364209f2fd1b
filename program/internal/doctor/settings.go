package doctor

import (
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/program/internal/texts"
	"github.com/postrider/postrider/store/pgstore"
)

// Limits below which a setting is too short to be useful.
const (
	// The relay notices a dead connection only after this time. A shorter lease ends before
	// that, and is lost each time.
	shortLease = pgstore.DefaultSilence
	// Brokers sometimes take this long. A late answer counts as none, and the relay sends the
	// message again.
	shortPublish = time.Second
)

// checkLease checks the settings lease and publish_timeout.
func checkLease(f *facts) []Finding {
	c := f.Config
	var found []Finding
	for i := range c.Routes {
		if r := &c.Routes[i]; r.PublishTimeout > 0 && r.PublishTimeout < shortPublish {
			found = append(found, warning(fmt.Sprintf("route %s waits only %s for an answer (publish_timeout, or half of the lease): after a slower answer the message is sent again", r.Name, r.PublishTimeout),
				fmt.Sprintf("publish_timeout: %s    # at %s, or a longer lease", shortPublish, r.At))...)
		}
	}
	switch {
	case c.Lease < shortLease && c.Database.Kind == config.Postgres:
		return append(found, warning(fmt.Sprintf("%s is too short: a relay needs %s to notice a dead connection to the database. Until then it loses its leases, and messages may be sent again", c.Lease, shortLease),
			"lease: 15s")...)
	case len(c.Routes) == 0:
		return fine(fmt.Sprintf("%s (the settings have no routes)", c.Lease))
	case found == nil:
		return fine(fmt.Sprintf("%s, long enough for all routes", c.Lease))
	}
	return found
}

// checkDashboard says if the relay's dashboard needs no login. That is the default, so it is no warning.
func checkDashboard(f *facts) []Finding {
	c := f.Config
	address, err := netip.ParseAddrPort(c.HTTP)
	local := err == nil && address.Addr().IsLoopback() || strings.HasPrefix(strings.ToLower(c.HTTP), "localhost:")
	if d := &c.Dashboard; !local || !d.InRelay || d.ReadOnly || f.mysql.mayNotAct || d.Guarded() {
		return nil
	}
	return fine(texts.OpenDashboard + " of the relay, on " + c.HTTP + ". " + texts.CloseDashboard)
}
