package python

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/servers/reserve"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
)

const refundAnOrder = `
import postrider, psycopg
from refunds import Refund, refund, refunds
from shop import bill, url

with psycopg.connect(url) as conn, conn.transaction():
    refunds.enqueue(conn, 4711, Refund(4711))
postrider.work(bill, refund, database_url=url, once=True)
`

// A newcomer follows the guide from an empty project to an invoice, further handlers, a test and a refund.
func TestTheQuickStart(t *testing.T) {
	t.Parallel()
	p := newProject(t, pgtest.Database(t))
	p.bill(t, section(t, "Quick start"), func() string { return p.invoices(t, "invoices") })
	p.follow(t, section(t, "Handlers"))
	p.checkWorker(t)
	p.follow(t, section(t, "Run commands"))
	p.follow(t, section(t, "Test a handler"))

	p.follow(t, section(t, "Event types"))
	run(t, p.dir, p.env, pyclient.Python(t), "-c", refundAnOrder)
	if got := p.invoices(t, "invoices"); got != "" {
		t.Errorf("after the refund, the invoices are %q", got)
	}
}

// The guide's worker runs each handler, answers over HTTP, and stops gracefully.
func (p project) checkWorker(t *testing.T) {
	address := fmt.Sprint("127.0.0.1:", must(reserve.Ports(1))[0])
	worker := p.start(t, p.follow(t, strings.ReplaceAll(section(t, "Workers"), "127.0.0.1:9090", address))[0])
	worker.Said("mailed 4711 in attempt 1")
	const query = `SELECT string_agg(consumer, ' ' ORDER BY consumer), (TABLE revenue), (SELECT reason FROM unpaid) FROM postrider.inbox`
	programs.Eventually(t, "each handler has run", nil, func() error {
		got := p.sh(t, `psql "$DATABASE_URL" -XAtc "`+query+`"`)
		return programs.Unless(got == "billing charge export mail stats|990|PermanentError: the credit is too low\n",
			"the inbox, the revenue and the unpaid order are %q", got)
	})
	client := http.Client{Timeout: programs.Patience}
	for _, path := range []string{"/readyz", "/metrics"} {
		programs.Eventually(t, path+" answers", nil, func() error {
			response, err := client.Get("http://" + address + path)
			if err != nil {
				return err
			}
			response.Body.Close()
			return programs.Unless(response.StatusCode == http.StatusOK, "the status is %d", response.StatusCode)
		})
	}
	if code := worker.Terminate(); code != 0 {
		t.Errorf("exit code %d after SIGTERM", code)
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
