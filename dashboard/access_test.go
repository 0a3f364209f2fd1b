package dashboard

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

var (
	open   = Access{NoLogin: true}
	tokens = Access{Token: "token-of-operators", ViewerToken: "token-of-the-viewers"}
	proxy  = Access{UserHeader: "X-User", Proxies: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/28")}, Operators: []string{"anna"}}
	hosted = Access{Identify: func(r *http.Request) (User, bool) { return User{"anna", true}, r.Header.Get("Session") != "" }}
)

// rights returns the methods that a user may use. It tries every page and every operation.
func rights(t *testing.T, d *Dashboard, headers ...string) string {
	t.Helper()
	paths := map[string][]string{"POST": {"/actions", "/action", "/pause", "/resume"}}
	for path := range pages {
		paths["GET"] = append(paths["GET"], "/"+path)
	}
	for _, e := range d.endpoints() {
		paths[e.method] = append(paths[e.method], apiPrefix+e.path)
	}
	var may []string
	for _, method := range []string{"GET", "POST"} {
		allowed := slices.DeleteFunc(slices.Clone(paths[method]), func(path string) bool {
			code := ask(d, method+" "+path, headers...).Code
			return code == http.StatusUnauthorized || code == http.StatusForbidden
		})
		if len(allowed) == len(paths[method]) {
			may = append(may, method)
		} else if len(allowed) > 0 {
			t.Errorf("%q may %s only %q", headers, method, allowed)
		}
	}
	if may == nil && strings.HasPrefix(ask(d, "GET /audit", append(headers, "Accept", "text/event-stream")...).Body.String(), "data:") {
		t.Errorf("%q may read a stream", headers)
	}
	return strings.Join(may, " ")
}

func TestAccess(t *testing.T) {
	for _, c := range []struct {
		access        Access
		headers, want string
	}{
		{open, "Peer|192.0.2.1", "GET POST"},
		{open, "Origin|http://other.example", "GET"},
		{open, "Sec-Fetch-Site|same-site", "GET"},
		{tokens, "Peer|127.0.0.1", ""},
		{Access{Token: tokens.Token}, "Authorization|Bearer ", ""},
		{tokens, "Peer|192.0.2.1|Authorization|Bearer token-of-operator", ""},
		{tokens, "Peer|192.0.2.1|Authorization|Bearer token-of-operators", "GET POST"},
		{tokens, "Peer|192.0.2.1|Authorization|bearer token-of-the-viewers", "GET"},
		{proxy, "Peer|[::ffff:192.0.2.1]|X-User|anna", "GET POST"},
		{proxy, "Peer|192.0.2.1|X-User|ben", "GET"},
		{proxy, "Peer|192.0.2.1", ""},
		{proxy, "Peer|192.0.2.1|X-User|anna|X-User|ben", ""},
		{proxy, "Peer|192.0.2.99|X-User|anna|X-Forwarded-For|192.0.2.1", ""},
		{proxy, "X-User|anna", ""},
		{hosted, "Peer|192.0.2.1|Session|1", "GET POST"},
		{hosted, "Peer|127.0.0.1", ""},
	} {
		for readOnly, want := range map[bool]string{false: c.want, true: strings.TrimSuffix(c.want, " POST")} {
			if got := rights(t, start(t, Config{Access: c.access, ReadOnly: readOnly}), strings.Split(c.headers, "|")...); got != want {
				t.Errorf("%s, read-only %v: may %q, want %q", c.headers, readOnly, got, want)
			}
		}
	}
}

func TestLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := start(t, Config{Access: tokens})
		login := func(form, next string) string {
			t.Helper()
			h := ask(d, "POST /login "+form).Header()
			cookie, attributes, _ := strings.Cut(h.Get("Set-Cookie"), ";")
			if h.Get("Location") != next || strings.Contains(cookie, "token-of") || cookie != "" && !strings.Contains(attributes, "HttpOnly") ||
				!strings.HasPrefix(h.Get("Content-Security-Policy"), "default-src 'none'") {
				t.Errorf("%s: %v", form, h)
			}
			return cookie
		}
		check := func(d *Dashboard, cookie, want string) {
			t.Helper()
			if got := rights(t, d, "Cookie", cookie); got != want {
				t.Errorf("%q may %q, want %q", cookie, got, want)
			}
		}
		check(d, login("name=anna&token=wrong", ""), "")
		check(d, login("token=token-of-operators", ""), "")
		check(d, login("name=ben&token=token-of-the-viewers&next=//other.example", "./"), "GET")
		anna := login("name=anna&token=+token-of-operators%0D%0A&next=keys%3Fkey=1", "./keys?key=1")
		check(d, anna, "GET POST")
		check(d, anna+"61", "")
		check(start(t, Config{Access: Access{Token: "a-token-that-is-new"}}), anna, "")
		time.Sleep(loginLasts - time.Minute)
		ask(d, "GET /", "Cookie", anna, "Accept", "text/event-stream") // it ends with the login
		check(d, anna, "")
	})
}

