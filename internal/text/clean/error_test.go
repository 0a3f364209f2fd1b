package clean

import (
	"errors"
	"strings"
	"testing"
)

func TestErrorTextLacksTheValuesThatAServerQuotes(t *testing.T) {
	for _, want := range []string{
		`bill: ERROR: invalid input syntax for type uuid: "…" (SQLSTATE 22P02)`,
		`invalid input value for enum "Plan": "…" (cannot bill)`,
		`pq: invalid input syntax for type uuid: "…": order 7 was charged`,
		`failed to encode args[0]: unable to encode … into binary format for int4 (OID 23): cannot find encode plan`,
		`malformed array literal: "…"`,
		`date/time field value out of range: "…"`,
		`Error 1062 (23000): Duplicate entry '…' for key 'users.name'`,
		`pymysql.err.DataError: (1366, "Incorrect integer value: '…' for column 'n' at row 1")`,
		`Truncated incorrect DOUBLE value: '…'`,
		`check the manual for the right syntax to use near '…' at line 1`,
		`Unknown column 'street' in 'field list'`,
		`open: "invoice.pdf" is missing`,
	} {
		for _, value := range []string{"", "Elm Street", "O'Elm \"Lane\"\nrear", strings.Repeat("Elm", MaxErrorText)} {
			if got := ErrorText(errors.New(strings.Replace(want, "…", value, 1))); got != want {
				t.Errorf("got %.200q, want %q", got, want)
			}
		}
	}
}

func TestErrorTextLacksANumberThatIsOutOfRange(t *testing.T) {
	got := ErrorText(errors.New(`value "4111111111111111" is out of range for type integer`))
	if got != `value "…" is out of range for type integer` {
		t.Errorf("got %q", got)
	}
}
