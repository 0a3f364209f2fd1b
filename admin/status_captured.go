package admin

// CapturedTable is a PostgreSQL table whose changes the SQL function capture turns into messages.
type CapturedTable struct {
	// Table is the schema-qualified name, quoted for SQL where necessary.
	Table string `json:"table"`
	Topic string `json:"topic"`
	// Key and Columns are the fields of the payload.
	Key     []string `json:"key"`
	Columns []string `json:"columns"`
	// Problem is empty if each change produces a message. Status.Findings has the repair.
	Problem string `json:"problem,omitempty"`
	// Backfills has the number of rows that each unfinished backfill has sent, by its topic.
	Backfills map[string]int64 `json:"unfinished_backfills,omitempty"`
}