// logIn returns the cookie of a login, as a browser would send it.
func logIn(d *Dashboard, token string, headers ...string) string {
	cookie, _, _ := strings.Cut(ask(d, "POST /login name=anna&token="+token, headers...).Header().Get("Set-Cookie"), ";")
	return cookie
}

func TestALoginEndsInAllTabs(t *testing.T) {
	// The browser forgets the cookie in both cases, so no later logout could end it.
	for _, line := range []string{"POST /logout", "POST /login name=anna&token=" + tokens.Token} {
		synctest.Test(t, func(t *testing.T) {
			d := start(t, Config{Access: tokens})
			cookie, otherBrowser := logIn(d, tokens.Token), logIn(d, tokens.Token)
			ctx, closeTab := context.WithTimeout(t.Context(), time.Minute)
			defer closeTab()
			var secondTab sync.WaitGroup
			secondTab.Go(func() {
				d.ServeHTTP(httptest.NewRecorder(), request("GET /", "Cookie", cookie, "Accept", "text/event-stream").WithContext(ctx))
			})
			time.Sleep(5 * time.Second)

			ask(d, line, "Cookie", cookie)
			ended := time.Now()
			secondTab.Wait()
			if lasted := time.Since(ended); lasted > streamEvery {
				t.Errorf("%s: the live page went on for %v", line, lasted)
			}
			ask(d, "POST /logout", "Cookie", logIn(d, tokens.Token))
			if got := rights(t, d, "Cookie", cookie); got != "" {
				t.Errorf("%s: the old cookie may %s", line, got)
			}
			if got := rights(t, d, "Cookie", otherBrowser); got != "GET POST" {
				t.Errorf("%s: another login of the same user may %q", line, got)
			}
		})
	}
}

// A balancer may send each replica its own address as the host.
func TestALoginWorksOnEachReplica(t *testing.T) {
	one, other := start(t, Config{Access: tokens}), start(t, Config{Access: tokens})
	login := ask(one, "POST /login name=anna&token="+tokens.Token, "Host", "10.0.0.1:8090")
	cookie, _, _ := strings.Cut(login.Header().Get("Set-Cookie"), ";")
	if got := rights(t, other, "Host", "10.0.0.2:8090", "Cookie", cookie); got != "GET POST" {
		t.Errorf("may %q", got)
	}
}

func TestAProxyThatChangesTheHostIsExplained(t *testing.T) {
	d, login := start(t, Config{Access: tokens}), "POST /login name=anna&token="+tokens.Token
	if w := ask(d, login, "Origin", "http://ops.example"); w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), "proxy_set_header Host") {
		t.Errorf("status %d: %s", w.Code, w.Body)
	}
	if w := ask(d, login, "Origin", "http://ops.example", "Host", "ops.example"); w.Code != http.StatusSeeOther {
		t.Errorf("with the advice, status %d: %s", w.Code, w.Body)
	}
}

func TestNewNeedsAChoiceOfLogin(t *testing.T) {
	for _, access := range []Access{{}, {LocalName: "anna"}, {NoLogin: true, Token: tokens.Token}} {
		if _, err := New(Config{Store: untouchable{}, Access: access}); err == nil || !strings.Contains(err.Error(), "NoLogin") {
			t.Errorf("%+v: %v", access, err)
		}
	}
}

func TestNewReportsAllProblems(t *testing.T) {
	_, err := New(Config{MaxAge: -1, Access: Access{Token: "short", ViewerToken: "short", UserHeader: "X-User"}})
	if err == nil || strings.Count(err.Error(), "\n") != 4 || strings.Contains(err.Error(), "short") {
		t.Error(err)
	}
}
