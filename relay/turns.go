package relay

import (
	"strings"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/schedule"
)

// This file chooses the messages of the next call to a destination that works.

// classOverride is what the relay knows of a message's class beyond what the store does.
type classOverride int8

const (
	asStored  classOverride = iota
	asRetry                 // it had the class schedule.Retry before it was parked as pending
	asDemoted               // it has the class schedule.Demoted
	asPooled                // it has the class schedule.Demoted, and is in the flow pooled instead of its tenant's
)

func (it *item) isDemoted() bool {
	return it.classOverride == asDemoted || it.classOverride == asPooled
}

// classOverrideOf returns the class override of a message that comes back after an eviction from the flow.
// Requires route.mu.
func (s *workerSpill) classOverrideOf(destination string, f schedule.Flow) classOverride {
	switch {
	case f == pooled && s.w.queueTo(destination).to.keepsPool():
		return asPooled
	case f.Class == schedule.Demoted:
		return asDemoted
	case f.Class == schedule.Retry:
		return asRetry
	}
	return asStored
}

// flowOf returns the flow of a message that is no suspect. Requires route.mu.
func (r *route) flowOf(it *item) schedule.Flow {
	d := it.delivery
	class := schedule.Live
	switch {
	case it.classOverride == asPooled:
		return pooled
	case it.classOverride == asDemoted:
		class = schedule.Demoted
	case d.Message.Replay != 0:
		return schedule.Flow{Class: schedule.Replay}
	case d.Attempts > 0 || d.Retried || it.classOverride == asRetry:
		class = schedule.Retry
	}
	return schedule.Flow{Tenant: r.tenantOf(&d.Message), Class: class}
}

// openings says what the next call to a destination may carry.
type openings struct {
	class        [schedule.Classes]bool
	backlogProbe bool // the call may be the backlog probe, which takes the newest or a random demoted message
}

// openings returns what the next call may carry. Messages that are likely to be refused get at most half of all calls,
// because they may hang. One more call, the backlog probe, searches the demoted messages for ones that get through.
// Requires route.mu.
func (d *destination) openings() openings {
	_, backlogProbe := d.health.NextBacklogProbe()
	risky := 0
	for _, b := range d.calls {
		if b.overdue.recorded != nil || b.overdue.replaced {
			continue // it may never end
		}
		if b.probesBacklog {
			backlogProbe = false
		} else if b.flow == suspects || (b.flow.Class == schedule.Demoted && d.health.Selective()) {
			risky++
		}
	}
	mayRisk := risky < max(1, d.r.Concurrency/2)
	return openings{backlogProbe: backlogProbe, class: [...]bool{
		schedule.Live: true, schedule.Retry: true, schedule.Replay: true,
		schedule.Demoted: mayRisk || backlogProbe || !d.health.Selective(), schedule.Suspect: mayRisk,
	}}
}

// hasReady reports whether a waiting message may get the next call. Requires route.mu.
func (d *destination) hasReady() bool {
	if d.turns.Len(schedule.Live) > 0 {
		return true
	}
	for class, open := range d.openings().class {
		if open && d.turns.Len(schedule.Class(class)) > 0 {
			return true
		}
	}
	return false
}

// takeTurn returns the next call, or nil. most and bytes limit a batch. Requires route.mu.
func (d *destination) takeTurn(most int, bytes int64, now time.Time) *call {
	open := d.openings()
	for {
		l := d.turns.Next(func(l *line) bool { return open.class[l.Flow().Class] && l.Shard().w.mayCall(now) })
		if l == nil {
			return nil
		}
		q := l.Shard()
		b := batch{flow: l.Flow()}
		switch {
		case b.flow == suspects:
			b.items = q.pullAt(l, 0)
		case b.flow.Class == schedule.Demoted && open.backlogProbe:
			at := d.backlogProbeLocation(b.flow, now)
			q = at.line.Shard()
			b.probesBacklog = true
			b.items = q.pullAt(at.line, at.index)
		case d.takesBatches(b.flow.Class):
			b.items = q.pullBatch(l)
		default:
			b.items = q.pullRun(l)
			b.run = len(b.items) > 0
			if !b.run {
				b.items = q.pull(l, most, bytes)
			}
		}
		if len(b.items) > 0 {
			return d.r.newCall(q, b, now)
		}
	}
}

// backlogProbeLocation chooses the backlog probe's message among the lines of a flow. Requires route.mu.
func (d *destination) backlogProbeLocation(f schedule.Flow, now time.Time) location {
	var lines []*line
	for _, q := range d.queues {
		l := q.lines.Line(f)
		if l != nil && q.w.mayCall(now) {
			lines = append(lines, l)
		}
	}
	at, _ := d.health.NextBacklogProbe()
	return choose(lines, at, anyItem)
}

// maxTenantBytes is how much of a header's value tells tenants apart.
const maxTenantBytes = 256

// tenantOf returns the message's tenant, or "" if it has none. A header with the exact name is preferred. Among names
// that differ only in case, the greatest value is taken, so that the map's order does not matter.
func (r *route) tenantOf(m *outbox.Message) string {
	if r.TenantHeader == "" {
		return ""
	}
	tenant, exact := m.Headers[r.TenantHeader]
	if !exact {
		for name, value := range m.Headers {
			if strings.EqualFold(name, r.TenantHeader) {
				tenant = max(tenant, value)
			}
		}
	}
	if len(tenant) > maxTenantBytes {
		return strings.Clone(tenant[:maxTenantBytes])
	}
	return tenant
}

// tenantSample is how many messages a route checks for the tenant header after its start.
const tenantSample = 100

// checkTenantHeader warns once if the first messages all lack the header. Requires route.mu.
func (r *route) checkTenantHeader(deliveries []storage.Delivery) {
	for i := 0; r.TenantHeader != "" && r.tenantChecks < tenantSample && i < len(deliveries); i++ {
		if m := &deliveries[i].Message; r.tenantOf(m) != "" || looksCaptured(m) {
			r.tenantChecks = tenantSample
			return
		}
		r.tenantChecks++
		if r.tenantChecks == tenantSample {
			r.log.Warn("no message so far has the tenant header, so all count as one tenant", "tenant_header", r.TenantHeader, "messages", tenantSample,
				"fix", "check the spelling of tenant_header")
		}
	}
}

// looksCaptured reports whether m has the form of a captured table's live message. Those have no tenant:
// their route uses the header to tell a backfill from them.
func looksCaptured(m *outbox.Message) bool {
	return len(m.Headers) == 0 && m.Key != "" && (m.Type == "created" || m.Type == "updated" || m.Type == "deleted")
}
