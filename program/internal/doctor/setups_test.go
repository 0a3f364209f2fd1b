package doctor

import (
	"database/sql"
	"io/fs"
	"path/filepath"
	"testing"
	"time"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/findings"
)

const (
	postgresURL = "postgres://relay@db.example/shop"
	mib         = 1 << 20
)

// setup is a healthy installation. Its title says nothing about the problems that examples add.
type setup struct {
	title    string
	file     string // the configuration, without its route
	describe func(*facts)
}

var (
	onPostgres  = setup{"PostgreSQL", "database: " + postgresURL, describePostgres}
	onStreaming = setup{"PostgreSQL with WAL streaming", "database: " + postgresURL + "?sslmode=verify-full", describeStreaming}
	onMySQL     = setup{"MySQL", "database: mysql://relay@db.example/shop", describeMySQL}
	onSQLite    = setup{"SQLite", "database: sqlite:/var/lib/shop/shop.db", describeSQLite}

	healthySetups = []setup{onPostgres, onStreaming, onMySQL, onSQLite}
)

// with adds a line to the configuration.
func (s setup) with(line string) setup {
	s.title += ", " + line
	s.file += "\n" + line
	return s
}

// at changes the URL of the database.
func (s setup) at(url string) setup {
	s.title, s.file = url, "database: "+url
	return s
}

func load(t *testing.T, file string) *config.Config {
	t.Helper()
	c, err := config.Load(config.Input{Database: true, ReadFile: func(name string) ([]byte, error) {
		if filepath.Base(name) != "postrider.yaml" {
			return nil, fs.ErrNotExist
		}
		return []byte(file), nil
	}})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func (s setup) facts(t *testing.T) *facts {
	t.Helper()
	c := load(t, "routes:\n  - {name: orders, topics: [orders], to: 'sqs://orders.fifo'}\n"+s.file)
	f := &facts{Patient: Patient{Config: c, MaxTransaction: 10 * time.Minute}, has: database | relays | destinations}
	f.tables.is = version{have: 4, known: 4, shards: 4}
	f.clock.is = clock{ahead: 2 * time.Millisecond, within: 300 * time.Microsecond}
	f.topics.is = []string{"orders"}
	f.destinations = make([]destination, 1)
	route := admin.RouteStatus{Name: "orders"}
	route.Add(admin.ShardStatus{Owner: "relay-1", Topics: []string{"orders"}, To: "sqs://orders.fifo", LeaseUntil: findings.Now.Add(time.Minute)})
	f.status.is = admin.Status{At: findings.Now, Shards: 4, Routes: []admin.RouteStatus{route}, Relays: []admin.RelayStatus{{Owner: "relay-1", Routes: []string{"orders"}}}}
	s.describe(f)
	return f
}

const createPublication = `CREATE PUBLICATION "postrider" FOR TABLE "postrider"."log_0", "postrider"."log_1" WITH (publish = 'insert')`

// describePostgres has the server's defaults, and a role with only the privileges of a relay.
func describePostgres(f *facts) {
	f.has |= pgServer | settings | tables
	if f.Config.Source != config.SourcePoll {
		f.has |= stream
	}
	f.Postgres = &Postgres{Isolation: "read committed"}
	f.server.is = postgres.ServerFacts{
		Version: "17.4", Number: 170004, Database: "shop", WALLevel: "replica", MaxSenders: 10, MaxSlots: 10, SynchronousCommit: "on",
		Autovacuum: true, FreezeMaxAge: 200_000_000, FailsafeAge: 1_600_000_000, OldestDatabase: "shop", OldestAge: 31_204_118,
	}
	f.role.is = postgres.RoleFacts{Name: "relay", Login: "relay"}
	f.streamer = f.role
	f.rights.is.Role = "relay"
	f.publication.is = postgres.PublicationFacts{Lacks: []string{"log_0", "log_1"}, Mend: createPublication}
	f.transactions.is = []postgres.OpenTransaction{{Age: -1, Here: true}, {Age: -1, Here: true}}
	f.sizes.is = []postgres.TableFacts{
		{Name: "log_0", Bytes: 48 * mib, Live: 90_000, FreezeAge: 1_204_377, FreezeMaxAge: 200_000_000},
		{Name: "log_1", Bytes: 45 * mib, Live: 88_000, FreezeAge: 1_100_000, FreezeMaxAge: 200_000_000},
		{Name: "parked", Bytes: 2 * mib, Live: 120, FreezeAge: 900_000, FreezeMaxAge: 200_000_000},
	}
}

func describeStreaming(f *facts) {
	describePostgres(f)
	f.server.is.WALLevel, f.server.is.Senders = "logical", 1
	f.streamer.is.Replication = true
	f.publication.is = postgres.PublicationFacts{Exists: true, Inserts: true}
	f.slots.is = []postgres.SlotFacts{{Name: "postrider_shop", Plugin: postgres.StreamPlugin, Database: "shop", PID: 4711, Status: "reserved", Retained: 3 * mib}}
	f.transactions.is = []postgres.OpenTransaction{{Age: 2 * time.Second, PID: 5120, Database: "shop", Here: true, User: "shop", State: "active"}}
}

func describeMySQL(f *facts) {
	f.has |= mysqlServer | mysqlSettings
	f.mysql.user, f.mysql.database = "relay@%", "shop"
	f.mysql.variables.is = MySQLVariables{
		"version": "8.4.3", "read_only": "OFF", "innodb_flush_log_at_trx_commit": "1", "log_bin": "ON", "sync_binlog": "1",
		"binlog_format": "ROW", "max_allowed_packet": "67108864",
	}
	f.mysql.oldest.err = sql.ErrNoRows
}

func describeSQLite(f *facts) {
	f.has |= sqliteFile
	f.SQLite = new(sql.DB) // checks only look whether there is one
	f.file.is = fileFacts{Bytes: 212 * mib, Free: 18 * mib, JournalMode: "wal"}
}
