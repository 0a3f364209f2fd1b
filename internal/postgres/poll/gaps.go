package poll

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/prove/planted"
	"github.com/postrider/postrider/internal/storage/numset"
)

// group holds numbers that one statement found missing. Each number belongs to a transaction
// that is still open or was rolled back.
type group struct {
	id         int64 // unique within the cursor
	numbers    numset.Set
	changed    bool // the row with id, if there is one, may have other numbers
	mayHaveRow bool // in the database: a settle that writes it has begun

	lastProbe *snapshot // the latest one that is known to see none of the rows; nil until a statement has looked
	sought    bool      // the current read or pass looks for the numbers
	resting   bool      // see gaps_resting.go

	// horizon is the id of a transaction of ours that began after the numbers were found
	// missing. 0 if there is none yet.
	//
	// A transaction gets its id before it draws a number. So the ids of the transactions that
	// drew the missing numbers are all below the horizon. Once every transaction below the
	// horizon has ended, a number that is still missing is dead.
	horizon      uint64
	horizonAt    time.Time
	mayGrow      bool // no settle that takes the group's horizon has begun
	noWriters    bool // no open transaction below the horizon has written to the message table
	missingSince time.Time
}

// dead reports whether the group's numbers are dead, if a statement with this snapshot did
// not find them.
//
// tail is the highest number that is known to be drawn. A missing number above it is never
// dead, since the sequence may still give it out. It counts as missing only because somebody
// has inserted a row with a higher number of his own choice.
func (g *group) dead(s *snapshot, tail int64) bool {
	if g.horizon == 0 || g.anyAbove(tail) {
		return false
	}
	_, open := s.oldestBelow(g.horizon)
	return !open || g.noWriters || planted.Is(planted.IgnoresRunning)
}

func (g *group) anyAbove(n int64) bool {
	ranges := g.numbers.Ranges()
	return len(ranges) > 0 && ranges[len(ranges)-1].Last > n
}

// worthProbing reports whether the snapshot shows a reason to look for the numbers: a transaction
// that could fill them has ended, or they may be dead.
func (g *group) worthProbing(s *snapshot, tail int64) bool {
	return g.lastProbe == nil || g.dead(s, tail) || g.lastProbe.finishedSince(s, g.horizon)
}

// gaps holds all missing numbers up to the reading position.
type gaps struct {
	groups       []*group // the oldest first
	rowsToDelete []int64  // ids of groups that have ended; the next settle deletes their rows
	lastID       int64
	lastFound    int // see groupOf
}

func (g *gaps) empty() bool { return len(g.groups) == 0 }

func (g *gaps) add(numbers numset.Set, lastProbe *snapshot) {
	if numbers.Empty() {
		return
	}
	g.lastID++
	g.groups = append(g.groups, &group{id: g.lastID, numbers: numbers, changed: true, lastProbe: lastProbe, missingSince: time.Now()})
}

// addStreamed adds missing numbers that the stream has shown. No statement has looked for them
// yet.
func (g *gaps) addStreamed(first, last int64) {
	if first > last {
		return
	}
	if n := len(g.groups); n > 0 && g.groups[n-1].mayGrow {
		g.groups[n-1].numbers.Add(first, last)
		g.groups[n-1].lastProbe = &snapshot{} // the earlier snapshot says nothing about the new numbers
		return
	}
	g.add(numset.Of(numset.Range{First: first, Last: last}), &snapshot{})
	g.groups[len(g.groups)-1].mayGrow = true
}

// dropEmpty removes groups whose numbers have all appeared and that have no row in the
// database.
func (g *gaps) dropEmpty() {
	g.groups = slices.DeleteFunc(g.groups, func(group *group) bool { return group.numbers.Empty() && !group.mayHaveRow })
}

// stopGrowing stops all groups from growing.
func (g *gaps) stopGrowing() {
	for _, group := range g.groups {
		group.mayGrow = false
	}
}

// anyUpTo reports whether a number up to n is missing.
func (g *gaps) anyUpTo(n int64) bool {
	for _, group := range g.groups {
		if ranges := group.numbers.Ranges(); len(ranges) > 0 && ranges[0].First <= n {
			return true
		}
	}
	return false
}

// load restores a group from the database. A group without numbers only needs its row
// deleted. Somebody may have written such a row by hand. As a group it would never end,
// because no statement would look for anything.
func (g *gaps) load(id int64, numbers numset.Set) {
	g.lastID = max(g.lastID, id)
	if numbers.Empty() {
		g.rowsToDelete = append(g.rowsToDelete, id)
		return
	}
	g.groups = append(g.groups, &group{id: id, numbers: numbers, mayHaveRow: true, missingSince: time.Now()})
}

// seekAll makes all groups the sought ones.
func (g *gaps) seekAll() {
	for _, group := range g.groups {
		group.sought = true
	}
}

// seekInline chooses the groups that a page looks for: those that do not rest, unless they have more
// than limit numbers. It reports whether that leaves no group out.
func (g *gaps) seekInline(limit int64) (all bool) {
	var n int64
	for _, group := range g.groups {
		if !group.resting {
			n += group.numbers.Len()
		}
	}
	all = true
	for _, group := range g.groups {
		group.sought = !group.resting && n <= limit
		all = all && group.sought
	}
	return all
}

// seekMore adds the groups that are worth probing to the sought ones. It reports whether there were any.
func (g *gaps) seekMore(s *snapshot, tail int64) (more bool) {
	for _, group := range g.groups {
		if !group.sought && group.worthProbing(s, tail) {
			group.sought, more = true, true
		}
	}
	return more
}

