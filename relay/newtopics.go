package relay

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/internal/text/shellword"
	"github.com/postrider/postrider/internal/text/topics"
)

// PassedCounter is an optional interface of a Lease. It counts the messages that the route had
// already read past when its topics changed. The route does not send those automatically.
type PassedCounter interface {
	// Passed returns the zero Passed if the previous lease had the same topics, or if there was
	// none. It examines at most the newest MostBefore messages. It may run concurrently with any
	// other method.
	Passed(ctx context.Context) (Passed, error)
}

// Passed describes the messages of one shard that a route had read past when its topics
// changed.
type Passed struct {
	// Topics are the topics of the previous lease.
	Topics []string
	// Messages is the number of these messages by topic, whether or not the route matches the
	// topic.
	Messages map[string]int64
	// More means that there may be older messages, which were not counted.
	More bool
}

const (
	// collectPassed is how long the route waits for its other shards before it logs what they
	// have passed.
	collectPassed = time.Second
	// mostPassedTopics is the maximum number of topics that the warning names.
	mostPassedTopics = 10
)

// passedLog collects what the shards of a route have passed, for one warning.
type passedLog struct {
	mu       sync.Mutex
	looking  int // shards that have not finished
	messages map[string]int64
	more     bool
	err      error
}

// warnOfPassed logs a warning if the lease's shard has passed messages of topics that the
// route takes only now. It does not wait for the count.
func (r *route) warnOfPassed(ctx context.Context, shard int, counter PassedCounter, reads []string) {
	if counter == nil {
		return
	}
	if reads == nil {
		reads = r.Topics
	}
	p := &r.passed
	p.mu.Lock()
	p.looking++
	p.mu.Unlock()
	r.background.Go(func() {
		// The next lease no longer knows the old topics. So a relay that stops still counts.
		counting, cancel := context.WithTimeout(context.WithoutCancel(ctx), acquireTimeout)
		defer cancel()
		passed, err := counter.Passed(counting)
		if err == nil {
			err = r.recountReturning(counting, shard, &passed)
		}
		if p.add(&passed, reads, err) {
			backoff.Pause(ctx, collectPassed)
		}
		p.finish(r)
	})
}

// recountReturning corrects the counts of topics that the route had before, whose messages it has partly sent.
func (r *route) recountReturning(ctx context.Context, shard int, passed *Passed) error {
	if r.relay.tables == nil || len(passed.Messages) == 0 {
		return nil
	}
	c, err := coverage.ReadCursor(ctx, r.relay.tables, shard, r.Name)
	passed.Messages = maps.Clone(passed.Messages)
	for topic := range passed.Messages {
		if err == nil && c != nil && c.Takes(topic) && c.HasRead(topic) && !topics.Match(passed.Topics, topic) {
			passed.Messages[topic], err = c.CountSkipped(ctx, r.relay.tables, topic, MostBefore)
		}
	}
	return err
}

// add adds one shard. It reports whether there is something to log.
func (p *passedLog) add(passed *Passed, topics []string, err error) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil {
		p.err = err
		return true
	}
	took, err := Matcher(passed.Topics)
	takes, err2 := Matcher(topics)
	if passed.Topics == nil || err != nil || err2 != nil || Covers(passed.Topics, topics) {
		return false
	}
	found := passed.More
	for topic, n := range passed.Messages {
		if n > 0 && takes(topic) && !took(topic) {
			if p.messages == nil {
				p.messages = map[string]int64{}
			}
			p.messages[topic] += n
			found = true
		}
	}
	p.more = p.more || passed.More
	return found
}

// finish ends one shard's look. The last one logs what all have found.
func (p *passedLog) finish(r *route) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.looking--; p.looking > 0 {
		return
	}
	messages, more, err := p.messages, p.more, p.err
	p.messages, p.more, p.err = nil, false, nil
	if err != nil {
		r.log.Warn("cannot check whether older messages of newly added topics were skipped; new messages are not affected", "error", describe(err),
			"fix", "if topics were added, list the skipped messages with "+r.listPassed())
	}
	if len(messages) == 0 && !more {
		return
	}
	passed := slices.Sorted(maps.Keys(messages))
	total := int64(0)
	var commands []string
	for i, topic := range passed {
		total += messages[topic]
		if i < mostPassedTopics {
			commands = append(commands, r.relay.config.Command("replay --route "+shellword.Quote(r.Name)+" --state "+r.passedStates()+" --topic "+shellword.Quote(topics.Escape(topic))))
		}
	}
	var fix []string
	if commands != nil {
		fix = append(fix, "to send them, unless another route already has, run: "+strings.Join(commands, "; "))
	}
	if more || len(passed) > mostPassedTopics {
		fix = append(fix, "to list further ones, run: "+r.listPassed())
	}
	r.log.Warn(r.noun()+" subscribes to new topics, but their older messages were skipped and are not sent",
		"messages", total, "topics", strings.Join(passed[:min(len(passed), mostPassedTopics)], ", "), "fix", strings.Join(fix, "; "))
}

func (r *route) listPassed() string {
	return r.relay.config.Command("list --route " + shellword.Quote(r.Name) + " --state " + r.passedStates())
}

// passedStates returns the states of messages that the route has passed over.
func (r *route) passedStates() string {
	if r.relay.tables == nil {
		return "unknown"
	}
	return "unrouted,skipped"
}
