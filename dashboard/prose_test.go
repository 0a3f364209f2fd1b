package dashboard

import "testing"

func TestFindingsGetThePagesStyle(t *testing.T) {
	for text, want := range map[string]string{
		"about 1400 messages pending, the oldest for 8m47s":  "about 1,400 messages pending, the oldest for 8 min 47 s",
		"away for 2d2h, overdue by 6.2s, the newest 3ms ago": "away for 2 days 2 h, overdue by 6 s, the newest 3 ms ago",
		"topic 8m47s waits for 1.2.3s, or for 5months":       "topic 8m47s waits for 1.2.3s, or for 5months",
	} {
		if got := inPageStyle(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

func TestOnlyCommandsStandInBoxes(t *testing.T) {
	for text, want := range map[string]step{
		"start the program that runs its handler":         {Words: "start the program that runs its handler"},
		"as the tables' owner, in SQL: DROP RULE a ON b;": {"as the tables' owner, in SQL:", "DROP RULE a ON b;"},
		"postrider resume 'in a SQL: DROP it'":            {Code: "postrider resume 'in a SQL: DROP it'"},
		"shop retry    # after the repair":                {Code: "shop retry    # after the repair"},
		"GRANT SELECT ON a TO the role;":                  {Code: "GRANT SELECT ON a TO the role;"},
	} {
		if got := asStep(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

func TestTheReasonOfAnErrorComesFirst(t *testing.T) {
	const answered = "webhookbroker: http://h/in: the receiver answered 400 Bad Request: "
	for text, want := range map[string]string{
		answered + `"{\"a\":1}"`: `400 Bad Request: {"a":1}, from http://h/in`,
		answered + `"{\"cut`:     `400 Bad Request: "{\"cut, from http://h/in`,
		"no leader":              "no leader",
	} {
		if got := reasonFirst(text); got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}
