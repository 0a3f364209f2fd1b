package cli_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/destinations"
	"github.com/postrider/postrider/test/internal/kafkaserver"
)

// secret is a password with what URLs, JSON and shells write otherwise.
const secret = `Kx7"Qm&2Zt9/vB+4Lp%w8@Rj:3`

// forms are all that would give a password away.
func forms(password string) (all []string) {
	for _, part := range []string{password, password[:len(password)/2], password[len(password)/2:]} {
		inJSON, _ := json.Marshal(part) // a string always encodes
		everyByte := ""
		for i := range len(part) {
			everyByte += fmt.Sprintf("%%%02X", part[i])
		}
		all = append(all, part, strings.Trim(string(inJSON), `"`), url.QueryEscape(part), url.PathEscape(part), url.UserPassword("", part).String()[1:], everyByte)
		for skip := range 3 { // base64 of a longer text has it at one of three offsets
			inside := base64.StdEncoding.EncodeToString([]byte(part[skip : len(part)-(len(part)-skip)%3]))
			all = append(all, inside, strings.NewReplacer("+", "-", "/", "_").Replace(inside))
		}
	}
	return all
}

// shown returns the form in which a text has the password; empty: it has none.
func shown(text, password string) string {
	for _, form := range forms(password) {
		if strings.Contains(text, form) {
			return form
		}
	}
	return ""
}

func TestSecretsAreRecognised(t *testing.T) {
	address := "postgres://" + url.UserPassword("shop", secret).String() + "@db/shop"
	inJSON, err := json.Marshal(map[string]string{"password": secret})
	if err != nil {
		t.Fatal(err)
	}
	texts := []string{secret, address, url.QueryEscape(secret), string(inJSON), "half of it: " + secret[:len(secret)/2], "the rest: " + secret[len(secret)/2:]}
	for _, before := range []string{"", "a", "ab", "abc"} {
		texts = append(texts, base64.StdEncoding.EncodeToString([]byte(before+secret+"x")), base64.RawURLEncoding.EncodeToString([]byte(before+secret)))
	}
	for _, text := range texts {
		if shown(text, secret) == "" {
			t.Errorf("not found in %s", text)
		}
	}
	if form := shown("postgres://shop:xxxxx@db/shop", secret); form != "" {
		t.Errorf("found %q where there is none", form)
	}
}

// A relay that cannot log in, or whose servers go away, tells everybody but the
// passwords.
func TestNoOutputHasASecret(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t)
	s := newShop(t, server.URL("postgres"))
	execute(t, s.db, `CREATE ROLE shop SUPERUSER LOGIN PASSWORD '`+secret+`'`)
	db, err := url.Parse(s.db)
	if err != nil {
		t.Fatal(err)
	}
	db.User = url.UserPassword("shop", secret)
	secrets := []string{secret}

	kafka, err := kafkaserver.Start(kafkaserver.Config{
		Options: []kfake.Opt{kfake.EnableSASL(), kfake.Superuser("PLAIN", "shop", secret), kfake.Superuser("PLAIN", "admin", "admin"), kfake.SeedTopics(1, "orders")},
		Login:   plain.Auth{User: "admin", Pass: "admin"}.AsMechanism(),
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(kafka.Close)
	to := map[string]string{"kafka": "kafka://" + url.UserPassword("shop", secret).String() + "@" + kafka.Seeds()[0] + "/orders?sasl=plain&tls=false"}
	stop := []func(){kafka.Stop}
	var starting sync.WaitGroup
	var mu sync.Mutex
	for _, name := range []string{"nats", "redis", "rabbitmq"} {
		starting.Go(func() {
			d, err := destinations.Start[name](t.Context())
			if err != nil {
				t.Error(err)
				return
			}
			end := sync.OnceFunc(func() {
				if err := d.Close(); err != nil {
					t.Error(err)
				}
			})
			t.Cleanup(end)
			mu.Lock()
			defer mu.Unlock()
			to[name], stop = d.To, append(stop, end)
		})
	}
	starting.Wait()
	if t.Failed() {
		t.FailNow()
	}
	routes := ""
	for name, good := range to {
		u, err := url.Parse(good)
		if err != nil {
			t.Fatal(err)
		}
		password, _ := u.User.Password()
		secrets = append(secrets, password)
		wrong := password + "-" + secret // refused, and must not be shown either
		u.User = url.UserPassword(u.User.Username(), wrong)
		routes += fmt.Sprintf("  - {name: %s, topics: [orders], to: %q}\n  - {name: %[1]s-wrong, topics: [orders], to: %[3]q}\n", name, good, u)
	}
	settings := write(t, t.TempDir(), "relay.yaml", fmt.Sprintf("database: %q\nhttp: 127.0.0.1:0\nlog_level: debug\nlease: 3s\nroutes:\n%s", db, routes))

	looks := func(p *process, monitor string) (all map[string]string) {
		all = map[string]string{"log": p.stderr.String(), "stdout": p.stdout.String()}
		for _, path := range []string{"/readyz", "/healthz", "/metrics"} {
			_, all[path] = get(t, monitor+path)
		}
		for _, args := range [][]string{{"status"}, {"status", "--json"}, {"list"}, {"list", "--json"}, {"doctor"}} {
			c := s.world().run(t, append(args, "--config", settings)...)
			all[strings.Join(args, " ")] = c.stdout.String() + c.stderr.String()
		}
		return all
	}
	check := func(when string, all map[string]string) {
		for where, text := range all {
			for _, password := range secrets {
				if form := shown(text, password); form != "" {
					t.Errorf("%s: %s shows %q", when, where, form)
				}
			}
		}
	}

	p := s.world().start(t, "relay", "--config", settings)
	monitor := p.monitor()
	s.enqueue(5)
	for name := range to {
		await(t, monitor+"/metrics", 200, `postrider_breaker_open{route="`+name+`-wrong"} 1`)
	}
	check("wrong passwords of brokers", looks(p, monitor))

	for _, end := range stop {
		end()
	}
	s.enqueue(5)
	for name := range to {
		await(t, monitor+"/metrics", 200, `postrider_breaker_open{route="`+name+`"} 1`)
	}
	check("no brokers", looks(p, monitor))

	execute(t, s.db, `ALTER ROLE shop PASSWORD 'another one'; SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'shop'`)
	p.awaitLog("lease lost")
	check("wrong password of the database", looks(p, monitor))
	if err := server.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	await(t, monitor+"/readyz", 503, "connection refused")
	check("no database", looks(p, monitor))
	p.signal(syscall.SIGTERM)
	p.wait()
	check("the end", map[string]string{"log": p.stderr.String()})
}
