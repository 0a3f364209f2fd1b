package sweep

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

func TestCleanAddsUpThePagesOfAllTables(t *testing.T) {
	broken := errors.New("broken")
	for name, c := range map[string]struct {
		keep        storage.Retention
		more, fails string // a table
		want        storage.Cleaned
		err         string
	}{
		"all tables":               {want: storage.Cleaned{Log: 11, Parked: 100}},
		"a shard has more":         {more: "shard 0", want: storage.Cleaned{Log: 11, Parked: 100, More: true}},
		"parked has more":          {more: "parked", want: storage.Cleaned{Log: 11, Parked: 100, More: true}},
		"sent ones stay for ever":  {keep: storage.Retention{Sent: -1}, want: storage.Cleaned{Parked: 100}},
		"a shard fails":            {fails: "shard 1", want: storage.Cleaned{Log: 1}, err: "delete old messages of shard 1: broken"},
		"the parked messages fail": {fails: "parked", want: storage.Cleaned{Log: 11}, err: "delete old parked messages: broken"},
	} {
		page := func(table string) (int64, bool, error) {
			if table == c.fails {
				return 0, false, broken
			}
			return map[string]int64{"shard 0": 1, "shard 1": 10, "parked": 100}[table], table == c.more, nil
		}
		got, err := Clean(t.Context(), Tables{
			Shards: 2,
			CleanLog: func(_ context.Context, shard int, _ storage.Retention) (int64, bool, error) {
				return page(fmt.Sprint("shard ", shard))
			},
			CleanParked: func(context.Context, storage.Retention) (int64, bool, error) { return page("parked") },
		}, c.keep)
		text := ""
		if err != nil {
			text = err.Error()
		}
		if got != c.want || text != c.err || errors.Is(err, broken) != (c.fails != "") {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
}

func TestLinesLeaveOutWhatIsKeptForEver(t *testing.T) {
	got, err := Lines(storage.Retention{Sent: -1}, func(state outbox.State) ([]Line, error) {
		return []Line{{"a", 0, state}, {"b", 1, state}}, nil
	})
	want := []Line{{"a", 0, outbox.StateFailed}, {"b", 1, outbox.StateFailed}}
	if !slices.Equal(got, want) || err != nil {
		t.Errorf("got %v and %v, want %v", got, err, want)
	}
}

func TestYoungParkedMessagesCostFewPagesOfTheMessageTables(t *testing.T) {
	logPages, parkedLeft := 0, 1000
	tables := Tables{
		Shards:   1,
		CleanLog: func(context.Context, int, storage.Retention) (int64, bool, error) { logPages++; return 0, false, nil },
		CleanParked: func(context.Context, storage.Retention) (int64, bool, error) {
			parkedLeft--
			return 0, parkedLeft > 0, nil
		},
	}
	for more := true; more; {
		cleaned, err := Clean(t.Context(), tables, storage.Retention{})
		if err != nil {
			t.Fatal(err)
		}
		more = cleaned.More
	}
	if parkedLeft != 0 || logPages != 10 {
		t.Errorf("%d pages of parked messages are left after %d of the message table", parkedLeft, logPages)
	}
}