// sought returns the numbers of the sought groups.
func (g *gaps) sought() numset.Set {
	var set numset.Set
	for _, group := range g.groups {
		if !group.sought {
			continue
		}
		for _, r := range group.numbers.Ranges() {
			set.Add(r.First, r.Last)
		}
	}
	return set
}

// groupOf returns the group of a number, or nil if the number is not missing. Rows come in order, so
// it begins where the last search has ended.
func (g *gaps) groupOf(n int64) *group {
	for step := range g.groups {
		if i := (g.lastFound + step) % len(g.groups); g.groups[i].numbers.Has(n) {
			g.lastFound = i
			return g.groups[i]
		}
	}
	return nil
}

// has reports whether the number is missing.
func (g *gaps) has(n int64) bool { return g.groupOf(n) != nil }

// remove deletes a number that was found. It reports whether the number was missing.
func (g *gaps) remove(n int64) bool {
	group := g.groupOf(n)
	if group != nil {
		group.numbers.Remove(n, n)
		group.changed = true
	}
	return group != nil
}

// removeHoles deletes numbers that will never have a row.
func (g *gaps) removeHoles(holes []numset.Range) {
	if len(holes) == 0 {
		return
	}
	for _, group := range g.groups {
		before := group.numbers.Len()
		for _, hole := range holes {
			group.numbers.Remove(hole.First, hole.Last)
		}
		group.changed = group.changed || group.numbers.Len() < before
	}
}

// someLookDead reports whether some numbers look dead: a statement with this snapshot did not
// find them. They are dead if that statement could see every row.
func (g *gaps) someLookDead(s *snapshot, tail int64) bool {
	for _, group := range g.groups {
		if !group.numbers.Empty() && group.dead(s, tail) {
			return true
		}
	}
	return false
}

// recordProbe records that this snapshot sees no row of a missing number. The caller has looked for the
// sought groups and removed what it found, and no other group was worth probing. recordProbe drops the
// groups that are empty or dead.
func (g *gaps) recordProbe(s *snapshot, tail int64) {
	kept := g.groups[:0]
	for _, group := range g.groups {
		if group.numbers.Empty() || group.sought && group.dead(s, tail) {
			g.deleteRow(group)
			continue
		}
		group.lastProbe = s
		kept = append(kept, group)
	}
	clear(g.groups[len(kept):])
	g.groups = kept
	g.rest(s, tail)
}

// deleteRow makes the next settle delete the row of a group that has ended.
func (g *gaps) deleteRow(ended *group) {
	if ended.mayHaveRow {
		g.rowsToDelete = append(g.rowsToDelete, ended.id)
	}
}

// anyUnprobed reports whether no statement has looked for some group since it was loaded.
func (g *gaps) anyUnprobed() bool {
	for _, group := range g.groups {
		if group.lastProbe == nil {
			return true
		}
	}
	return false
}

// snapshot tells which transactions a statement could see, as pg_current_snapshot() prints it
// (PostgreSQL documentation, "Transaction ID and Snapshot Information").
type snapshot struct {
	xmax uint64   // this id and all higher ones count as unfinished
	xip  []uint64 // the unfinished ids below xmax, sorted
}

func parseSnapshot(text string) (snapshot, error) {
	var s snapshot
	_, rest, _ := strings.Cut(text, ":")
	xmax, list, ok := strings.Cut(rest, ":")
	var err error
	if s.xmax, err = strconv.ParseUint(xmax, 10, 64); err != nil || !ok {
		return s, fmt.Errorf("unexpected snapshot %q", text)
	}
	if list == "" {
		return s, nil
	}
	for part := range strings.SplitSeq(list, ",") {
		xid, err := strconv.ParseUint(part, 10, 64)
		if err != nil {
			return s, fmt.Errorf("unexpected snapshot %q", text)
		}
		s.xip = append(s.xip, xid)
	}
	slices.Sort(s.xip)
	return s, nil
}

// unfinished reports whether the transaction was open, or had not begun, when the snapshot
// was taken. xip does not list running transactions at or above xmax, so xmax decides about
// them.
func (s *snapshot) unfinished(xid uint64) bool {
	if xid >= s.xmax {
		return true
	}
	_, listed := slices.BinarySearch(s.xip, xid)
	return listed
}

// oldestBelow returns the oldest transaction below limit that is unfinished in s. ok is false
// if there is none.
func (s *snapshot) oldestBelow(limit uint64) (xid uint64, ok bool) {
	if len(s.xip) > 0 && s.xip[0] < limit {
		return s.xip[0], true
	}
	return s.xmax, s.xmax < limit
}

// listedBelow returns the transactions below limit that s lists as unfinished.
func (s *snapshot) listedBelow(limit uint64) []uint64 {
	n, _ := slices.BinarySearch(s.xip, limit)
	return s.xip[:n]
}

// finishedSince reports whether a transaction below limit was unfinished in s and had
// finished by the later snapshot. With limit 0 it checks all transactions.
func (s *snapshot) finishedSince(later *snapshot, limit uint64) bool {
	if limit == 0 {
		limit = max(s.xmax, later.xmax)
	}
	for _, xid := range s.xip {
		if xid < limit && !later.unfinished(xid) {
			return true
		}
	}
	// Transactions from s.xmax up to end have finished, unless the later xip lists them.
	end := min(limit, later.xmax)
	if end <= s.xmax {
		return false
	}
	i, _ := slices.BinarySearch(later.xip, s.xmax)
	j, _ := slices.BinarySearch(later.xip, end)
	return uint64(j-i) < end-s.xmax
}
