package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/program/internal/display"
)

// mostTables is how many of the largest tables the output names.
const mostTables = 3

// checkSpace reports the size of the tables.
func checkSpace(f *facts) []Result {
	if f.sizes.err != nil {
		return cannotTell(f.sizes.err)
	}
	var sum int64
	var largest []string
	for i, t := range slices.SortedFunc(slices.Values(f.sizes.is), func(a, b postgres.TableFacts) int { return cmp.Compare(b.Bytes, a.Bytes) }) {
		sum += t.Bytes
		if i < mostTables {
			largest = append(largest, t.Name+" "+display.MiB(t.Bytes))
		}
	}
	return fine("the outbox tables use " + display.MiB(sum) + " (largest: " + strings.Join(largest, ", ") + ")")
}

const (
	// manyDead is the number of dead rows above which a table may get a warning. If there are
	// also more dead rows than live ones, vacuum does not run, or something prevents it from
	// removing rows.
	manyDead = 10_000
	// lateFreeze is the factor of the freeze limit above which a table gets a warning. The
	// server begins to freeze a table at 1.0, and finishes soon after.
	lateFreeze = 1.1
)

const (
	bloat          = "Deleted messages keep their disk space, so the tables grow and relays slow down."
	vacuumBlockers = "First deal with any old transaction or replication slot that doctor reports, because those hold vacuum back. Then run:"
	vacuumIsSafe   = "as the tables' owner. It does not block reads or writes"
)

// checkVacuum checks whether the server removes dead rows.
func checkVacuum(f *facts) []Result {
	if f.sizes.err != nil {
		return nil // the check of the space says so
	}
	var found []Result
	if !f.server.is.Autovacuum {
		found = warning("autovacuum does not run on this server, because autovacuum or track_counts is off. "+bloat,
			slices.Concat(f.setting("autovacuum", "on", false), f.setting("track_counts", "on", false))...)
	}
	schema := f.schema()
	var off []phrase.Step
	var dead, deadIn []string
	for _, t := range f.sizes.is {
		table := schema.Table(t.Name)
		if t.NoAutovacuum {
			off = append(off, phrase.SQL("ALTER TABLE "+table+" RESET (autovacuum_enabled)"))
		}
		if t.Dead >= manyDead && t.Dead > t.Live {
			dead, deadIn = append(dead, table), append(deadIn, "table "+t.Name+" has about "+phrase.Count(int(t.Dead), "dead row")+" and "+phrase.Count(int(t.Live), "live row"))
		}
	}
	if off != nil {
		found = append(found, warning("autovacuum is off for "+phrase.Count(len(off), "outbox table")+". "+bloat, off...)...)
	}
	if dead != nil {
		found = append(found, warning(strings.Join(deadIn, ", ")+". Dead rows waste disk space and slow down relays.", phrase.Say(vacuumBlockers), phrase.SQL("VACUUM "+strings.Join(dead, ", "), vacuumIsSafe))...)
	}
	if found == nil {
		return fine("autovacuum is on, and no outbox table has many dead rows")
	}
	return found
}

// checkFreezing checks the age of the oldest transaction IDs.
func checkFreezing(f *facts) []Result {
	schema, server := f.schema(), &f.server.is
	var found []Result
	if server.OldestAge > server.FailsafeAge {
		text := fmt.Sprintf("database %s is close to transaction ID wraparound: its oldest ID is %s old. %s", server.OldestDatabase, transactions(server.OldestAge), wraparound)
		found = wrong(text, phrase.Say(vacuumBlockers), phrase.SQL("VACUUM", fmt.Sprintf("now, as a superuser in database %q", server.OldestDatabase)))
	}
	if f.sizes.err != nil || len(f.sizes.is) == 0 {
		return found // the check of the space says so
	}
	oldest := slices.MaxFunc(f.sizes.is, func(a, b postgres.TableFacts) int { return cmp.Compare(a.FreezeAge, b.FreezeAge) })
	var late []string
	for _, t := range f.sizes.is {
		if float64(t.FreezeAge) > lateFreeze*float64(t.FreezeMaxAge) {
			late = append(late, schema.Table(t.Name))
		}
	}
	age := fmt.Sprintf("the oldest transaction ID in the outbox tables is %s old (table %s)", transactions(oldest.FreezeAge), oldest.Name)
	if late != nil {
		found = append(found, warning(age+", but vacuum should have frozen it after "+transactions(oldest.FreezeMaxAge)+". "+wraparound,
			phrase.Say(vacuumBlockers), phrase.SQL("VACUUM (FREEZE) "+strings.Join(late, ", "), vacuumIsSafe))...)
	}
	if found == nil {
		return fine(age + ", far from wraparound")
	}
	return found
}

// wraparound says what happens if old transaction IDs are not frozen. Close to it, a plain VACUUM is
// right, because FREEZE does more work than needed (PostgreSQL documentation, "Preventing Transaction
// ID Wraparound Failures").
const wraparound = "At about 2.1 billion, PostgreSQL rejects all writes on the whole server."

func transactions(n int64) string { return phrase.Count(int(n), "transaction") }
