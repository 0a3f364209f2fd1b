package routenames

import (
	"context"
	"fmt"

	"github.com/postrider/postrider/internal/storage/coverage"
)

// Undecided is a new route that may be an old one under a new name. It gets no cursor until its settings have continue
// or start. Relays store it in their reports, as JSON.
type Undecided struct {
	Name string `json:"name"`
	// Old is the current name of the route whose messages it would get again.
	Old       string `json:"old"`
	IsHandler bool   `json:"handler,omitempty"`
}

// Problem says why the route waits.
func (u Undecided) Problem() string {
	if u.IsHandler {
		return fmt.Sprintf("the new handler %s waits, because it would get the messages that %s has handled", u.Name, u.Old)
	}
	return fmt.Sprintf("the new route %s waits, because it would send the messages that %s has sent, to the same destination", u.Name, u.Old)
}

// Options returns a sentence for each of the two settings.
func (u Undecided) Options() (ifRenamed, ifNew string) {
	ifRenamed = fmt.Sprintf("If it is %s under a new name, set continue: %[1]s", u.Old)
	ifNew = "If it needs these messages too, set start: beginning"
	if u.IsHandler {
		return ifRenamed + fmt.Sprintf(` (Go: Continue: "%s", Node.js: route: { continue: '%[1]s' }, Python: route={"continue": "%[1]s"}).`, u.Old),
			ifNew + ` (Go: Start: "beginning", Node.js: start: 'beginning', Python: start="beginning").`
	}
	return ifRenamed + " for it in the configuration file, or use the old name again.", ifNew + " for it in the configuration file."
}

func (u Undecided) Error() string {
	ifRenamed, ifNew := u.Options()
	return u.Problem() + ". " + ifRenamed + " " + ifNew
}

// Suspect records that the route with this name may be the one that is stored as old. What suggested that does not last:
// retention deletes the old route's messages, its workers stop, and the new route's neighbours cease to be new.
func Suspect(ctx context.Context, t coverage.Tables, name, old string) error {
	return t.Write(ctx, func(w coverage.Writer) error {
		if err := w.LockNames(ctx); err != nil {
			return err
		}
		n, err := Read(ctx, w)
		if err != nil {
			return err
		}
		n.record(name).MayBe = old
		return w.SaveNames(ctx, n.encode())
	})
}

// Suspected returns what Suspect has recorded for the route with this stored name. It returns "" once the route has begun.
func (n Names) Suspected(stored string) (old string) {
	if r := n.storedAs(stored); r != nil && !n.begun[stored] {
		return r.MayBe
	}
	return ""
}
