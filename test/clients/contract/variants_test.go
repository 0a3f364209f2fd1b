//go:build unix

package contract

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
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
	recordStart(v, db, d)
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

func runVariants(t *testing.T, variants []variant, scenario func(*testing.T, variant)) {
	for _, v := range variants {
		t.Run(v.String(), func(t *testing.T) {
			t.Parallel()
			scenario(t, v)
		})
	}
}
