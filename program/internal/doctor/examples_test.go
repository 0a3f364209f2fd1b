package doctor

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/adopt"
)

// example changes a healthy setup, to show the results that have the name check.
type example struct {
	setup  setup
	check  string
	change func(*facts)
}

func unchanged(*facts) {}

func examples() []example {
	return slices.Concat(
		connectionExamples(), serverExamples(), tableExamples(), streamExamples(), slotExamples(), transactionExamples(), vacuumExamples(),
		mysqlExamples(), sqliteExamples(), routeExamples(), destinationExamples(), adoptedExamples(), capturedExamples(), timerExamples(),
		wakeExamples(), zoneExamples(),
	)
}

func mysqlExamples() []example {
	onMariaDB := setup{"MariaDB", onMySQL.file, func(f *facts) {
		describeMySQL(f)
		v := f.mysql.variables.is
		v["version"], v["log_bin"], v["max_allowed_packet"] = "11.4.5-MariaDB", "OFF", "16777216"
	}}
	set := func(name, value string) func(*facts) { return func(f *facts) { f.mysql.variables.is[name] = value } }
	oldest := func(o mysqlTransaction) func(*facts) { return func(f *facts) { f.mysql.oldest = answered(o, nil) } }
	return []example{
		{onMySQL, "server", set("read_only", "ON")},
		{onMySQL, "rights", func(f *facts) { f.mysql.lacking.is = []string{"SELECT, DELETE ON `shop`.postrider_log_1"} }},
		{onMySQL, "engine", func(f *facts) { f.mysql.notInnoDB.is = []string{"invoices"} }},
		{onMySQL, "engine", func(f *facts) { f.mysql.notInnoDB.is = []string{"postrider_outbox"} }},
		{onMySQL, "commits", set("sync_binlog", "0")},
		{onMariaDB, "commits", set("innodb_flush_log_at_trx_commit", "2")},
		{onMariaDB, "binlog", unchanged},
		{onMySQL, "binlog", set("binlog_format", "STATEMENT")},
		{onMariaDB, "packets", unchanged},
		{onMySQL, "packets", set("max_allowed_packet", "4194304")},
		{onMySQL, "transactions", func(f *facts) { f.mysql.oldest.err = &mysql.MySQLError{Number: 1227} }},
		{onMySQL, "transactions", oldest(mysqlTransaction{connection: 812, seconds: 7500, user: "report", host: "10.0.4.17:51234"})},
		{onMySQL, "transactions", oldest(mysqlTransaction{seconds: 93_600})},
	}
}

func sqliteExamples() []example {
	return []example{
		{onSQLite, "file", func(f *facts) { f.SQLite, f.has = nil, 0 }},
		{onSQLite, "journal_mode", func(f *facts) { f.file.is.JournalMode = "delete" }},
		{onSQLite, "integrity", func(f *facts) { f.damage.err = errCheckTookLong }},
		{onSQLite, "integrity", func(f *facts) { f.damage.err = errors.New("database is locked") }},
		{onSQLite, "integrity", func(f *facts) { f.damage.is = []string{"Tree 12 page 4410: btreeInitPage() returns error code 11"} }},
	}
}

func routeExamples() []example {
	payloads := func(fault payloadFault) func(*facts) {
		return func(f *facts) {
			f.payloads.is = payloadFacts{fault: {count: 37, topics: map[string]bool{"orders": true}, example: "2/4711"}}
		}
	}
	sendTo := func(to string) func(*facts) {
		return func(f *facts) {
			c, err := config.Load(config.Input{Flags: map[string]string{"database": postgresURL, "to": to, "route": "orders"}})
			if err != nil {
				panic(err)
			}
			f.Config = c
		}
	}
	return []example{
		{onPostgres.with("lease: 3s"), "lease", unchanged},
		{onPostgres, "lease", func(f *facts) { f.Config.Routes[0].PublishTimeout = 200 * time.Millisecond }},
		{onPostgres, "relays", func(f *facts) { f.status.is.Relays = nil }},
		{onPostgres, "settings", sendTo("stdout:")},
		{onPostgres, "settings", sendTo("sqs://orders.fifo")},
		{onPostgres, "route orders", func(f *facts) {
			r := &f.status.is.Routes[0]
			r.Pending, r.Backlog, r.OldestPending = 12, 12, f.status.is.At.Add(-time.Second)
		}},
		{onPostgres, "topics", func(f *facts) { f.topics.is = []string{"order", "payments"} }},
		{onPostgres, "topics", func(f *facts) {
			f.Config.Routes[0].Topics = []string{"orders", "refunds"}
			f.status.is.Unrouted = []admin.Unrouted{{Topic: "refunds", Messages: 14, Newest: f.status.is.At.Add(-time.Minute)}}
		}},
		{onPostgres, "payloads", payloads(notJSON)},
		{onPostgres, "payloads", payloads(encodedTwice)},
		{onPostgres, "payloads", func(f *facts) { f.payloads.err = context.DeadlineExceeded }},
	}
}

