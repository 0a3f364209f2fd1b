package compat

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/programs"
)

// expectRefusal runs a command that must fail, and looks for texts in both of its outputs.
func expectRefusal(t *testing.T, db, command string, texts ...string) (code int) {
	t.Helper()
	code, stdout, stderr := programs.Run(t, programs.Environment(t, programs.WithToken), programs.Postrider, append(strings.Fields(command), "--db", db)...)
	for _, text := range texts {
		if code == 0 || !strings.Contains(stdout+stderr, text) {
			t.Errorf("%s: want a failure with %q, got exit code %d:\n%s%s", command, text, code, stdout, stderr)
		}
	}
	return code
}

// Before `migrate up`, each command says that the tables lack migrations, and changes nothing.
func TestCommandsOnTablesThatLackMigrations(t *testing.T) {
	each(t, func(dialect string) []string { return ends(outdated(t, dialect)) }, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		before := rowsByQuery(t, db)
		next := fmt.Sprintf("%04d_", schemaVersions[version][dialect(kind)]+1)
		commands := []string{"status", "pause orders"}
		if all := outdated(t, dialect(kind)); version == all[len(all)-1] && slices.Contains(anyStore("postgres"), dialect(kind)) {
			commands = append(commands, "status --check", "list", "list --group", "list --state timer", "keys", "show 0/1", "audit", "tail", "resume audit",
				"retry --topic orders --yes", "release --key failed --yes", "discard --topic orders --yes", "replay --topic orders --yes",
				"erase --key s2 --yes", "route list", "route remove audit --force --yes", "verify --consumer billing --route orders",
				"relay --to stdout: --http off", "relay --to stdout: --once", "dashboard --http 127.0.0.1:0")
		}
		if kind == "postgres" {
			commands = append(commands, "adopt --table invoices --yes", "backfill products --yes", "reshard --shards 4 --yes")
		}
		for _, command := range commands {
			if code := expectRefusal(t, db, command, "the outbox tables lack "+next, "update them with: postrider migrate up"); code != 2 {
				t.Errorf("%s: exit code %d", command, code)
			}
		}
		for _, command := range []string{"doctor", "migrate status"} {
			expectRefusal(t, db, command, next, "postrider migrate up")
		}
		expectUnchanged(t, db, before)
	}, allDialects...)
}

// A worker that may not wait fails, and one that may says why it waits.
func TestAWorkerOnTablesThatLackMigrations(t *testing.T) {
	lastOutdated(t, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		before := rowsByQuery(t, db)
		for _, wait := range []bool{false, true} {
			ctx, stop := context.WithCancel(t.Context())
			var said programs.Output
			worker := exec.CommandContext(ctx, programs.Path(programs.Postrider), "worker")
			worker.Env, worker.Stdout, worker.Stderr = programs.Environment(t, "POSTRIDER_PACKAGE_VERSION="+programs.Release(t)), &said, &said
			parent, err := worker.StdinPipe()
			if err = cmp.Or(err, worker.Start()); err != nil {
				t.Fatal(err)
			}
			_, err = fmt.Fprintf(parent, `{"type":"start","database_url":%q,"handlers":[{"name":"new","topics":["orders"]}],"wait":%t}`+"\n", db, wait)
			if err != nil {
				t.Error(err)
			}
			awaitTexts(t, &said, map[bool]string{false: `"type":"fatal"`, true: `"type":"waiting"`}[wait], "the outbox tables lack", "postrider migrate up")
			stop()
			_ = worker.Wait() // it has failed, or was killed
		}
		expectUnchanged(t, db, before)
	}, anyStore("sqlite")...)
}

// sqlitestore.Open migrates, so it is not among these.
func TestTheLibraryOnTablesThatLackMigrations(t *testing.T) {
	lastOutdated(t, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		before := rowsByQuery(t, db)
		expectAdvice := func(err error) {
			t.Helper()
			if err == nil || !strings.Contains(err.Error(), "the outbox tables lack") || !strings.Contains(err.Error(), "postrider migrate up") {
				t.Errorf("got %v", err)
			}
		}
		c, err := config.Load(config.Input{Database: true, Routes: true, Environ: []string{"POSTRIDER_DB=" + db, "POSTRIDER_TO=stdout:", "POSTRIDER_HTTP=off"}})
		if err != nil {
			t.Fatal(err)
		}
		expectAdvice(program.Run(t.Context(), c, program.Options{Logger: slog.New(slog.DiscardHandler)}))
		switch dialect(kind) {
		case "mysql":
			_, err := mysqlstore.Open(t.Context(), mysqlConfig(t, db))
			expectAdvice(err)
		case "postgres":
			expectWaiting(t, func(ctx context.Context, logger *slog.Logger) error {
				routes := []relay.Route{{Name: "new", Topics: []string{"orders"}, Publisher: &membroker.Publisher{Broker: membroker.New()}}}
				r, err := relay.New(relay.Config{Store: openStore(t, db), Logger: logger, Routes: routes})
				if err != nil {
					return err
				}
				return r.Run(ctx)
			})
			expectWaiting(t, func(ctx context.Context, logger *slog.Logger) error {
				handler := postrider.NewTopic[any]("orders").Handle("new", func(context.Context, pgx.Tx, postrider.Received[any]) error { return nil })
				return postrider.Work(ctx, openPool(t, db), postrider.Options{Logger: logger}, handler)
			})
		}
		expectUnchanged(t, db, before)
	}, allDialects...)
}

// expectWaiting stops run once its log has named the command.
func expectWaiting(t *testing.T, run func(context.Context, *slog.Logger) error) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var log programs.Output
	ended := make(chan error, 1)
	go func() { ended <- run(ctx, slog.New(slog.NewTextHandler(&log, nil))) }()
	programs.Eventually(t, "the log names the command", nil, func() error {
		return programs.Unless(len(ended) > 0 || strings.Contains(log.String(), "postrider migrate up"), "it is %s", &log)
	})
	waits := len(ended) == 0
	stop()
	if err := <-ended; err != nil || !waits {
		t.Errorf("it has ended with %v, and logged %s", err, &log)
	}
}

func awaitTexts(t *testing.T, output *programs.Output, texts ...string) {
	t.Helper()
	for _, text := range texts {
		programs.Eventually(t, "the output has "+text, nil, func() error {
			return programs.Unless(strings.Contains(output.String(), text), "it is %s", output)
		})
	}
}

func TestProducersNeedNoMigration(t *testing.T) {
	lastOutdated(t, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		if kind != "sqlite" {
			db = releasedRoles(t, version, db)("writer")
		}
		writer := outbox.NewWriter(map[string]outbox.Inserter[*sql.Tx]{"postgres": pgstore.SQL{}, "sqlite": sqlitestore.SQL{}, "mysql": mysqlstore.SQL{}}[dialect(kind)])
		if err := sqltx.InTx(t.Context(), connect(t, db), func(tx *sql.Tx) error {
			return writer.Enqueue(t.Context(), tx, outbox.Message{Topic: "orders", Key: "k"})
		}); err != nil {
			t.Error(err)
		}
		succeed(t, db, "send", "--topic", "orders", "--payload", "{}")
	}, allDialects...)
}
