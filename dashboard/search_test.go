package dashboard

import (
	"errors"
	"html"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
)

// unsent returns a store whose route r has not sent the messages. Its relay reports the backlogs.
func unsent(t *testing.T, backlogs []storage.Backlog, msgs ...outbox.Message) *memstore.Store {
	ctx, store := t.Context(), memstore.New(memstore.Options{Shards: 1})
	_, acquireErr := store.Acquire(ctx, storage.Claim{Route: "r", Owner: "o", TTL: time.Hour, Topics: []string{"**"}})
	_, joinErr := store.Look(ctx, storage.Member{Owner: "o", Routes: []string{"r"}}, time.Hour)
	reportErr := store.Report(ctx, "o", storage.Report{Backlogs: backlogs})
	tx := store.Begin()
	if err := errors.Join(acquireErr, joinErr, reportErr, outbox.NewWriter(store).Enqueue(ctx, tx, msgs...), tx.Commit()); err != nil {
		t.Fatal(err)
	}
	return store
}

// listed returns the references in a list of messages.
func listed(d *Dashboard, address string) string {
	var all []string
	for _, row := range regexp.MustCompile(`<tr data-key="(.*?)"`).FindAllStringSubmatch(ask(d, "GET /"+address).Body.String(), -1) {
		all = append(all, row[1])
	}
	return strings.Join(all, " ")
}

func TestSearchUsesTheMostExactFieldThatMatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		id, customer := uuid.New(), uuid.NewString()
		store := memstore.NewAdmin(unsent(t, nil,
			outbox.Message{Topic: "t", Key: "cart-7", ID: id},
			outbox.Message{Topic: "t", Key: "cart-70"},
			outbox.Message{Topic: "t", Key: customer, Payload: []byte("for Ada, from cart-7")},
			outbox.Message{Topic: "t", Key: "12/2026"},
		))
		d := start(t, Config{Store: store})
		for _, c := range []struct{ query, rows, says string }{
			{"q=" + id.String(), "0/1", "whose id or reference is"},
			{"q=+0/2+", "0/2", "whose id or reference is"},
			{"q=" + customer, "0/3", "whose key is"},
			{"q=12/2026", "0/4", "whose key is"},
			{"q=cart-7", "0/1", `action="actions?key=cart-7"`},
			{"q=cart-", "0/2 0/1", "whose key begins with"},
			{"q=cart-&limit=1", "0/2", "in=key_prefix&amp;limit=1&amp;q=cart-"},
			{"q=ada&state=pending", "0/3", `action="actions?payload=ada&amp;state=pending"`},
			{"q=cart-7&in=payload", "0/3", "whose payload contains"},
			{"q=ada&state=failed", "", "Search all states"},
			{"q=nobody", "", "in exact keys, key prefixes, payloads, errors."},
			{"q=ada&in=route", "", "cannot search"},
		} {
			if rows := listed(d, "messages?"+c.query); rows != c.rows {
				t.Errorf("%s lists %q, want %q", c.query, rows, c.rows)
			}
			shows(t, d, "GET /messages?"+c.query, c.says)
		}
		hiding := start(t, Config{Store: store, HidePayloads: []string{"*"}})
		shows(t, hiding, "GET /messages?q=ada", "in exact keys, key prefixes, errors.", "No messages match")
	})
}

func TestBacklogsLinkToTheirUnsentMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const tenant = "a&b"
		backlog := storage.Backlog{
			Route: "r", TenantHeader: "shop",
			Keys: []storage.BacklogEntry{{Name: "hot", Messages: 1}}, Tenants: []storage.BacklogEntry{{Name: tenant, Messages: 1}},
		}
		d := start(t, Config{Store: memstore.NewAdmin(unsent(t, []storage.Backlog{backlog},
			outbox.Message{Topic: "t", Key: "hot", Headers: map[string]string{"shop": tenant}},
			outbox.Message{Topic: "t", Key: "hot", Headers: map[string]string{"shop": tenant}},
			outbox.Message{Topic: "t", Key: "hotter", Headers: map[string]string{"shop": tenant + "c"}},
		))})
		action := ask(d, "POST /actions?state=pending&message="+url.QueryEscape("0/1")+" action=discard").Header().Get("Location")[1:]
		synctest.Wait()
		ask(d, "POST "+action+" step=start")
		time.Sleep(10 * time.Second)
		links := regexp.MustCompile(`(?:Key|Tenant) <a href="(.*?)"`).FindAllStringSubmatch(ask(d, "GET /").Body.String(), -1)
		if len(links) != 2 {
			t.Fatalf("links: %q", links)
		}
		for _, link := range links {
			if rows := listed(d, html.UnescapeString(link[1])); rows != "0/2" {
				t.Errorf("%s lists %q", link[1], rows)
			}
		}
	})
}
