package postrider_test

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/outboxtest"
	"github.com/postrider/postrider/store/pgstore"
)

func TestEnqueueWritesAllFields(t *testing.T) {
	f := newEmptyFixture(t)
	_, err := pgstore.Migrate(t.Context(), f.pool, pgstore.Options{Schema: "events"})
	f.check(err)
	trace := func(_ context.Context, headers map[string]string) { headers["trace"] = "1" }
	placed := postrider.NewTopic[Order]("orders", postrider.TopicOptions{Type: "order.placed", Schema: "events", Headers: trace})
	refunded := postrider.NewEvent[Refund](placed, "order.refunded")
	soon := time.Now().Add(time.Hour).Truncate(time.Second)
	options := postrider.EnqueueOptions{ID: uuid.New(), NotBefore: soon, Expires: soon.Add(time.Hour), Headers: map[string]string{"tenant": "a"}}

	f.commit(func(ctx context.Context, tx pgx.Tx) error {
		f.check(placed.Enqueue(ctx, tx, "k", Order{ID: "1", Total: 2.5}, options))
		outboxtest.Schema("events").RequireEnqueued(t, tx, outbox.Message{
			ID: options.ID, Topic: "orders", Key: "k", Type: "order.placed", NotBefore: options.NotBefore, Expires: options.Expires,
			Payload: []byte(`{"id":"1","total":2.5}`), ContentType: "application/json", Headers: map[string]string{"tenant": "a", "trace": "1"},
		})
		return nil
	})

	db := stdlib.OpenDBFromPool(f.pool)
	defer db.Close()
	tx, err := db.Begin()
	f.check(err)
	defer tx.Rollback()
	f.check(refunded.EnqueueSQL(t.Context(), tx, "k", Refund{Order: "1"}))
	outboxtest.Schema("events").RequireEnqueued(t, tx, outbox.Message{
		Topic: "orders", Type: "order.refunded", Payload: []byte(`{"order":"1"}`), Headers: map[string]string{"trace": "1"},
	})
	f.check(tx.Commit())

	w, _ := f.start(refunded.Handle("billing", payBack))
	f.awaitOutcomes(w, 1, 0)
	f.wantEffects("billing", "-1")
}

func TestBadDataWritesNothing(t *testing.T) {
	f := newFixture(t)
	f.commit(func(ctx context.Context, tx pgx.Tx) error {
		wantError(t, Orders.Enqueue(ctx, tx, "", Order{ID: "1", Total: math.NaN()}), `topic "orders": field total is not a finite number`)
		wantError(t, Orders.Enqueue(ctx, tx, "", Order{}), `topic "orders"`, "id is empty")
		wantError(t, Refunds.Enqueue(ctx, tx, "\x00", Refund{}), `topic "orders", type "order.refunded"`, "key contains a NUL")
		wantError(t, Orders.Enqueue(ctx, tx, "", Order{ID: "1"}, postrider.EnqueueOptions{}, postrider.EnqueueOptions{}), "combine them")
		outboxtest.RequireEnqueued(t, tx)
		return Orders.Enqueue(ctx, tx, "", Order{ID: "1"})
	})
}

func TestDecodeTakesOnlyItsOwnEvent(t *testing.T) {
	if got, err := Refunds.Decode(refund("", "1")); err != nil || got.Order != "1" {
		t.Errorf("got %v, %v", got, err)
	}
	_, err := Refunds.Decode(order("", "1"))
	wantError(t, err, `cannot decode a message of topic "orders":`)
	other := order("", "1")
	other.Topic = "invoices"
	_, err = Orders.Decode(other)
	wantError(t, err, `cannot decode a message of topic "invoices"`)
}

// unwrappedOrder decodes itself from an event.
type unwrappedOrder struct{ Order }

func (o *unwrappedOrder) UnmarshalJSON(event []byte) error {
	return json.Unmarshal(event, &struct{ Data *Order }{&o.Order})
}

// checkedOrder decodes itself from an order.
type checkedOrder struct{ Order }

func (o *checkedOrder) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, &o.Order) }

// rawOrder decodes itself from an event, and takes any data.
type rawOrder struct{ Text string }

