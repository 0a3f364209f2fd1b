package sqlstore

import (
	"database/sql"
	"strconv"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/admin"
)

// CheckPlans checks that the hot queries use an index of SQLite from end to end: none scans a table or sorts.
func CheckPlans(t *testing.T, db *sql.DB) {
	q := queriesOf(0)
	for name, c := range map[string]struct {
		query string
		want  string // of the plan
		sorts bool   // a page
	}{
		"new":            {q.readNew, "SEARCH postrider_log_0 USING INTEGER PRIMARY KEY (rowid>?)", false},
		"range":          {q.readRange, "SEARCH postrider_log_0 USING INTEGER PRIMARY KEY (rowid>? AND rowid<?)", false},
		"parked":         {q.readParked, "SEARCH p USING INTEGER PRIMARY KEY (rowid=?)", true},
		"due":            {dueSQL, "USING INDEX postrider_parked_due (route=? AND shard=? AND due>? AND due<?)", false},
		"scheduled":      {scheduledSQL, "USING INDEX postrider_parked_due (route=? AND shard=? AND due>?)", false},
		"first due":      {firstDueSQL, "postrider_parked_due (route=? AND shard=? AND due>?)", false},
		"due after":      {firstDueAfterSQL, "postrider_parked_due (route=? AND shard=? AND due>?)", false},
		"next due":       {nextDueSQL, "postrider_parked_due (route=? AND shard=? AND due>?)", false},
		"park":           {q.park, "SEARCH postrider_log_0 USING INTEGER PRIMARY KEY (rowid=?)", false},
		"copy":           {q.fillCopy, "USING INDEX postrider_parked_seq (route=? AND shard=? AND seq=?)", false},
		"repark":         {parkAgainSQL, "USING INDEX postrider_parked_seq (route=? AND shard=? AND seq=?)", false},
		"unpark":         {unparkSQL, "postrider_parked_seq (route=? AND shard=? AND seq=?)", false},
		"closed":         {keyClosedSQL, "postrider_parked_closing (route=? AND shard=? AND key=?", false},
		"promote":        {setDueSQL, "postrider_parked_blocked (route=? AND shard=? AND key=?)", false},
		"blocked keys":   {blockedKeysSQL, "USING COVERING INDEX postrider_parked_blocked (route=? AND shard=?", false},
		"closed keys":    {closedKeysSQL, "USING INDEX postrider_parked_closing (route=? AND shard=?", true},
		"let go":         {openFailedKeysSQL, "postrider_parked_closing (route=? AND shard=?", false},
		"closing topics": {closingTopicsSQL, "postrider_parked_closing (route=? AND shard=?", true},
		"held":           {heldSQL, "USING COVERING INDEX postrider_parked_blocked (route=? AND shard=? AND key=?)", true},
		"retry":          {actions[admin.Retry].change, "postrider_parked_seq (route=? AND shard=? AND seq=?)", false},
		"release":        {actions[admin.Release].change, "postrider_parked_seq (route=? AND shard=? AND seq=?)", false},
		"discard":        {actions[admin.Discard].change, "postrider_parked_seq (route=? AND shard=? AND seq=?)", false},
		"replay":         {replaySQL, "SEARCH postrider_log_0 USING INTEGER PRIMARY KEY (rowid=?)", false},
		"heard":          {operatorSettledSQL, "postrider_parked_seq (route=? AND shard=? AND seq=?)", false},
		"settle":         {settleCursorSQL, "SEARCH postrider_cursor USING PRIMARY KEY (route=? AND shard=?)", false},
		"renew":          {renewSQL, "SEARCH postrider_cursor USING PRIMARY KEY (route=? AND shard=?)", false},
		"lock renewed":   {lockRenewedSQL, "SEARCH c USING PRIMARY KEY (route=? AND shard=?)", false},
		"next timer":     {nextTimerSQL, "USING COVERING INDEX postrider_timer_due (retry_at=? AND due>?)", false},
		"due timers":     {dueTimersSQL, "USING INDEX postrider_timer_due (retry_at=? AND due<?)", false},
		"retry timers":   {retryTimersSQL, "USING INDEX postrider_timer_due (retry_at<?)", false},
		"fired timers":   {deleteTimersSQL, "USING INTEGER PRIMARY KEY (rowid=?)", false},
		"record":         {`SELECT 1 FROM postrider_inbox WHERE consumer = ? AND id = ?`, "USING PRIMARY KEY (consumer=? AND id=?)", false},
	} {
		t.Run(name, func(t *testing.T) {
			plan := explain(t, db, SQLite.translate(logSQL(c.query, 0)).parts[0])
			if !strings.Contains(plan, c.want) {
				t.Errorf("the plan lacks %q:\n%s", c.want, plan)
			}
			for line := range strings.Lines(plan) {
				if strings.HasPrefix(line, "SCAN") && !strings.Contains(line, "VIRTUAL TABLE") && !strings.Contains(line, "CONSTANT ROW") && !strings.Contains(line, "SCAN k") ||
					strings.Contains(line, "TEMP B-TREE") && !c.sorts {
					t.Errorf("the plan scans or sorts:\n%s", plan)
				}
			}
		})
	}
}

func explain(t *testing.T, db *sql.DB, query string) string {
	t.Helper()
	n := 0
	for i := range 20 {
		if strings.Contains(query, "?"+strconv.Itoa(i)) {
			n = max(n, i)
		}
	}
	if n == 0 {
		n = strings.Count(query, "?")
	}
	rows, err := db.Query("EXPLAIN QUERY PLAN "+query, make([]any, n)...)
	if err != nil {
		t.Fatal(err)
	}
	defer rows.Close()
	var plan strings.Builder
	for rows.Next() {
		var id, parent, unused int
		var detail string
		if err := rows.Scan(&id, &parent, &unused, &detail); err != nil {
			t.Fatal(err)
		}
		plan.WriteString(detail + "\n")
	}
	if err := rows.Err(); err != nil {
		t.Fatal(err)
	}
	return plan.String()
}
