package large

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/largepayload"
	"github.com/postrider/postrider/test/internal/awsrig"
	"github.com/postrider/postrider/test/internal/programs"
)

// The keys stay while objects are left, so that the same command can finish the erasure.
func TestEraseDeletesTheObjectsOfAKey(t *testing.T) {
	t.Parallel()
	r, dir := newRig(t), t.TempDir()
	env := programs.Environment(t, append(awsrig.Environment(r.Direct), "POSTRIDER_DATABASE=sqlite:"+filepath.Join(dir, "shop.db"))...)
	run := func(code int, want string, args ...string) {
		t.Helper()
		if got, out, errs := programs.Run(t, env, programs.Postrider, args...); got != code || !strings.Contains(out+errs, want) {
			t.Fatalf("%v: exit %d, want %d and %q in: %s%s", args, got, code, want, out, errs)
		}
	}
	settings := func(url string) string {
		path := filepath.Join(dir, "postrider.yaml")
		must(t, os.WriteFile(path, fmt.Appendf(nil, "routes: [{name: orders, topics: [orders], to: sqs://orders, large_payloads: {to: '%s'}}]", url), 0o600))
		return path
	}
	run(0, "applied", "migrate", "up")
	msgs := largeOrders(t, 2)
	for i, key := range []string{"anna", "bert"} {
		run(0, "", "send", "--topic", "orders", "--payload", "{}", "--key", key, "--id", msgs[i].ID.String())
	}
	pointers(t, r.store(largepayload.Config{}), msgs...)
	pointers(t, r.store(largepayload.Config{Keep: -1}), msgs...)
	r.put("payloads/yours/"+msgs[0].ID.String()+"-0123456789abcdef", "not ours")
	want := slices.DeleteFunc(r.keys(), func(key string) bool {
		return strings.Contains(key, msgs[0].ID.String()) && !strings.Contains(key, "yours")
	})

	erase := []string{"erase", "--key", "anna", "--keys-too", "--yes", "--config"}
	run(1, "run the same command again", append(erase, settings("s3://no-such-bucket"))...)
	run(0, "deleted 2 objects in S3", append(erase, settings(r.url()))...)
	if got := r.keys(); len(got) != 3 || !slices.Equal(got, want) {
		t.Errorf("the bucket has %q, want %q", got, want)
	}
	run(0, "no messages match", "erase", "--key", "anna", "--dry-run")
}
