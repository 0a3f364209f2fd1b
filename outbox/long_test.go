package outbox_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
)

// An error about invalid headers can be read, however long or many they are.
func TestAnErrorAboutHeadersStaysShort(t *testing.T) {
	many := make(map[string]string)
	for i := range 20_000 {
		many[fmt.Sprint("\xff", i)] = "x"
	}
	for name, headers := range map[string]map[string]string{
		"long": {"bad" + strings.Repeat("\xff", 2<<20): "x"},
		"many": many,
	} {
		m := outbox.Message{Topic: "orders", Headers: headers}
		err := m.Validate()
		if err == nil || len(err.Error()) > 2<<10 || !strings.Contains(err.Error(), "is not valid UTF-8") || !strings.Contains(err.Error(), `header "`) {
			t.Errorf("%s: %.3000v", name, err)
		}
		store := memstore.New(memstore.Options{})
		all := make([]outbox.Message, 1000)
		for i := range all {
			all[i] = m
		}
		err = outbox.NewWriter(store).Enqueue(t.Context(), store.Begin(), all...)
		if err == nil || len(err.Error()) > 16<<10 || !strings.Contains(err.Error(), "message 0: header") || !strings.Contains(err.Error(), "990 more") {
			t.Errorf("a thousand with %s headers: %.3000v", name, err)
		}
	}
}
