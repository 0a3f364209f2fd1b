package goclient

import (
	"bytes"
	"cmp"
	"encoding/json"
	"os"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/jackc/pgx/v5/pgxpool"

	postrider "github.com/postrider/postrider/clients/go"
)

// vector is an input or a result in clients/vectors.json.
type vector struct {
	postrider.Message
	Key, Payload json.RawMessage
}

// message converts the key and the payload as a Go application would.
func (v vector) message(t *testing.T) postrider.Message {
	m := v.Message
	var key struct{ UUID, Integer string }
	if json.Unmarshal(v.Key, &key) == nil {
		m.Key = key.UUID + key.Integer
	} else if json.Unmarshal(v.Key, &m.Key) != nil {
		m.Key = string(v.Key)
	}
	var payload struct {
		JSON   json.RawMessage
		Text   *string
		Base64 []byte
	}
	if json.Unmarshal(v.Payload, &payload) != nil {
		must(t, json.Unmarshal(v.Payload, &payload.Text))
	}
	switch {
	case payload.JSON != nil:
		var compact bytes.Buffer
		must(t, json.Compact(&compact, payload.JSON))
		m.Payload = compact.Bytes()
	case payload.Text != nil:
		m.Payload, m.ContentType = []byte(*payload.Text), cmp.Or(m.ContentType, "text/plain; charset=utf-8")
	default:
		m.Payload, m.ContentType = payload.Base64, cmp.Or(m.ContentType, "application/octet-stream")
	}
	return m
}

func testVectors(t *testing.T, pool *pgxpool.Pool, run inTx) {
	var vectors struct {
		Enqueue []struct {
			Name, Refuse   string
			Input, Message vector
		}
	}
	data, err := os.ReadFile("../../../clients/vectors.json")
	must(t, err)
	if err := json.Unmarshal(data, &vectors); err != nil || len(vectors.Enqueue) == 0 {
		t.Fatal("no vectors: ", err)
	}
	for _, v := range vectors.Enqueue {
		input := v.Input.message(t)
		err := run(func(tx postrider.Tx) error { return tx.Enqueue(t.Context(), input) })
		if v.Refuse != "" {
			wantError(t, err, "nothing enqueued")
			continue
		}
		stored, want := takeStored(t, pool), v.Message.message(t)
		if err != nil || len(stored) != 1 {
			t.Fatalf("%s: %d messages, %v", v.Name, len(stored), err)
		}
		want.ID = cmp.Or(want.ID, stored[0].ID)
		if diff := gocmp.Diff(want, stored[0], cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%s: %s", v.Name, diff)
		}
	}
}
