// Package upgrade checks that the packages for Node.js and Python upgrade an outbox on PostgreSQL completely.
// Their script leaves the triggers of the message tables to further calls.
package upgrade

import (
	"context"
	"os"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/testkit/pgtest"
)

// dump is a database from before the trigger, seen from a suite such as test/clients/node.
const dump = "../../compat/testdata/4ca8aa51/postgres.sql"

// shards is the number of message tables in dump.
const shards = 2

// recordInstallsSQL notes the transaction that adds each trigger. pg_trigger.xmin would differ for savepoints, too.
const recordInstallsSQL = `
	CREATE SCHEMA postrider_test;
	CREATE TABLE postrider_test.installs (transaction xid8);
	CREATE FUNCTION postrider_test.record() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
		INSERT INTO postrider_test.installs SELECT pg_current_xact_id() FROM pg_event_trigger_ddl_commands()
		WHERE starts_with(object_identity, 'commit_order on ');
	END $$;
	CREATE EVENT TRIGGER record_installs ON ddl_command_end WHEN TAG IN ('CREATE TRIGGER') EXECUTE FUNCTION postrider_test.record()`

const resultSQL = `SELECT
	(SELECT count(*) FROM pg_trigger JOIN pg_class AS c ON c.oid = tgrelid
		WHERE tgname = 'commit_order' AND tgenabled = 'O' AND relnamespace = 'postrider'::regnamespace AND relname ~ '^log_[0-9]+$'),
	(SELECT count(DISTINCT transaction) FROM postrider_test.installs),
	(SELECT seqmax FROM pg_sequence WHERE seqrelid = 'postrider.wake_budget'::regclass)`

// oldBudget is the MAXVALUE of the sequence wake_budget in dump.
const oldBudget = 16

// Transactions says how an upgrade commits.
type Transactions int

const (
	// OwnTransactions means that the package commits each trigger by itself.
	OwnTransactions Transactions = iota
	// CallersTransaction means that everything is part of one transaction, such as a migration tool's.
	CallersTransaction
)

// Database returns the URL of a database whose outbox needs the upgrade.
func Database(t testing.TB) string {
	t.Helper()
	text, err := os.ReadFile(dump)
	if err != nil {
		t.Fatal(err)
	}
	script := string(text) + recordInstallsSQL
	return pgtest.Clone(t, script, func(ctx context.Context, conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, script, pgx.QueryExecModeSimpleProtocol)
		return err
	})
}

// Check calls run with a result of Database for each way to upgrade, and then checks each with WantComplete.
func Check(t *testing.T, ways map[string]Transactions, run func(urls map[string]string)) {
	t.Helper()
	urls := map[string]string{}
	for way := range ways {
		urls[way] = Database(t)
	}
	run(urls)
	for way, how := range ways {
		t.Run(way, func(t *testing.T) { WantComplete(t, urls[way], how) })
	}
}

// WantComplete fails the test unless a result of Database has been upgraded completely, in these transactions.
func WantComplete(t testing.TB, url string, how Transactions) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	var triggers, transactions, budget int64
	if err := conn.QueryRow(t.Context(), resultSQL).Scan(&triggers, &transactions, &budget); err != nil {
		t.Fatal(err)
	}
	if triggers != shards {
		t.Errorf("%d of %d message tables have the trigger", triggers, shards)
	}
	if want := map[Transactions]int64{OwnTransactions: shards, CallersTransaction: 1}[how]; transactions != want {
		t.Errorf("%d transactions have added the triggers, want %d", transactions, want)
	}
	if budget == oldBudget {
		t.Errorf("wake_budget still has MAXVALUE %d", budget)
	}
}
