package doctor

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/display"
)

const (
	// askTimeout is how long all brokers together may take to answer.
	askTimeout = 5 * time.Second
	// hangUpTimeout is how long closing the connections to the brokers may take.
	hangUpTimeout = time.Second
)

// destination is what is known about the destination of one route.
type destination struct {
	// unusable means that the settings are wrong: a relay does not start with them.
	unusable error
	answer   answer[outbox.Checked]
	queue    answer[queue]
	upload   answer[outbox.Checked]
}

// queue says how long a queue and its dead-letter queue keep messages. Both are 0 if that is not
// known.
type queue struct{ messages, deadLetters time.Duration }

// askDestinations asks all destinations at the same time.
func askDestinations(ctx context.Context, p Patient) []destination {
	all := make([]destination, len(p.Config.Routes))
	limited, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var asking sync.WaitGroup
	for i := range all {
		d, r := &all[i], &p.Config.Routes[i]
		publisher, err := p.Open(ctx, r)
		if err != nil {
			d.unusable = err
			continue
		}
		asking.Go(func() {
			if checker, ok := wrap.As[outbox.Checker](publisher); ok { // every publisher that Open returns is one
				d.answer = answered(checker.Check(limited))
			}
		})
		if p.Upload != nil && r.LargePayloads.To != "" {
			asking.Go(func() {
				ctx, cancel := context.WithTimeout(ctx, uploadTimeout)
				defer cancel()
				d.upload = answered(p.Upload(ctx, r))
			})
		}
		if forgets(r) {
			asking.Go(func() {
				messages, deadLetters, err := p.QueueKeeps(limited, r)
				d.queue = answered(queue{messages, deadLetters}, err)
			})
		}
	}
	asking.Wait()
	closed := make(chan error, 1)
	go func() { closed <- p.Close() }()
	select {
	case <-closed: // nothing was sent, so nothing can be lost
	case <-time.After(hangUpTimeout): // the connections end with the process
	}
	return all
}

// forgets reports whether the consumers of a route forget messages after some time, and the route
// has one queue to ask.
func forgets(r *config.Route) bool {
	const never = time.Nanosecond // what a retention of 0s becomes: the consumers have no inbox
	return r.InboxRetention > never && !strings.Contains(r.To.Name, "{")
}

// checkDestinations reports whether the destinations answer. One that is away is only a warning:
// relays wait for it, and perhaps only they can reach it.
func checkDestinations(f *facts) []Result {
	away := map[string]bool{}
	for _, p := range f.status.is.Findings(0) {
		away[p.Route] = away[p.Route] || p.Kind == admin.KindAway
	}
	var found []Result
	for i, d := range f.destinations {
		r, answer := &f.Config.Routes[i], &d.answer.is
		to := fmt.Sprintf("route %s: %s ", r.Name, r.To)
		for _, w := range answer.Warnings {
			found = append(found, warning(to+"is reachable, but "+w.Problem, adminview.Suggestion(w.Mend),
				phrase.Say("If the destination has dropped messages, they count as sent. After the fix, resend them with postrider replay, before retention deletes them."))...)
		}
		switch {
		case d.unusable != nil:
			found = append(found, wrong(to+"is misconfigured, so a relay will not start: "+display.Error(d.unusable), phrase.Say("Correct the route at "+r.At+"."))...)
		case d.answer.err != nil:
			found = append(found, warning(to+"cannot be reached or used from this machine. If relays have the same problem, messages wait in the outbox. Error: "+display.Error(d.answer.err),
				phrase.Say("Check the URL, the credentials and the destination itself. If only the relay's machine has access, run doctor there."))...)
		case away[r.Name]:
			found = append(found, warning(to+"accepts connections, but relays report an outage on this route. This check sends no message, so it cannot show that.",
				phrase.Say("Follow the steps for the route above, which has the relay's error."))...)
		case len(answer.Warnings) > 0:
		case answer.Partly:
			found = append(found, fine(to+"is reachable (only the connection was checked, because the name depends on the message)")...)
		case answer.Unknown != "":
			found = append(found, fine(to+"accepts connections. Not checked: "+answer.Unknown)...)
		default:
			found = append(found, fine(to+"is reachable")...)
		}
	}
	return found
}

// checkInboxes compares two times for each route: how long its consumers remember messages, and
// how long its queue can bring a message back.
func checkInboxes(f *facts) []Result {
	var found []Result
	for i, d := range f.destinations {
		r, keeps, deadLetters := &f.Config.Routes[i], d.queue.is.messages, d.queue.is.deadLetters
		if d.queue.err != nil {
			found = append(found, cannotTell(d.queue.err)...)
		}
		if keeps == 0 {
			continue
		}
		text := fmt.Sprintf("route %s: consumers remember handled messages for %s (inbox_retention), and the queue keeps messages for %s", r.Name, admin.Short(r.InboxRetention), admin.Short(keeps))
		if deadLetters > 0 {
			text += " and dead letters for " + admin.Short(deadLetters)
			keeps = max(keeps, deadLetters)
		}
		if keeps < r.InboxRetention {
			found = append(found, fine(text)...)
			continue
		}
		const marginHours = 24
		found = append(found, warning(text+". A duplicate that arrives late can be handled twice.",
			phrase.Say("Raise the inbox retention in your consumers first. Then set the same value for the route:"),
			phrase.Paste(fmt.Sprintf("inbox_retention: %dh", keeps/time.Hour+marginHours), "at "+r.At))...)
	}
	return found
}

// uploadTimeout is how long the test uploads may take. They run at the same time.
const uploadTimeout = 30 * time.Second

// checkUploads reports whether S3 takes the large payloads of each route.
func checkUploads(f *facts) []Result {
	var found []Result
	for i, d := range f.destinations {
		r := &f.Config.Routes[i]
		if r.LargePayloads.To == "" || d.unusable != nil {
			continue
		}
		to := fmt.Sprintf("route %s: %s ", r.Name, r.LargePayloads.To)
		switch warnings := d.upload.is.Warnings; {
		case f.Upload == nil:
			found = append(found, fine(to+"was not tested (add --test-upload to upload and delete a small object)")...)
		case outbox.IsAlarm(d.upload.err):
			found = append(found, wrong(to+"rejects uploads, so messages with large payloads cannot be sent. Error: "+display.Error(d.upload.err),
				phrase.Say("Check the bucket, its policy, and large_payloads at "+r.At+"."))...)
		case d.upload.err != nil:
			found = append(found, warning(to+"cannot be reached from this machine. If relays have the same problem, messages with large payloads wait. Error: "+display.Error(d.upload.err),
				phrase.Say("Check the network. If only the relay's machine has access, run doctor there."))...)
		case len(warnings) > 0:
			found = append(found, warning(to+"accepts uploads, but "+warnings[0].Problem, adminview.Suggestion(warnings[0].Mend))...)
		default:
			found = append(found, fine(to+"accepts uploads (the test object was deleted)")...)
		}
	}
	return found
}
