package postgres_test

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/outdated"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

func TestMigratorsAcceptTheNumberFromBeforeAReshard(t *testing.T) {
	t.Parallel()
	eachMigrator(t, func(t *testing.T, migrate func(postgres.DB, postgres.Options) error) {
		pool := migrated(t, postgres.Options{Shards: 2})
		splitTo(t, pool, "", 4)
		splitTo(t, pool, "", 8)
		before := shape(t, pool)
		var log strings.Builder
		logger := slog.New(slog.NewTextHandler(&log, nil))
		for _, shards := range []int{0, 2, 4, 8} {
			wantError(t, migrate(pool, postgres.Options{Shards: shards, Logger: logger}), "")
		}
		if strings.HasSuffix(t.Name(), "Migrate") && strings.Count(log.String(), "set it to 8") != 2 {
			t.Errorf("the warnings: %s", &log)
		}
		wantError(t, migrate(pool, postgres.Options{Shards: 16}), "shards")
		if after := shape(t, pool); after != before {
			t.Errorf("before: %s\nafter: %s", before, after)
		}

		// A schema-only dump has no messages, so it needs no records of where they have moved.
		exec(t, pool, `DELETE FROM postrider.meta WHERE starts_with(name, 'split_from_')`)
		before = shape(t, pool)
		exec(t, pool, `TRUNCATE postrider.meta, postrider.audit`)
		wantError(t, migrate(pool, postgres.Options{Shards: 2, Logger: logger}), "")
		if after := shape(t, pool); after != before {
			t.Errorf("before: %s\nafter: %s", before, after)
		}
	})
}

// After a reshard, the name of the key's type no longer has the number of shards.
func TestNoLaterMigrationNamesTheKeysType(t *testing.T) {
	t.Parallel()
	for _, path := range mustAnswer[[]string](t)(fs.Glob(postgres.Migrations, "migrations/*.sql"))[12:] {
		if text := mustAnswer[[]byte](t)(fs.ReadFile(postgres.Migrations, path)); strings.Contains(string(text), "key_of_{{") {
			t.Errorf("%s derives it from the number of shards", path)
		}
	}
}

func findingsOf(t *testing.T, pool *pgxpool.Pool) []admin.Finding {
	t.Helper()
	return mustAnswer[admin.Status](t)(postgres.NewAdmin(pool, "").Status(t.Context(), admin.StatusOptions{})).Found
}

func TestStatusRepairsTheTriggerOfAReshard(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 2})
	splitTo(t, pool, "", 4)
	exec(t, pool, `DROP TRIGGER forward_message ON postrider.log_0; ALTER TABLE postrider.log_1 DISABLE TRIGGER forward_message`)
	found := findingsOf(t, pool)
	if len(found) != 1 || !found[0].Bad {
		t.Fatalf("%v", found)
	}
	exec(t, pool, found[0].Mend)
	if found := findingsOf(t, pool); len(found) > 0 {
		t.Errorf("after the repair: %v", found)
	}
}

type acceptAll struct{ sent chan uuid.UUID }

func (p acceptAll) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	for i := range msgs {
		p.sent <- msgs[i].ID
	}
	return make([]outbox.Result, len(msgs))
}

// staleStore lets a reshard happen just after a relay has read the number of shards.
type staleStore struct {
	*poll.Store
	then func()
}

func (s staleStore) Shards(ctx context.Context) (int, error) {
	defer s.then()
	return s.Store.Shards(ctx)
}

func TestARelayWithTheOldNumberStopsAndItsSuccessorServesAllShards(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{Shards: 1})
	store := mustAnswer[*poll.Store](t)(poll.New(poll.Config{Pool: pool}))
	publisher := acceptAll{make(chan uuid.UUID, 50)}
	newRelay := func(store storage.Store) *relay.Relay {
		routes := []relay.Route{{Name: "route", Topics: []string{"**"}, Publisher: publisher}}
		return mustAnswer[*relay.Relay](t)(relay.New(relay.Config{Store: store, Routes: routes, Logger: slog.New(slog.DiscardHandler)}))
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err := newRelay(staleStore{store, func() { splitTo(t, pool, "", 4) }}).Run(ctx)
	if !errors.Is(err, outdated.Resharded{From: 1, To: 4}) {
		t.Fatalf("Run has returned %v", err)
	}
	enqueueKeys(t, pool, "", 50)
	if result := mustAnswer[relay.Result](t)(newRelay(store).RunOnce(ctx)); result.Sent != 50 {
		t.Errorf("%+v", result)
	}
}

// A restore has left the type of an undone reshard behind.
func TestMigratorsTakeTheNumberOfShardsFromMeta(t *testing.T) {
	t.Parallel()
	eachMigrator(t, func(t *testing.T, migrate func(postgres.DB, postgres.Options) error) {
		pool := migrated(t, postgres.Options{Shards: 2})
		exec(t, pool, `CREATE DOMAIN postrider.split_into_4_shards AS text; UPDATE postrider.meta SET value = '17' WHERE name = 'version'`)
		wantError(t, migrate(pool, postgres.Options{Shards: 2}), "")
		if status := mustAnswer[postgres.Status](t)(postgres.ReadStatus(t.Context(), pool, "")); status.Shards != 2 {
			t.Errorf("%+v", status)
		}
		exec(t, pool, findingsOf(t, pool)[0].Mend)
		if found := findingsOf(t, pool); len(found) > 0 {
			t.Errorf("after the repair: %v", found)
		}
	})
}

func TestTheRepairOfLeftoversLeavesAnApplicationsTableAlone(t *testing.T) {
	t.Parallel()
	const schema = postgres.Schema("It's \"ä\" \\ %s $$ \n")
	pool := migrated(t, postgres.Options{Schema: schema, Shards: 1})
	exec(t, pool, `CREATE TABLE `+schema.Log(1)+` (LIKE `+schema.Log(0)+` INCLUDING ALL); CREATE TABLE `+schema.Log(2)+` (line text);
		INSERT INTO `+schema.Log(1)+` (id, topic, payload) VALUES (gen_random_uuid(), 't', '')`, pgx.QueryExecModeSimpleProtocol)
	status := mustAnswer[admin.Status](t)(postgres.NewAdmin(pool, schema).Status(t.Context(), admin.StatusOptions{}))
	if len(status.Found) != 1 || !strings.HasSuffix(status.Found[0].Title, "the table of shard 1") {
		t.Fatalf("%v", status.Found)
	}
	exec(t, pool, status.Found[0].Mend)
	wantPlaced(t, pool, schema, 1, 1)
	exec(t, pool, `TABLE `+schema.Log(2))
}
