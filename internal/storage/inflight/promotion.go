package inflight

import (
	"cmp"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

const (
	// firstPage is how many blocked messages of a key become due at a time. The page doubles whenever
	// some were settled and none was refused. It starts small because a refusal makes all due messages
	// of the key wait again, which writes each of them twice.
	firstPage, maxPage = 16, 512
	// minimalPage applies where the key's share of the window is unknown, as for a new lease or an operator's
	// action. The window has that many messages for each call, so keys that fill it also use all calls.
	minimalPage = 2
	// DemotePage is how many of a key's first blocked messages include all that are due.
	DemotePage = 2 * maxPage
	// maxRememberedKeys limits Parked.pages.
	maxRememberedKeys = 10_000
)

// Pages says, by key, how many of its first blocked messages are due while nothing closes it.
type Pages map[string]int

// Of returns the page of a key. Pages may be nil. Messages without a key do not wait for each other.
func (p Pages) Of(key string) int {
	if key == "" {
		return firstPage
	}
	return cmp.Or(p[key], minimalPage)
}

// keyChange is what one settle does to a key.
type keyChange struct {
	key       string
	refused   bool // one more message closes it
	advanced  bool // a parked message no longer closes it
	reblocked bool // a message that was due is blocked again
	settled   int  // messages from the band Unblocked
}

// Promote returns the pages for a settle of these outcomes. Call it before Settle.
//
// A store reads the band Unblocked in order of arrival, so an old backlog always comes first. To let
// other keys in, the active keys share three quarters of the window, and leave the rest free.
func (p *Parked) Promote(outcomes []storage.Outcome, hold bool) Pages {
	changes := p.keyChanges(outcomes, hold)
	if len(changes) == 0 {
		return nil
	}
	if p.pages == nil || len(p.pages) > maxRememberedKeys {
		p.pages = map[string]int{}
	}
	shared := p.Window() - max(p.Window()/4, 1)
	active, free := len(p.unblocked), shared-p.inBand[Unblocked]
	for _, c := range changes {
		free += c.settled
		if c.advanced && p.unblocked[c.key] == 0 {
			active++
		}
	}
	share := max(shared/max(active, 1), 1)
	pages := make(Pages, len(changes))
	for _, c := range changes {
		page := p.grow(c)
		// A page that shrank could leave a reblocked message waiting while later ones are due.
		if !c.reblocked {
			held := p.unblocked[c.key] - c.settled
			page = min(page, share, max(held+free, min(share/4, firstPage), 1))
			if c.advanced {
				free -= max(page-held, 0)
			}
		}
		pages[c.key] = page
	}
	return pages
}

// grow returns the page that the key would get alone.
func (p *Parked) grow(c keyChange) int {
	if c.refused {
		delete(p.pages, c.key)
	}
	page := cmp.Or(p.pages[c.key], firstPage)
	if c.advanced {
		p.pages[c.key] = min(2*page, maxPage)
	}
	return page
}

func (p *Parked) keyChanges(outcomes []storage.Outcome, hold bool) (changes []keyChange) {
	index := map[string]int{}
	for i := range outcomes {
		o, d := &outcomes[i], &outcomes[i].Delivery
		key := d.Message.Key
		if key == "" || o.Returned() || o.State == outbox.StateSent && !d.Parked {
			continue
		}
		if _, ok := index[key]; !ok {
			index[key] = len(changes)
			changes = append(changes, keyChange{key: key})
		}
		c := &changes[index[key]]
		switch {
		case o.State == outbox.StateBlocked:
			c.reblocked = c.reblocked || d.Place == storage.PlaceKept
		case o.Closes(hold):
			c.refused = true
		case d.Place == storage.PlaceKept:
			c.advanced = true
		}
		if !o.Kept && p.messages[d.Seq].key != "" {
			c.settled++
		}
	}
	return changes
}