func destinationExamples() []example {
	const day = 24 * time.Hour
	answers := func(checked outbox.Checked, err error) func(*facts) {
		return func(f *facts) { f.destinations[0].answer = answered(checked, err) }
	}
	remembers := func(retention time.Duration, q queue) func(*facts) {
		return func(f *facts) { f.Config.Routes[0].InboxRetention, f.destinations[0].queue.is = retention, q }
	}
	uploads := func(checked outbox.Checked, err error) func(*facts) {
		return func(f *facts) {
			f.Config.Routes[0].LargePayloads.To = "s3://shop-payloads/orders"
			f.Upload = func(context.Context, *config.Route) (outbox.Checked, error) { return checked, err }
			f.destinations[0].upload = answered(checked, err)
		}
	}
	warns := func(problem, mend string) outbox.Checked {
		return outbox.Checked{Warnings: []outbox.Warning{{Problem: problem, Mend: mend}}}
	}
	sendsTo := func(to string, then func(*facts)) func(*facts) {
		return func(f *facts) {
			c, err := config.Load(config.Input{Flags: map[string]string{"to": to}})
			if err != nil {
				panic(err)
			}
			f.Config.Routes[0].To = c.Routes[0].To
			then(f)
		}
	}
	return []example{
		{onPostgres, "destination", answers(outbox.Checked{}, errors.New("dial tcp 10.0.3.7:443: connect: connection refused"))},
		{onPostgres, "destination", sendsTo("nats://nats.example/orders", func(f *facts) {
			f.destinations[0].unusable = errors.New("open /run/secrets/nats: no such file or directory")
		})},
		{onPostgres, "destination", sendsTo("nats://nats.example/orders", answers(warns(`messages are dropped until a consumer subscribes to them: stream "ORDERS" has none, and its retention is interest`, "nats consumer add ORDERS"), nil))},
		{onPostgres, "destination", sendsTo("sqs://{topic}", answers(outbox.Checked{Partly: true}, nil))},
		{onPostgres, "destination", answers(outbox.Checked{Unknown: "whether the queue exists, because only this check needs the permission sqs:GetQueueUrl: AccessDenied"}, nil)},
		{onPostgres, "destination", func(f *facts) { f.status.is.Routes[0].Troubles = []storage.Trouble{{Class: "unavailable"}} }},
		{onPostgres, "inboxes", remembers(7*day, queue{messages: 4 * day})},
		{onPostgres, "inboxes", remembers(7*day, queue{messages: 4 * day, deadLetters: 14 * day})},
		{onPostgres, "upload", func(f *facts) { f.Config.Routes[0].LargePayloads.To = "s3://shop-payloads/orders" }},
		{onPostgres, "upload", uploads(outbox.Checked{}, nil)},
		{onPostgres, "upload", uploads(outbox.Checked{}, outbox.Refused(errors.New("AccessDenied: not authorized to perform s3:PutObject")))},
		{onPostgres, "upload", uploads(outbox.Checked{}, errors.New("dial tcp 10.0.9.1:443: i/o timeout"))},
		{onPostgres, "upload", uploads(warns("the test object could not be deleted: AccessDenied", "Allow s3:DeleteObject, or delete the object yourself."), nil)},
	}
}

func adoptedExamples() []example {
	adopts := func(change func(*adoptedTable)) example {
		return example{onPostgres, "adopted", func(f *facts) {
			t := adoptedTable{Table: &adopted.Table{Schema: "postrider", Name: "adopted_outbox_0586f3", Source: "public.outbox", Route: "orders", Version: 2}}
			change(&t)
			f.adopted.is = []adoptedTable{t}
		}}
	}
	return []example{
		adopts(func(*adoptedTable) {}),
		adopts(func(t *adoptedTable) { t.attached.is = []string{"public.outbox_2026_11"} }),
		adopts(func(t *adoptedTable) { t.Version = 0 }),
		adopts(func(t *adoptedTable) {
			t.guesses.is = []adopt.Guess{{Part: "sent_at", Column: "completed_at",
				Problem: "column completed_at of public.outbox is used as the time when a row was sent only because of its name: " +
					"Postrider overwrites this column and, without a status column, skips rows that have a value in it"}}
		}),
	}
}

func budgetExamples() []Budget {
	fits := Budget{Server: "db.example:5432", Databases: 40, Relays: 2, Need: 80, Allowed: 100, Max: 200, Usable: 197, Others: 60}
	tight, tooLarge, greedy, pooled, unknown := fits, fits, fits, fits, fits
	tight.Databases, tight.Need = 60, 120
	tooLarge.Databases, tooLarge.Need = 90, 180
	greedy.Allowed = 190
	pooled.Pooled = true
	unknown.Err = fmt.Errorf("connect: %w", &pgconn.PgError{Severity: "FATAL", Code: "53300", Message: "sorry, too many clients already"})
	return []Budget{fits, tight, tooLarge, greedy, pooled, unknown}
}
