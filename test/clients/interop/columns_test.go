package interop

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/npm"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
)

// columns are those of the captured table. sample, testdata/columns.mjs and testdata/columns.py declare
// them as docs/guide/capture.md advises.
var columns = []struct{ name, kind, value string }{
	{"id", "bigint", "9223372036854775807"},
	{"ids", "bigint[]", "{-9007199254740993,1152921504606847000,7,NULL}"},
	{"price", "numeric", "12345678901234567890.123456789"},
	{"prices", "numeric[]", "{{0.1,1e30},{0.33333333333333333333,-1e-400}}"},
	{"odd_prices", "numeric[]", "{NaN,Infinity,-Infinity,9007199254740993.5}"},
	{"ratio", "float8", "0.30000000000000004"},
	{"odd_ratios", "float8[]", "{NaN,-Infinity,1.7976931348623157e308,5e-324}"},
	{"flag", "bool", "true"},
	{"name", "text", `Größe "L" \ 📦, 9007199254740993`},
	{"token", "uuid", "019b0000-0000-7000-8000-000000000001"},
	{"zoned", "timestamptz", "2026-01-05 12:00:00.123456+05:30"},
	{"naive", "timestamp", "2026-01-05 12:00:00.123456"},
	{"odd_times", "timestamptz[]", `{infinity,-infinity,"0044-03-15 12:00:00+00 BC","10000-01-01 00:00:00+00"}`},
	{"odd_days", "date[]", `{infinity,"0044-03-15 BC"}`},
	{"clock", "timetz", "24:00:00+05:30"},
	{"span", "interval", "1 year 2 months -3 days 04:05:06.000007"},
	{"bytes", "bytea", `\x00ff22`},
	{"bounds", "int8range", "[9007199254740993,)"},
	{"periods", "tstzmultirange", `{["2026-01-05 12:00:00+00",infinity)}`},
	{"address", "inet", "2001:db8::1/64"},
	{"place", "point", "(0.30000000000000004,2)"},
	{"mood", "mood", "calm"},
	{"pair", "pair", "(9007199254740993,0.33333333333333333333)"},
	{"document", "jsonb", `{"id": 9007199254740993, "amount": 0.33333333333333333333}`},
}

type pair struct {
	ID     int64       `json:"id"`
	Amount json.Number `json:"amount"`
}

type sample struct {
	ID        int64             `json:"id"`
	IDs       []*int64          `json:"ids"`
	Price     json.Number       `json:"price"`
	Prices    [][]json.Number   `json:"prices"`
	OddPrices []json.RawMessage `json:"odd_prices"`
	Ratio     float64           `json:"ratio"`
	OddRatios []json.RawMessage `json:"odd_ratios"`
	Flag      bool              `json:"flag"`
	Name      string            `json:"name"`
	Token     uuid.UUID         `json:"token"`
	Zoned     time.Time         `json:"zoned"`
	Naive     pgtype.Timestamp  `json:"naive"`
	OddTimes  []string          `json:"odd_times"`
	OddDays   []string          `json:"odd_days"`
	Clock     string            `json:"clock"`
	Span      string            `json:"span"`
	Bytes     string            `json:"bytes"`
	Bounds    string            `json:"bounds"`
	Periods   string            `json:"periods"`
	Address   string            `json:"address"`
	Place     string            `json:"place"`
	Mood      string            `json:"mood"`
	Pair      pair              `json:"pair"`
	Document  pair              `json:"document"`
}

// Each handler writes the row that it has decoded back as JSON, and PostgreSQL reads the same values from that.
func TestEachColumnTypeReachesTypedHandlersExactly(t *testing.T) {
	testsize.Slow(t)
	url := pgtest.Database(t)
	pool, err := pgxpool.New(t.Context(), url)
	check(t, err)
	t.Cleanup(pool.Close)
	check(t, postrider.Migrate(t.Context(), pool))
	captureSample(t, pool)

	env := programs.Environment(t, "DATABASE_URL="+url, "BINARY="+programs.Path(programs.Postrider), "PYTHONDONTWRITEBYTECODE=")
	node, err := exec.LookPath("node")
	check(t, err)
	project := npm.Project(t, "../../../clients/node/test")
	check(t, os.CopyFS(project, os.DirFS("testdata")))
	programs.Start(t, env, node, filepath.Join(project, "columns.mjs"))
	programs.Start(t, env, pyclient.Python(t), filepath.Join(project, "columns.py"))
	echoInGo(t, pool)

	for _, handler := range []string{"go", "node", "dataclass", "pydantic"} {
		programs.Eventually(t, handler+" has handled the row", nil, func() error {
			var failure string
			const failed = "SELECT route || ': ' || error FROM postrider.messages WHERE state = 'failed'"
			if pool.QueryRow(t.Context(), failed).Scan(&failure) == nil {
				t.Fatal(failure)
			}
			return pool.QueryRow(t.Context(), "SELECT FROM echoes WHERE handler = $1", handler).Scan()
		})
		for _, c := range columns {
			var got, want string
			query := fmt.Sprintf(`SELECT e.%[1]s::text, s.%[1]s::text
				FROM samples AS s, echoes, json_populate_record(NULL::samples, data) AS e WHERE handler = $1`, c.name)
			check(t, pool.QueryRow(t.Context(), query, handler).Scan(&got, &want))
			if c.kind == "jsonb" { // Node.js and Python write long numbers as strings
				got, want = strings.ReplaceAll(got, `"`, ""), strings.ReplaceAll(want, `"`, "")
			}
			if got != want {
				t.Errorf("%s: column %s is %s, want %s", handler, c.name, got, want)
			}
		}
	}
}

func captureSample(t *testing.T, pool *pgxpool.Pool) {
	var names, definitions, values []string
	for _, c := range columns {
		names = append(names, c.name)
		definitions = append(definitions, c.name+" "+c.kind)
		values = append(values, "'"+c.value+"'")
	}
	_, err := pool.Exec(t.Context(), fmt.Sprintf(`
		CREATE TYPE mood AS ENUM ('calm');
		CREATE TYPE pair AS (id bigint, amount numeric);
		CREATE TABLE echoes (handler text, data json);
		CREATE TABLE samples (%s, PRIMARY KEY (id));
		SELECT postrider.capture('samples', 'samples', '{%s}');
		INSERT INTO samples VALUES (%s)`, strings.Join(definitions, ","), strings.Join(names, ","), strings.Join(values, ",")))
	check(t, err)
}

// echoInGo runs Go's handler until the test ends.
func echoInGo(t *testing.T, pool *pgxpool.Pool) {
	samples := postrider.NewTopic[sample]("samples", postrider.TopicOptions{Type: "created"})
	echo := samples.Handle("go", func(ctx context.Context, tx pgx.Tx, m postrider.Received[sample]) error {
		_, err := tx.Exec(ctx, "INSERT INTO echoes VALUES ('go', $1)", m.Data)
		return err
	}, postrider.HandlerOptions{MaxAttempts: 1, Start: "beginning"})
	result := make(chan error)
	go func() { result <- postrider.Work(t.Context(), pool, postrider.Options{}, echo) }()
	t.Cleanup(func() { check(t, <-result) })
}
