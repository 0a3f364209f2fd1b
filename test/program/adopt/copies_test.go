package adopt_test

import (
	"context"
	"os/exec"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
)

// restored returns a new database, which a script has filled from $FROM.
func (r *rig) restored(script string) *rig {
	r.Helper()
	to := pgtest.Database(r)
	cmd := exec.CommandContext(r.Context(), "sh", "-euc", script)
	cmd.Dir, cmd.Env = r.TempDir(), append(cmd.Environ(), "FROM="+r.url, "TO="+to)
	if out, err := cmd.CombinedOutput(); err != nil {
		r.Fatalf("%s: %v\n%s", script, err, out)
	}
	return rigOn(r.T, to, "")
}

const load = `psql --no-psqlrc --quiet --set=ON_ERROR_STOP=1 --dbname="$TO" `

func TestRestoreOfSchemaAndThenData(t *testing.T) {
	t.Parallel()
	r := newRig(t, plainTable)
	r.adopt("--move")
	r.exec(`INSERT INTO outbox (payload, key) VALUES ('a', 'k'), ('refused', repeat('k', 2000))`)
	const schema = `pg_dump --schema-only --file=schema "$FROM"; pg_dump --data-only --file=data "$FROM"; ` + load + `--file=schema; `
	for name, data := range map[string]string{
		"as a replica": load + `--command='SET session_replication_role = replica' --file=data`,
		"as it is":     load + `--file=data`,
	} {
		restored := r.restored(schema + data)
		restored.exec(`SET LOCAL session_replication_role = replica; INSERT INTO outbox (payload) VALUES ('b')`)
		t.Log(name)
		b := restored.relay()
		b.gets("a b")
		restored.await(`SELECT status FROM outbox ORDER BY id`, "sent pending sent")
		b.stop()
	}
}

// No flag may change the messages. The application and a relay go on meanwhile.
func TestAdoptAgain(t *testing.T) {
	t.Parallel()
	r := newRig(t, partitioned+`ALTER TABLE outbox ADD meta jsonb, ADD headers jsonb, ADD done_at timestamptz`)
	r.refuses("not adopted yet", "--again")
	const mapping = "key=meta.k,headers=,sent_at=done_at,topic=orders"
	r.adopt("--move", "--map", mapping, "--at-commit")
	for change, says := range map[string]string{
		"key=key":         "the key would change from field k of column meta to column key",
		"headers=headers": "the headers would change to column headers",
		"status=":         "the status would change from column status",
		"topic=other":     "the topic would change from 'orders' to 'other'",
	} {
		r.refuses(says, "--again", "--map", change)
	}
	r.exec(`ALTER TABLE outbox RENAME TO events; ALTER TABLE events ALTER meta SET DEFAULT '{"k": 1}'`)
	b := r.relay()
	writing, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	defer func() { stop(); <-done }()
	go func() {
		defer close(done)
		for writing.Err() == nil {
			r.exec(`INSERT INTO events (payload) SELECT txid_current() FROM pg_sleep(0.02)`)
		}
	}()
	r.run(0, "Upgraded the trigger", "adopt", "--table", "events", "--again", "--yes", "--map", mapping)
	r.await(`SELECT count(*) > `+r.query(`SELECT count(*) FROM events`)+` FROM events`, "t")
	stop()
	<-done
	b.gets(r.query(`SELECT payload FROM events ORDER BY id`))
	r.await(`SELECT DISTINCT status FROM events`, "sent")
	r.await(`SELECT DISTINCT tgdeferrable FROM pg_trigger WHERE tgname ~ 'adopted' AND tgname !~ 'update|before'`, "t")
}