func (o *rawOrder) UnmarshalJSON(text []byte) error {
	var event struct{ Data json.RawMessage }
	err := json.Unmarshal(text, &event)
	o.Text = string(event.Data)
	return err
}

// openOrder decodes itself from an order, and keeps all its members.
type openOrder struct{ Members map[string]any }

func (o *openOrder) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, &o.Members) }

// unwrappedTotal decodes itself from an event, and has no Validate that would notice missing data.
type unwrappedTotal struct{ Total float64 }

func (u *unwrappedTotal) UnmarshalJSON(text []byte) error {
	var event struct{ Data struct{ Total float64 } }
	err := json.Unmarshal(text, &event)
	u.Total = event.Data.Total
	return err
}

// anyOrder decodes itself from an event, also from one in base64.
type anyOrder struct{ Data Order }

func (o *anyOrder) UnmarshalJSON(text []byte) error {
	var event struct {
		Data   json.RawMessage
		Base64 []byte `json:"data_base64"`
	}
	if err := json.Unmarshal(text, &event); err != nil {
		return err
	}
	if event.Base64 != nil {
		event.Data = event.Base64
	}
	return json.Unmarshal(event.Data, &o.Data)
}

// taggedOrder decodes itself too, and declares data_base64 but not data.
type taggedOrder struct {
	Order  Order
	Base64 []byte `json:"data_base64"`
}

func (o *taggedOrder) UnmarshalJSON(text []byte) error {
	var event struct {
		Data   Order
		Base64 []byte `json:"data_base64"`
	}
	err := json.Unmarshal(text, &event)
	o.Order, o.Base64 = event.Data, event.Base64
	return err
}

// fromEvent returns what a topic of T makes of a structured CloudEvent with these further members, or else the error.
func fromEvent[T any](members string) string {
	got, err := postrider.NewTopic[T]("orders").Decode(outbox.Message{
		Topic: "orders", ContentType: "Application/CloudEvents+JSON; charset=utf-8",
		Payload: []byte(`{"specversion":"1.0","id":"event","source":"/shop","type":"orders",` + members + `}`),
	})
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(got)
}

func TestATopicDecodesTheDataOfAStructuredCloudEvent(t *testing.T) {
	const plain, nested = `"data":{"id":"7","total":12}`, `"data":{"id":"7","user":"ann","data":{"id":"8"}}`
	const base64 = `"data_base64":"eyJpZCI6IjcifQ=="`
	type event struct {
		ID   string
		Data struct{ ID string }
	}
	type encoded struct {
		Data   *Order
		Base64 string `json:"data_base64"`
	}
	type note struct {
		User string
		Data struct{ ID string }
	}
	type versioned struct {
		SpecVersion string
		Data        note
	}
	for name, c := range map[string]struct{ got, want string }{
		"an order":                     {fromEvent[Order](plain), "{7 12}"},
		"a pointer":                    {fromEvent[*Order](plain), "{7 12}"},
		"a list of long integers":      {fromEvent[[]int64](`"data":[9007199254740993]`), "[9007199254740993]"},
		"base64":                       {fromEvent[Order](`"data_base64":"eyJpZCI6IjcifQ=="`), "{7 0}"},
		"UnmarshalJSON for the data":   {fromEvent[checkedOrder](plain), "{{7 12}}"},
		"data with its own field data": {fromEvent[note](nested), "SpecVersion string"},
		"the event":                    {fromEvent[event](plain), "{event {7}}"},
		"UnmarshalJSON for the event":  {fromEvent[unwrappedOrder](plain), "{{7 12}}"},
		"the event with specversion":   {fromEvent[versioned](nested), "{1.0 {ann {8}}}"},
		"invalid data":                 {fromEvent[Order](`"data":{}`), "id is empty"},
		"a wrong value in the event":   {fromEvent[unwrappedTotal](`"data":{"total":"12"}`), "does not fit float64"},
		"UnmarshalJSON for any data":   {fromEvent[rawOrder](plain), `{{"id":"7","total":12}}`},
		"data with any members":        {fromEvent[openOrder](plain), "{map[id:7 total:12]}"},
		"no data":                      {fromEvent[Order](`"dataref":"s3://shop/7"`), "without data"},
		"a type that fits both":        {fromEvent[event](nested), "SpecVersion string"},
		"a field data that is omitted": {fromEvent[note](`"data":{"user":"ann"}`), "SpecVersion string"},
		"a field data, and base64":     {fromEvent[note](base64), "add a field data_base64"},
		"a field data_base64":          {fromEvent[encoded](base64), "eyJpZCI6IjcifQ=="},
		"base64 that is null":          {fromEvent[event](plain + `,"data_base64":null`), "{event {7}}"},
		"UnmarshalJSON for base64":     {fromEvent[anyOrder](base64), "{{7 0}}"},
		"the same, without base64":     {fromEvent[anyOrder](plain), "{{7 12}}"},
		"UnmarshalJSON and the field":  {fromEvent[taggedOrder](base64), "[123 34 105 100"},
		"a map, and base64":            {fromEvent[map[string]any](base64), "needs a field data_base64"},
		"a map":                        {fromEvent[map[string]any](plain), "SpecVersion string"},
		"raw JSON":                     {fromEvent[json.RawMessage](plain), "SpecVersion string"},
	} {
		if !strings.Contains(c.got, c.want) {
			t.Errorf("%s: got %s, want %s", name, c.got, c.want)
		}
	}
}

