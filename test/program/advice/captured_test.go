package advice_test

import "github.com/postrider/postrider/internal/admin/storefindings"

// afterCapture captures a partitioned table, and then runs a statement.
func afterCapture(statement string) func(*fixture) {
	return func(f *fixture) {
		f.exec(`CREATE TABLE "it's" (id int PRIMARY KEY, name text) PARTITION BY RANGE (id);
			SELECT postrider.capture('"it''s"', 'products', '{name}');` + statement)
	}
}

func capturedIncidents() []incident {
	captured := problem{kind: storefindings.KindCaptured, topic: "products"}
	return []incident{
		{
			name: "captured, disabled trigger", open: onPostgres, problem: captured,
			stage: afterCapture(`ALTER TABLE "it's" DISABLE TRIGGER USER`),
			fixes: map[string]fix{"SELECT x.capture ARRAY": {}},
		},
		{
			name: "captured, new partition", open: onPostgres, problem: captured,
			stage: func(f *fixture) {
				afterCapture(`CREATE TABLE rest (LIKE "it's"); INSERT INTO rest VALUES (1), (2); ALTER TABLE "it's" ATTACH PARTITION rest DEFAULT`)(f)
				f.serve("search", "search", "products")
			},
			shows: map[string][]string{"backfill --dry-run": {"2 rows", "search"}},
		},
		{
			name: "captured, renamed table", open: onPostgres, problem: captured,
			stage: afterCapture(`ALTER TABLE "it's" RENAME TO products`),
			fixes: map[string]fix{"SELECT x.capture ARRAY": {}},
		},
		{
			name: "captured, dropped table", open: onPostgres, problem: captured,
			stage: afterCapture(`DROP TABLE "it's" CASCADE`),
			fixes: map[string]fix{"SELECT x.uncapture": {}},
		},
	}
}
