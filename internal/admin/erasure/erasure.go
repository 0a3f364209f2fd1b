// Package erasure removes the content of messages from a store, while relays run. It has the steps
// of 'postrider erase', and what they need from a store.
//
// An erased message keeps its row, so its number is no gap. The row is empty and has expired, so no
// relay of any version sends it. The stores' triggers refuse to retry or replay it. A relay that
// may have the message in memory loses its lease, and reads the row again.
package erasure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
	"unique"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/stored"
)

// Note stands in the audit for an erased key, and for the note of an entry about an erased message.
const Note = "(erased)"

// Selection selects messages, whether or not a route takes them. The fields mean the same as in
// admin.Filter. The other fields of that are missing here, so that no store can overlook one.
type Selection struct {
	Key             *string
	Topics          []string
	KeyPrefix, Type string
	IDs             []uuid.UUID
	Places          []admin.Place
	Since, Until    time.Time
}

// Patterns returns the topic patterns. There is at least one.
func (s *Selection) Patterns() []string {
	if len(s.Topics) == 0 {
		return []string{"**"}
	}
	return s.Topics
}

// Named reports whether the selection names messages.
func (s *Selection) Named() bool { return len(s.IDs)+len(s.Places) > 0 }

// Seqs returns the numbers of the places on one shard. The result is not nil.
func (s *Selection) Seqs(shard int) []int64 {
	seqs := []int64{}
	for _, p := range s.Places {
		if p.Shard == shard {
			seqs = append(seqs, p.Seq)
		}
	}
	return seqs
}

// Page is messages of one shard, in the order of their numbers.
type Page struct {
	Shard int
	Seqs  []int64
	IDs   []uuid.UUID // in the same order

	topics []unique.Handle[string] // in the same order
	stage  stage
}

// Add appends a message.
func (p *Page) Add(seq int64, id uuid.UUID, topic string) {
	p.Seqs, p.IDs, p.topics = append(p.Seqs, seq), append(p.IDs, id), append(p.topics, unique.Make(topic))
}

// ReceiptSlots returns the slots in which the receipts of the messages are. No index has their numbers.
func (p Page) ReceiptSlots() []int64 {
	slots := make([]int64, len(p.Seqs))
	for i, seq := range p.Seqs {
		slots[i] = seq % storage.ReceiptSlots
	}
	return slots
}

// items returns the messages with only their places, IDs and topics.
func (p Page) items() []admin.Item {
	items := make([]admin.Item, len(p.Seqs))
	for i := range items {
		items[i].Shard, items[i].Seq, items[i].ID = p.Shard, p.Seqs[i], p.IDs[i]
		items[i].Topic = p.topics[i].Value()
	}
	return items
}

// Store is what an erasure needs from a store.
type Store interface {
	// Select returns the messages of a shard that fit, from its message table and from the parked
	// messages. Erased messages fit, too, so that a second run can finish an interrupted one.
	Select(ctx context.Context, s *Selection, shard int) (Page, error)
	// Erase empties the messages, their parked copies, and the audit entries about them, in one
	// transaction. If keys is true, it also removes their keys and receipts. It adds count to the
	// entry. It gives a new token to each lease that may have one of the messages in memory, and
	// returns these tokens.
	Erase(ctx context.Context, p Page, keys bool, entry *admin.Entry, count int64) (tokens []string, err error)
	// Audited returns the IDs of the audit entries that Erase would empty for the page.
	Audited(ctx context.Context, p Page) ([]int64, error)
	// AuditedKey returns those that Finish would empty for the key.
	AuditedKey(ctx context.Context, key string) ([]int64, error)
	// EmptyEntries empties these audit entries, and records the entry in the same transaction.
	EmptyEntries(ctx context.Context, ids []int64, entry *admin.Entry) error
	// Leased reports whether a relay may still publish under a lease that got one of these tokens.
	Leased(ctx context.Context, tokens []string) (bool, error)
	// Finish empties the audit entries whose filter has the key, which may be empty. It records the
	// entry if there were any. Then, if the entry is recorded, it hides the errors that relays report.
	Finish(ctx context.Context, key string, entry *admin.Entry) error
	// Adopted returns the names of the adopted tables.
	Adopted(ctx context.Context) ([]string, error)
	// PlanVacuum reports whether erased data stays in a file until Vacuum, and returns the tables whose rowids that would change.
	PlanVacuum(ctx context.Context) (needed bool, renumbered []string, err error)
	// Vacuum rewrites the file without the erased data. It fails if that would change rowids.
	Vacuum(ctx context.Context) error
}

// NoFile has the Store's methods for a database whose server manages the files.
type NoFile struct{}

// PlanVacuum implements Store.
func (NoFile) PlanVacuum(context.Context) (needed bool, renumbered []string, err error) {
	return false, nil, nil
}

// Vacuum implements Store.
func (NoFile) Vacuum(context.Context) error { return nil }

// Plan is the messages that fit a selection. It takes 32 bytes per message.
type Plan struct {
	store     Store
	selection Selection
	pages     []Page
	narrowed  admin.Filter // what Narrow has applied
	timers    *Timers      // what Include has added
}

// pageSize keeps a transaction short, because relays wait for it.
const pageSize = 500

