package docs

import (
	"context"
	"encoding/json"
	"os"
	osexec "os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/npm"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
)

// The page's worker in Go.

type Product struct {
	ID    int64        `json:"id"`
	Name  *string      `json:"name"`
	Price *json.Number `json:"price"`
}

type ProductKey struct {
	ID int64 `json:"id"`
}

func saveCopy(ctx context.Context, tx pgx.Tx, m postrider.Received[Product]) error {
	_, err := tx.Exec(ctx, `INSERT INTO copies VALUES ($1, $2, $3)
		ON CONFLICT (id) DO UPDATE SET name = excluded.name, price = excluded.price`, m.Data.ID, m.Data.Name, m.Data.Price)
	return err
}

func deleteCopy(ctx context.Context, tx pgx.Tx, m postrider.Received[ProductKey]) error {
	_, err := tx.Exec(ctx, `DELETE FROM copies WHERE id = $1`, m.Data.ID)
	return err
}

func copyProducts(ctx context.Context, pool *pgxpool.Pool) error {
	products := postrider.NewTopic[ProductKey]("products", postrider.TopicOptions{Type: "deleted"})
	handlers := []postrider.Handler{products.Handle("copy", deleteCopy)}
	for _, event := range []string{"created", "updated", "snapshot"} {
		handlers = append(handlers, postrider.NewEvent[Product](products, event).Handle("copy", saveCopy))
	}
	return postrider.Work(ctx, pool, postrider.Options{}, handlers...)
}

// Each language's worker gets all four types, for rows whose ids are the same as doubles.
func TestTheHandlersOfTheCapturePage(t *testing.T) {
	const page, section = "../../docs/guide/capture.md", "Handle the messages"
	workers := map[string]func(t *testing.T, pool *pgxpool.Pool, env []string){
		"go": func(t *testing.T, pool *pgxpool.Pool, _ []string) {
			result := make(chan error)
			go func() { result <- copyProducts(t.Context(), pool) }()
			t.Cleanup(func() {
				if err := <-result; err != nil {
					t.Error(err)
				}
			})
		},
		"node": func(t *testing.T, _ *pgxpool.Pool, env []string) {
			node, err := osexec.LookPath("node")
			if err != nil {
				t.Fatal(err)
			}
			project := npm.ProjectWith(t, "../../clients/node/test", "../../clients/node")
			programs.Start(t, env, node, saveIn(t, project, "copies.mjs", blocksOf(t, page, "js", section)[0]))
		},
		"python": func(t *testing.T, _ *pgxpool.Pool, env []string) {
			programs.Start(t, env, pyclient.Python(t), saveIn(t, t.TempDir(), "copies.py", blocksOf(t, page, "python", section)[0]))
		},
	}
	for language, start := range workers {
		t.Run(language, func(t *testing.T) {
			url := pgtest.Database(t)
			pool := connect(t, url)
			if err := postrider.Migrate(t.Context(), pool); err != nil {
				t.Fatal(err)
			}
			create, capture, _ := strings.Cut(blocksOf(t, page, "sql", "Keep a search index in step")[0], "\n")
			exec(t, pool, create+`INSERT INTO products VALUES (7, 'Lamp', 19.90);`+capture+blocksOf(t, page, "sql", section)[0])
			exec(t, pool, `INSERT INTO products SELECT 1152921504606847000 + n FROM generate_series(0, 3) AS n`)
			exec(t, pool, `UPDATE products SET name = 'Desk', price = 12345678901234567.89 WHERE id = 1152921504606847001`)
			exec(t, pool, `DELETE FROM products WHERE id = 1152921504606847002`)
			path := filepath.Dir(programs.Path(programs.Postrider)) + ":" + os.Getenv("PATH")
			env := programs.Environment(t, "DATABASE_URL="+url, "POSTRIDER_DB="+url, "PATH="+path, "PYTHONDONTWRITEBYTECODE=")
			start(t, pool, env)

			const sent = `SELECT count(*) FROM postrider.messages WHERE route = 'copy' AND state = 'sent'`
			const different = `SELECT count(*) FROM products AS p FULL JOIN copies AS c USING (id)
				WHERE (p.id, p.name, p.price) IS DISTINCT FROM (c.id, c.name, c.price)`
			awaitCount(t, pool, "the changes are handled", sent, 6)
			awaitCount(t, pool, "the copy lacks only the row from before the capture", different, 1)
			if code, stdout, stderr := programs.Run(t, env, programs.Postrider, "backfill", "products", "--yes"); code != 0 {
				t.Fatalf("backfill: exit code %d:\n%s%s", code, stdout, stderr)
			}
			awaitCount(t, pool, "the snapshots are handled", sent, 10)
			awaitCount(t, pool, "the copy equals the table", different, 0)
		})
	}
}

func awaitCount(t *testing.T, pool *pgxpool.Pool, what, query string, want int) {
	t.Helper()
	programs.Eventually(t, what, nil, func() error {
		var got int
		err := pool.QueryRow(t.Context(), query).Scan(&got)
		return programs.Unless(err == nil && got == want, "%d rows, want %d: %v", got, want, err)
	})
}
