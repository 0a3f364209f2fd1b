package python

import (
	"os"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/pgtest"
)

// A newcomer follows the guide from an empty project to an invoice, further handlers and a test.
func TestTheQuickStart(t *testing.T) {
	t.Parallel()
	p := newProject(t, pgtest.Database(t))
	p.bill(t, section(t, "Quick start"), func() string { return p.invoices(t, "invoices") })
	p.follow(t, section(t, "Topics"))
	p.follow(t, section(t, "Handlers"))
	p.follow(t, section(t, "Test a handler"))
	const query = `SELECT string_agg(consumer, ' ' ORDER BY consumer), (TABLE revenue) FROM postrider.inbox`
	if got := p.sh(t, `psql "$DATABASE_URL" -XAtc "`+query+`"`); got != "billing mail stats|990\n" {
		t.Errorf("the inbox and the revenue are %q", got)
	}
}

func TestThePackagesReadmeQuotesTheQuickStart(t *testing.T) {
	_, code, _ := strings.Cut(string(must(os.ReadFile("../../../clients/python/README.md"))), "```python\n")
	code, _, found := strings.Cut(code, "```")
	if !found {
		t.Fatal("the README shows no code")
	}
	for excerpt := range strings.SplitSeq(code, "\n\n") {
		if !strings.Contains(section(t, "Quick start"), excerpt) {
			t.Errorf("the quick start lacks:\n%s", excerpt)
		}
	}
}
