package dashboard

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/admin/overview"
	"github.com/postrider/postrider/outbox"
)

// oneFrozen has two consumers. The inbox of the first never answers.
type oneFrozen struct{ overview.Consumers }

func (oneFrozen) Names(string) []string { return []string{"frozen", "billing"} }

func (oneFrozen) Handling(ctx context.Context, _, name string, _ *outbox.Message) overview.Handling {
	if name == "frozen" {
		<-ctx.Done()
	}
	return overview.Handling{Consumer: name, State: overview.Handled}
}

func TestAFrozenInboxHidesNoOtherConsumer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := start(t, Config{Consumers: oneFrozen{}})
		render := func() []handling {
			defer synctest.Wait()
			v := &view{d: d, loaded: map[string]any{}} // its deadline has passed
			return v.Handlings(admin.RouteStanding{Route: "orders"}, message{Message: adminview.Message{ID: uuid.New()}})
		}
		render()
		time.Sleep(pageWaits)
		if got := render(); got[0].Text != "querying the inbox of frozen…" || got[1].Text != "handled by billing" {
			t.Errorf("%+v", got)
		}
	})
}
