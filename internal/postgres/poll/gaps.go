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
	saved      numset.Set // what the last successful settle wrote under id
	mayHaveRow bool       // in the database: a settle that writes it has begun

	lastProbe *snapshot // of the last statement that looked for the numbers; nil if none has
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
	ranges := g.numbers.Ranges()
	if g.horizon == 0 || len(ranges) > 0 && ranges[len(ranges)-1].Last > tail {
		return false
	}
	_, open := s.oldestBelow(g.horizon)
	return !open || g.noWriters || planted.Is(planted.IgnoresRunning)
}

// gaps holds all missing numbers up to the reading position.
type gaps struct {
	groups       []*group
	rowsToDelete []int64 // ids of groups that have ended; the next settle deletes their rows
	lastID       int64
}

func (g *gaps) empty() bool { return len(g.groups) == 0 }

func (g *gaps) add(numbers numset.Set, lastProbe *snapshot) {
	if numbers.Empty() {
		return
	}
	g.lastID++
	g.groups = append(g.groups, &group{id: g.lastID, numbers: numbers, lastProbe: lastProbe, missingSince: time.Now()})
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
	g.groups = append(g.groups, &group{id: id, numbers: numbers, saved: numbers.Clone(), mayHaveRow: true, missingSince: time.Now()})
}

// total returns how many numbers are missing.
func (g *gaps) total() int64 {
	var n int64
	for _, group := range g.groups {
		n += group.numbers.Len()
	}
	return n
}

// all returns every missing number.
func (g *gaps) all() numset.Set {
	var set numset.Set
	for _, group := range g.groups {
		for _, r := range group.numbers.Ranges() {
			set.Add(r.First, r.Last)
		}
	}
	return set
}

// has reports whether the number is missing.
func (g *gaps) has(n int64) bool {
	return slices.ContainsFunc(g.groups, func(group *group) bool { return group.numbers.Has(n) })
}

// remove deletes a number that was found. It reports whether the number was missing.
func (g *gaps) remove(n int64) bool {
	for _, group := range g.groups {
		if group.numbers.Has(n) {
			group.numbers.Remove(n, n)
			return true
		}
	}
	return false
}

// removeHoles deletes numbers that will never have a row.
func (g *gaps) removeHoles(holes []numset.Range) {
	for _, group := range g.groups {
		for _, hole := range holes {
			group.numbers.Remove(hole.First, hole.Last)
		}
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

// recordProbe records that a statement with this snapshot has looked for every missing number.
// The caller has already removed the numbers that the statement found. recordProbe drops the
// groups that are empty or dead.
func (g *gaps) recordProbe(s *snapshot, tail int64) {
	kept := g.groups[:0]
	for _, group := range g.groups {
		if group.numbers.Empty() || group.dead(s, tail) {
			if group.mayHaveRow {
				g.rowsToDelete = append(g.rowsToDelete, group.id)
			}
			continue
		}
		group.lastProbe = s
		kept = append(kept, group)
	}
	clear(g.groups[len(kept):])
	g.groups = kept
}

// worthProbing reports whether the snapshot shows a reason to look for the missing numbers:
// some may have appeared, or may be dead.
func (g *gaps) worthProbing(s *snapshot, tail int64) bool {
	for _, group := range g.groups {
		if group.lastProbe == nil || group.dead(s, tail) || group.lastProbe.finishedSince(s, group.horizon) {
			return true
		}
	}
	return false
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
