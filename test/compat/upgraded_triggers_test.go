package compat

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/test/internal/programs"
)

// A release has upgraded the triggers of suppliers and shipments, and has made those of products and invoices.
// With the released grants, all four send messages before and after the migration, and status accepts them.
// testdata/make/27ac0fd6.go describes the upgraded tables.
func TestTriggersThatAReleaseHasUpgradedOrMade(t *testing.T) {
	eachSince(t, sixth, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		as, handle := releasedRoles(t, version, db), connect(t, db)
		repairRestoredCapture(t, db, as)
		application := connect(t, as("writer"))
		column(t, handle, `GRANT INSERT ON shipments, invoices TO `+column(t, application, `SELECT current_user`)[0])
		write := func(id string) {
			t.Helper()
			for _, table := range []string{"suppliers", "products"} {
				column(t, application, `INSERT INTO `+table+` VALUES (`+id+`, 'new', 0)`)
			}
			for _, table := range []string{"shipments", "invoices"} {
				column(t, application, `INSERT INTO `+table+` VALUES (`+id+`, 'a', '', '`+id+`')`)
			}
		}
		write("51")
		succeed(t, as("owner"), "migrate", "up")
		write("52")
		expectHealthyTriggers(t, version, as("viewer"))
		column(t, application, `UPDATE suppliers SET name = 'changed' WHERE id = 1`)
		column(t, application, `UPDATE suppliers SET cost = 1 WHERE id = 2`) // the column is not captured
		column(t, application, `DELETE FROM suppliers WHERE id = 2`)

		new51, new52 := `created {"id":51,"name":"new"}`, `created {"id":52,"name":"new"}`
		for topic, want := range map[string]map[string][]string{
			"suppliers": {
				"1":  {`created {"id":1,"name":"before"}`, `updated {"id":1,"name":"changed"}`},
				"2":  {`created {"id":2,"name":"after"}`, `deleted {"id":2}`},
				"51": {new51}, "52": {new52},
			},
			"products":  {"51": {new51}, "52": {new52}},
			"shipments": {"a": {"2", "51", "52"}},
			"invoices":  {"a": {"4", "5", "51", "52"}},
		} {
			broker := serve(t, as("relay"), topic)
			programs.Eventually(t, "the messages of "+topic+" come in order", nil, func() error {
				got := map[string][]string{}
				for _, m := range broker.Messages(topic) {
					if topic != "products" || want[m.Key] != nil { // TestReleasedCaptureAndBackfill has the other rows
						got[m.Key] = append(got[m.Key], strings.TrimSpace(m.Type+" "+string(m.Payload)))
					}
				}
				return programs.Unless(cmp.Equal(want, got), "messages (-want +got):\n%s", cmp.Diff(want, got))
			})
		}
		programs.Eventually(t, "the adopted rows are marked", nil, func() error {
			got := column(t, handle, `SELECT id, status FROM (TABLE shipments UNION ALL TABLE invoices) AS r WHERE status <> 'sent'`)
			return programs.Unless(slices.Equal(got, []string{"3 failed", "6 pending"}), "these are not sent: %q", got)
		})
	}, "postgres")
}

// expectHealthyTriggers checks that status lists both captures, and that its only problem with a table is the
// row that the adoption of invoices has refused.
func expectHealthyTriggers(t *testing.T, version, db string) {
	t.Helper()
	var status struct {
		Captured []admin.CapturedTable
		Problems []struct{ Title, Text string }
	}
	if err := json.Unmarshal([]byte(succeed(t, db, "status", "--json")), &status); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, c := range status.Captured {
		got = append(got, strings.TrimSpace(c.Table+" is captured "+c.Problem))
	}
	for _, p := range status.Problems {
		if strings.Contains(p.Text, "public.") || strings.Contains(p.Text, "trigger") {
			got = append(got, p.Title)
		}
	}
	want := []string{"public.products is captured", "public.suppliers is captured", "1 row of table public.invoices cannot be sent",
		"table public.invoices has an older trigger, which can repeat message ids", "table public.shipments has an older trigger, which can repeat message ids"}
	if isSince(version, eighth) { // it has made the trigger of invoices, with random ids
		want = slices.Delete(want, 3, 4)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("status (-want +got):\n%s", diff)
	}
}