func TestInvalidDeclarationsPanic(t *testing.T) {
	type hidden struct{ id string }
	for want, declare := range map[string]func(){
		"topic is empty":    func() { postrider.NewTopic[Order]("") },
		"pattern":           func() { postrider.NewTopic[Order]("orders.*") },
		"reserved":          func() { postrider.NewTopic[Order]("orders", postrider.TopicOptions{Schema: "pg_x"}) },
		"Validate() error":  func() { postrider.NewTopic[form]("forms") },
		"never be called":   func() { postrider.NewEvent[*form](Orders, "form.changed") },
		"no exported field": func() { _, _ = postrider.NewTopic[hidden]("orders").Encode("", hidden{id: "1"}) },
	} {
		t.Run(want, func(t *testing.T) {
			defer func() { wantError(t, fmt.Errorf("%v", recover()), want) }()
			declare()
		})
	}
}

func TestWrongTypesDoNotCompile(t *testing.T) {
	build := exec.CommandContext(t.Context(), "go", "build", "./testdata/wrongtypes")
	build.Env = append(build.Environ(), "CGO_ENABLED=0") // under the race detector too, to reuse the build cache
	out, _ := build.CombinedOutput()
	var got []string
	for _, match := range regexp.MustCompile(`cannot use (\w+)`).FindAllSubmatch(out, -1) {
		got = append(got, string(match[1]))
	}
	want := []string{"refund", "pool", "db", "handleRefund", "callRefund", "handleOrder"}
	if !slices.Equal(got, want) {
		t.Errorf("the compiler refused %q, want %q:\n%s", got, want, out)
	}
}

func TestANilTransactionOrDatabaseIsAnError(t *testing.T) {
	defer func() {
		if p := recover(); p != nil {
			t.Errorf("panic: %v", p)
		}
	}()
	const want = `topic "orders": the transaction is nil`
	ctx, valid := t.Context(), Order{ID: "1"}
	wantError(t, Orders.Enqueue(ctx, nil, "", valid), want)
	wantError(t, Orders.EnqueueSQL(ctx, nil, "", valid), want)
	wantError(t, Orders.EnqueueSQL(ctx, (*sql.Tx)(nil), "", valid), want)
	wantError(t, postrider.Migrate(ctx, (*pgxpool.Pool)(nil)), "the database is nil")
}

type form struct{ Name string }

func (*form) Validate(context.Context) error { return errors.New("never valid") }

type checkedForm struct{ form }

func (f checkedForm) Validate() error { return f.form.Validate(context.Background()) }

func TestTheAdviceForAValidateWithAnotherSignatureWorks(t *testing.T) {
	_, err := postrider.NewTopic[checkedForm]("forms").Encode("", checkedForm{})
	wantError(t, err, "never valid")
}
