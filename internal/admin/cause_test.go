package admin

import (
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/storage/errortext"
)

func TestGroupShowsTheHTTPStatus(t *testing.T) {
	for text, want := range map[string]string{
		`hook/7: the receiver answered 403 Forbidden: "user 12"`: `hook/#: the receiver answered 403 Forbidden: "user #"`,
		`the receiver answered 520: "it answered 404 Not Found"`: `the receiver answered #: "it answered # Not Found"`,
	} {
		c, m := groupCounter{index: map[groupKey]int{}}, Item{}
		m.Error = text
		if c.add(&m); c.all.Groups[0].Text != want {
			t.Errorf("%q becomes %q, want %q", text, c.all.Groups[0].Text, want)
		}
	}
}

func TestCauseInWords(t *testing.T) {
	for text, want := range map[string][2]string{
		`webhookbroker: http://10.0.0.1:80/mail: the receiver answered 422 Unprocessable Entity: "no \"Anna\""`: {
			`422 Unprocessable Entity: "no \"Anna\"", from http://#:#/mail`, `422 Unprocessable Entity: "…"`},
		`webhookbroker: https://shop.example/7: the receiver answered 410 Gone`: {
			"410 Gone, from https://shop.example/#", "410 Gone, from https://shop.example/#"},
		`the receiver answered 404 Not Found`: {"404 Not Found", "404 Not Found"},
		`sqsbroker: 7 is not "Ann`:            {`# is not "Ann`, `# is not "…"`},
	} {
		g := Group{Text: errortext.WithoutValuesButStatus(text)}
		if got := [2]string{g.Title(), errortext.Cause(text)}; got != want {
			t.Errorf("%q becomes %q, want %q", text, got, want)
		}
	}
}

func TestOneFailureIsOneCause(t *testing.T) {
	addresses := []string{"anna@example.com", "o'brien+shop@mail.example.org", "jörg_7@büro.example", "bob%40example.net"}
	names := []string{"anna", "Bob (sales)", "o'brien"}
	for form, values := range map[string][]string{
		`https://shop.example/hook: the receiver answered 422 Unprocessable Entity: "no mailbox '#'."`: addresses,
		`kafka://relay@kafka.example/orders: to=<#>`:                                                   addresses,
		`Key (name)=(#) already exists.`:                                                               names,
		`Duplicate entry '#' for key 'users.name'`:                                                     names,
	} {
		c := groupCounter{index: map[groupKey]int{}}
		for _, value := range values {
			var m Item
			m.Error = strings.Replace(form, "#", value, 1)
			if c.add(&m); len(c.all.Groups) != 1 || c.all.Groups[0].Text != form || c.all.Groups[0].Cause != m.Cause() {
				t.Fatalf("after %q: %+v", m.Error, c.all.Groups)
			}
		}
	}
}

func TestGroupKeepsTheValuesThatAllItsErrorsHave(t *testing.T) {
	for want, texts := range map[string][]string{
		"code E1001":                           {"code E1001", "code E1001"},
		"code #":                               {"code E1001", "code E2002", "code E1001"},
		"# bytes, and the limit is 1024.":      {"2000 bytes, and the limit is 1024.", "3000 bytes, and the limit is 1024."},
		"dial 10.0.0.1:#: timeout after #.":    {"dial 10.0.0.1:80: timeout after 1.5s.", "dial 10.0.0.1:80: timeout after 1.6s.", "dial 10.0.0.1:81: timeout after 1.5s."},
		"order # of shop #3":                   {"order #1 of shop #3", "order #2 of shop #3"},
		"Key (name)=(#) already exists, try 2": {"Key (name)=(a b) already exists, try 2", "Key (name)=(c) already exists, try 2"},
	} {
		c := groupCounter{index: map[groupKey]int{}}
		for _, text := range texts {
			c.add(&Item{Standing: Standing{Error: text}})
		}
		if len(c.all.Groups) != 1 || c.all.Groups[0].Title() != want {
			t.Errorf("%q become %+v, want %q", texts, c.all.Groups, want)
		}
	}
}
