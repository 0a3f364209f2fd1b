package waves_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/postrider/postrider/internal/transport/waves"
	"github.com/postrider/postrider/outbox"
)

type item struct {
	index int
	key   string
}

func (i item) Line() waves.Line { return waves.Line{Place: "here", Key: i.key} }
func (i item) Index() int       { return i.index }

func TestInOrder(t *testing.T) {
	var items []item
	for i, key := range strings.Split("a b a  b a  c", " ") { // a space more: no key
		items = append(items, item{i, key})
	}
	results := make([]outbox.Result, len(items))
	var sent []string
	waves.InOrder(results, items, func(place string) string { return "at " + place }, func(wave []item) {
		var keys []string
		for _, it := range wave {
			keys = append(keys, fmt.Sprint(it.index, it.key))
			switch it.index {
			case 1: // the first of b
				results[it.index].Err = outbox.Permanent(errors.New("refused"))
			case 2: // the second of a
				results[it.index].Err = outbox.Retryable(errors.New("not now"))
			}
		}
		sent = append(sent, strings.Join(keys, " "))
	})
	if diff := cmp.Diff([]string{"0a 1b 3 6 7c", "2a 4b"}, sent); diff != "" {
		t.Errorf("waves (-want +got):\n%s", diff)
	}
	err := results[5].Err // the third of a
	if err == nil || !outbox.IsUnsent(err) || outbox.ClassOf(err) != outbox.ClassRetryable || !strings.HasPrefix(err.Error(), "at here: not sent") {
		t.Errorf("behind one that has to be tried again: %v", err)
	}
}
