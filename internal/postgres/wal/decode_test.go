package wal

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"

	"github.com/jackc/pglogrepl"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/pgreplication"
)

// insert is an Insert message with these values; nil is null.
func insert(values ...[]byte) []byte {
	data := []byte{'I', 0, 0, 0, 7, 'N'}
	data = binary.BigEndian.AppendUint16(data, uint16(len(values)))
	for _, v := range values {
		if v == nil {
			data = append(data, 'n')
			continue
		}
		data = append(data, 'b')
		data = binary.BigEndian.AppendUint32(data, uint32(len(v)))
		data = append(data, v...)
	}
	return data
}

func TestTuple(t *testing.T) {
	want := [][]byte{[]byte("one"), nil, {}, []byte("four")}
	got, err := insertValues(insert(want...), nil)
	if err != nil || len(got) != len(want) {
		t.Fatalf("%q, %v", got, err)
	}
	for i := range want {
		if !bytes.Equal(got[i], want[i]) || (got[i] == nil) != (want[i] == nil) {
			t.Errorf("value %d is %q, not %q", i, got[i], want[i])
		}
	}
}

// Whatever bytes come, they are values within them or an error.
func FuzzTuple(f *testing.F) {
	whole := insert([]byte("one"), nil, []byte{}, []byte("four"))
	for n := range whole {
		f.Add(whole[:n])
	}
	f.Add(whole)
	f.Add([]byte{'I', 0, 0, 0, 7, 'N', 0, 1, 'b', 0xff, 0xff, 0xff, 0xff, 1})
	f.Fuzz(func(t *testing.T, data []byte) {
		values, err := insertValues(data, nil)
		if err != nil {
			return
		}
		total := 0
		for _, v := range values {
			total += len(v)
		}
		if total > len(data) {
			t.Errorf("%d bytes of values in %d", total, len(data))
		}
	})
}

// Columns are found wherever they are; one that lacks is told by its name.
func TestRelation(t *testing.T) {
	m := &pglogrepl.RelationMessage{Namespace: "postrider", RelationName: "log_3"}
	for _, name := range append([]string{"added"}, postgres.LogColumns[:]...) {
		m.Columns = append(m.Columns, &pglogrepl.RelationMessageColumn{Name: name})
	}
	got, err := readRelation(m, shardsByTable(4), "postrider")
	if err != nil || got.shard != 3 || got.columnCount != len(postgres.LogColumns)+1 || got.columnIndex[postgres.LogXid] != postgres.LogXid+1 {
		t.Fatalf("%+v, %v", got, err)
	}
	for _, other := range []pglogrepl.RelationMessage{{Namespace: "public", RelationName: "log_3"}, {Namespace: "postrider", RelationName: "log_4"}} {
		if got, err := readRelation(&other, shardsByTable(4), "postrider"); err != nil || got.shard >= 0 {
			t.Errorf("%s.%s: %+v, %v", other.Namespace, other.RelationName, got, err)
		}
	}
	m.Columns = m.Columns[:len(m.Columns)-1]
	if _, err := readRelation(m, shardsByTable(4), "postrider"); err == nil || !strings.Contains(err.Error(), "column xid") {
		t.Errorf("without xid: %v", err)
	}
}

func TestDefaultSlot(t *testing.T) {
	seen := map[string]bool{}
	for _, c := range []struct {
		database string
		schema   postgres.Schema
	}{
		{"shop", ""}, {"shop", "billing"}, {"Shop", ""}, {"shop-1", ""}, {"shop1", ""}, {"ü", ""},
		{strings.Repeat("x", 60), ""}, {strings.Repeat("x", 61), ""}, {strings.Repeat("x", 60), "y"},
	} {
		name := DefaultSlot(c.database, c.schema)
		if valid := pgreplication.IsSlotName(name); !valid || seen[name] {
			t.Errorf("of %q and %q: %q (valid: %v), seen before: %v", c.database, c.schema, name, valid, seen[name])
		}
		seen[name] = true
	}
	if got := DefaultSlot("shop", ""); got != "postrider_shop" {
		t.Errorf("%q", got)
	}
}
