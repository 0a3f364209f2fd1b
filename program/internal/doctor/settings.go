package doctor

import (
	"fmt"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/text/phrase"
)

// Limits below which a setting is too short to be useful.
const (
	// The relay notices a dead connection only after this time. A shorter lease ends before
	// that, and is lost each time.
	shortLease = postgres.DefaultSilence
	// Brokers sometimes take this long. A late answer counts as none, and the relay sends the
	// message again.
	shortPublish = time.Second
)

// checkLease checks the settings lease and publish_timeout.
func checkLease(f *facts) []Result {
	c := f.Config
	var found []Result
	for i := range c.Routes {
		if r := &c.Routes[i]; r.PublishTimeout > 0 && r.PublishTimeout < shortPublish {
			found = append(found, warning(fmt.Sprintf("route %s waits only %s for its destination to acknowledge a message. After a slower response, the message is sent again as a duplicate.", r.Name, round(r.PublishTimeout)),
				phrase.Say("Raise the route's publish_timeout. If you have not set one, raise the lease instead, because the timeout follows it."),
				phrase.Paste("publish_timeout: "+shortPublish.String(), "or more, at "+r.At+". It must be shorter than the lease"))...)
		}
	}
	switch {
	case c.Lease < shortLease && c.Database.Kind == config.Postgres:
		return append(found, warning(fmt.Sprintf("the lease of %s is shorter than the %s that a relay needs to detect a dead database connection. "+
			"After a network fault, the relay loses its claim on its messages, and some may be sent twice.", round(c.Lease), round(shortLease)),
			phrase.Paste("lease: 15s", "in the configuration file, or remove the setting: this is the default"))...)
	case found == nil:
		return fine("if a relay crashes, another one can take over after " + round(c.Lease))
	}
	return found
}