// NewPlan finds the messages. It changes nothing.
func NewPlan(ctx context.Context, store Store, s Selection, shards int) (*Plan, error) {
	plan := &Plan{store: store, selection: s, timers: &Timers{}}
	for shard := range shards {
		if key := plan.key(); key != "" && shard != stored.Shard(key, shards) {
			continue
		}
		all, err := store.Select(ctx, &s, shard)
		if err != nil {
			return nil, fmt.Errorf("find the messages of shard %d: %w", shard, err)
		}
		for from := 0; from < len(all.Seqs); from += pageSize {
			to := min(from+pageSize, len(all.Seqs))
			plan.pages = append(plan.pages, Page{Shard: shard, Seqs: all.Seqs[from:to], IDs: all.IDs[from:to], topics: all.topics[from:to]})
		}
	}
	return plan, nil
}

func (p *Plan) key() string {
	if p.selection.Key == nil {
		return ""
	}
	return *p.selection.Key
}

// Count returns the number of messages.
func (p *Plan) Count() (n int) {
	for _, page := range p.pages {
		n += len(page.Seqs)
	}
	return n
}

// Missing returns the ids and places that the selection names, and that no message or timer of the plan has.
func (p *Plan) Missing() (names []string) {
	for _, id := range p.selection.IDs {
		if !p.timers.hasID(id) && !slices.ContainsFunc(p.pages, func(page Page) bool { return slices.Contains(page.IDs, id) }) {
			names = append(names, id.String())
		}
	}
	for _, at := range p.selection.Places {
		if !slices.ContainsFunc(p.pages, func(page Page) bool { return page.Shard == at.Shard && slices.Contains(page.Seqs, at.Seq) }) {
			names = append(names, at.String())
		}
	}
	return names
}

// Options say how to erase.
type Options struct {
	Keys     bool   // also remove the keys
	By, Note string // for the audit
	// Objects deletes the payloads that are stored outside the database. It may be nil.
	Objects func(ctx context.Context, ids []uuid.UUID) error
	// Progress is told of each step, in words for people. Required.
	Progress func(format string, args ...any)
}

// Run deletes the timers and erases the messages. When it returns nil, no relay begins to send one of them.
// It returns the audit entry, which counts both, also after an error. The entry has no ID if nothing was changed.
func (p *Plan) Run(ctx context.Context, o Options) (admin.Entry, error) {
	entry := admin.Entry{By: o.By, Action: "erase", Note: o.Note, Filter: p.recorded()}
	if err := p.timers.checkDeletable(ctx, &entry); err != nil {
		return entry, err
	}
	if err := p.emptyTimerEntries(ctx, &entry); err != nil { // a second run would not know the keys of deleted timers
		return entry, err
	}
	timersErr := p.eraseTimers(ctx, &o, &entry)
	if timersErr != nil && !errors.Is(timersErr, errReplaced) {
		return entry, timersErr
	}
	err := p.eraseMessages(ctx, &o, &entry)
	return entry, cmp.Or(err, timersErr)
}

// eraseMessages erases the messages and their objects.
func (p *Plan) eraseMessages(ctx context.Context, o *Options, entry *admin.Entry) error {
	if o.Objects == nil || len(p.pages) == 0 {
		return p.erase(ctx, o, o.Keys, entry)
	}
	var ids []uuid.UUID
	for _, page := range p.pages {
		ids = append(ids, page.IDs...)
	}
	// A second run must find the messages whose objects remain. So keys go last. Content and states
	// cannot, because a relay may upload an object until its message is erased.
	var err error
	if f := &p.narrowed; f.Header+f.Payload != "" || len(f.States) > 0 {
		err = o.Objects(ctx, ids)
	}
	if err == nil {
		err = p.erase(ctx, o, false, entry)
	}
	if err == nil {
		o.Progress("deleting objects")
		err = o.Objects(ctx, ids)
	}
	if err == nil && o.Keys {
		err = p.erase(ctx, o, true, entry)
	}
	return err
}

// recorded returns the filter for the audit, without keys and content.
func (p *Plan) recorded() *admin.Filter {
	s, f := &p.selection, p.narrowed
	f.Type, f.KeyPrefix, f.IDs, f.Places, f.Since, f.Until = s.Type, s.KeyPrefix, s.IDs, s.Places, s.Since, s.Until
	if f.Topics = s.Topics; len(s.Topics) == 1 {
		f.Topic, f.Topics = s.Topics[0], nil
	}
	if s.Key != nil {
		f.Key = new(*s.Key)
	}
	for _, text := range []*string{f.Key, &f.KeyPrefix, &f.Header, &f.Payload} {
		if text != nil && *text != "" {
			*text = Note
		}
	}
	return &f
}

// erase erases all pages, and waits for the relays that have lost a lease by that.
func (p *Plan) erase(ctx context.Context, o *Options, keys bool, entry *admin.Entry) error {
	var tokens []string
	counted := entry.Count > p.timers.Deleted
	slices.SortStableFunc(p.pages, erasureOrder)
	for _, page := range p.pages {
		count := int64(len(page.Seqs))
		if counted {
			count = 0
		}
		more, err := p.store.Erase(ctx, page, keys, entry, count)
		if err != nil {
			return fmt.Errorf("erase messages of shard %d: %w", page.Shard, err)
		}
		tokens = append(tokens, more...)
		o.Progress("erased %d messages so far", entry.Count-p.timers.Deleted)
	}
	for len(tokens) > 0 {
		leased, err := p.store.Leased(ctx, tokens)
		if err != nil {
			return fmt.Errorf("wait for the relays: %w", err)
		}
		if !leased {
			break
		}
		o.Progress("waiting until the relays have dropped their copies")
		backoff.Pause(ctx, 100*time.Millisecond) // after the end of ctx, Leased fails
	}
	if err := p.store.Finish(ctx, p.key(), entry); err != nil {
		return fmt.Errorf("erase in the audit and in the relays' reports: %w", err)
	}
	return nil
}
