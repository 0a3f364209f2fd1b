//go:build unix

package contract

import (
	"cmp"
	"flag"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

// variant is a kind of handler in a language.
type variant struct {
	lang language
	kind kind
}

var everyKind = []kind{untyped, inTransaction, call, batch, task}

func (v variant) String() string { return string(v.lang) + "/" + v.kind.String() }

func (k kind) String() string { return cmp.Or(string(k), "untyped") }

func (k kind) hasTransaction() bool { return k != call && k != task }

// postgres returns a migrated database on the shared server.
func (v variant) postgres(t *testing.T) *database { return v.use(postgres(t)) }

// mysql migrates an empty database of MySQL or MariaDB, and returns it.
func (v variant) mysql(t *testing.T, login *mysql.Config) *database {
	db := v.use(&database{
		DB: mysqltest.Open(t, login), t: t, url: mysqltest.URL(login), prefix: "postrider_", inserter: mysqlstore.SQL{},
	})
	db.migrate()
	return db
}

// sqlite returns a migrated database in a new file.
func (v variant) sqlite(t *testing.T) *database {
	path := filepath.Join(t.TempDir(), "shop.db")
	store := must(sqlitestore.Open(t.Context(), path, sqlitestore.Options{Shards: shards}))
	t.Cleanup(func() { _ = store.Close() })
	db := v.use(&database{DB: store.DB(), t: t, url: "sqlite:" + path, prefix: "postrider_", inserter: sqlitestore.SQL{}})
	db.execute(strings.Replace(createEffects, "SERIAL", "INTEGER PRIMARY KEY", 1))
	return db
}

// use tells a database the kind of handler that its messages are for.
func (v variant) use(db *database) *database {
	db.kind = v.kind
	return db
}

// start starts a worker. The handlers without a kind get the variant's.
func (v variant) start(db *database, d description) *worker {
	db.t.Helper()
	if db.kind != v.kind {
		db.t.Fatal("the database does not know the variant: get it from v.postgres or v.use")
	}
	d.Handlers = slices.Clone(d.Handlers)
	for i, h := range d.Handlers {
		if h.Kind == untyped {
			d.Handlers[i].Kind = v.kind
		} else if h.Kind != v.kind {
			db.otherKinds = append(db.otherKinds, h.Name)
		}
	}
	return startWorker(db, v.lang, d)
}

// doomedInsert is an insert that must be rolled back. Without a transaction it does nothing.
func (k kind) doomedInsert() step {
	if k.hasTransaction() {
		return insert
	}
	return sleep(0)
}

// selector is a language, a kind or a variant.
type selector interface{ selects(variant) bool }

func (l language) selects(v variant) bool { return v.lang == l }
func (k kind) selects(v variant) bool     { return v.kind == k }
func (v variant) selects(o variant) bool  { return v == o }

// scope is all variants, apart from those that it has a reason to leave out.
type scope struct{ exceptions []exception }

type exception struct {
	reason  string
	leftOut []selector
}

var (
	everyVariant       = scope{}
	withTransaction    = everyVariant.except("it has no transaction", call, task)
	withoutTransaction = everyVariant.except("it has a transaction", untyped, inTransaction, batch)
	inBatches          = everyVariant.except("it gets one message at a time", untyped, inTransaction, call, task)
	withChildProcess   = everyVariant.except("its relay runs in the application's process", golang)
	withEventTypes     = everyVariant.except("it has no event types", untyped, task)
	withGiveUp         = everyVariant.except("it cannot have a give-up function", task)
)

func (s scope) except(reason string, leftOut ...selector) scope {
	return scope{append(slices.Clip(s.exceptions), exception{reason, leftOut})}
}

func (s scope) variants() (all []variant) {
	for _, k := range everyKind {
		for _, lang := range everyLanguage {
			exists := k != task || lang == django
			if exists {
				all = append(all, variant{lang, k})
			}
		}
	}
	for _, e := range s.exceptions {
		for _, leftOut := range e.leftOut {
			all = slices.DeleteFunc(all, leftOut.selects)
		}
	}
	return all
}

// each runs a scenario for the variants of a scope. Below full size it runs a sample of them.
func each(t *testing.T, s scope, scenario func(*testing.T, variant)) {
	runVariants(t, choose(t, s), scenario)
}

// eachAndUnsampled is like each, but adds the variants that are in no scenario's sample.
func eachAndUnsampled(t *testing.T, s scope, scenario func(*testing.T, variant)) {
	chosen := choose(t, s)
	for _, v := range s.variants() {
		if !sampled[v] {
			chosen = append(chosen, v)
		}
	}
	runVariants(t, chosen, scenario)
}

// sampled has the variants that any scenario has chosen. It is complete when t.Parallel returns.
var sampled = map[variant]bool{}

// choose returns the variants to run, once all scenarios have chosen theirs.
func choose(t *testing.T, s scope) []variant {
	testsize.Slow(t)
	for _, e := range s.exceptions {
		t.Logf("not for %v: %s", e.leftOut, e.reason)
	}
	chosen := s.variants()
	if runsSample() {
		chosen = sample(chosen, t.Name())
	}
	for _, v := range chosen {
		sampled[v] = true
	}
	t.Parallel()
	return chosen
}

func runsSample() bool {
	selectsSubtests := strings.Contains(flag.Lookup("test.run").Value.String(), "/")
	return !testsize.Full() && !selectsSubtests
}

// sample returns a few of the variants, which have all their languages and kinds. A scenario always
// gets the same ones.
func sample(variants []variant, scenario string) (chosen []variant) {
	variants = slices.Clone(variants)
	testsize.Rand(0, scenario).Shuffle(len(variants), func(i, j int) {
		variants[i], variants[j] = variants[j], variants[i]
	})
	// Tasks leave no choice of language, so they come first.
	if i := slices.IndexFunc(variants, task.selects); i >= 0 {
		chosen = append(chosen, variants[i])
	}
	isNew := func(s selector) bool { return !slices.ContainsFunc(chosen, s.selects) }
	for _, v := range variants {
		if isNew(v.lang) && isNew(v.kind) {
			chosen = append(chosen, v)
		}
	}
	for _, v := range variants {
		if isNew(v.lang) || isNew(v.kind) {
			chosen = append(chosen, v)
		}
	}
	return chosen
}

func runVariants(t *testing.T, variants []variant, scenario func(*testing.T, variant)) {
	for _, v := range variants {
		t.Run(v.String(), func(t *testing.T) {
			t.Parallel()
			scenario(t, v)
		})
	}
}
