package typed

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
)

type line struct {
	Count int8    `json:"count"`
	Price float64 `json:"price"`
}

type audit struct {
	At time.Time `json:"at"`
}

type order struct {
	audit
	ID      uuid.UUID       `json:"id"`
	Note    string          `json:"note"`
	Lines   []line          `json:"lines"`
	ByEmail map[string]line `json:"by_email"`
	Next    *order          `json:"next"`
	Raw     json.RawMessage `json:"raw,omitempty"`
	Extra   any
	Ignored func() `json:"-"`
}

func TestDecodeNamesTheFieldAndNoValue(t *testing.T) {
	for payload, want := range map[string]string{
		`{"unknown":1,"lines":null,"by_email":null}`: "<nil>",
		``:                                       "the payload is not JSON (at byte 0)",
		`{"note":secret}`:                        "the payload is not JSON (at byte 9)",
		` null `:                                 "the payload is null, want typed.order",
		`["secret"]`:                             "the payload has a JSON array that does not fit typed.order",
		`{"note":{"secret":1}}`:                  "field note has a JSON object that does not fit string",
		`{"lines": [ {}, {"count": 300} ] }`:     "field lines[1].count has a JSON number that does not fit int8",
		`{"next":{"AT":"secret"}}`:               "field next.AT has a value that its Go type does not accept",
		`{"id":"secret"}`:                        "field id has a value that its Go type does not accept",
		`{"by_email":{"secret":{"price":"12"}}}`: "field by_email.*.price has a JSON string that does not fit float64",
	} {
		if _, err := DecodePayload[order]([]byte(payload)); fmt.Sprint(err) != want {
			t.Errorf("%s: got %v, want %s", payload, err, want)
		}
	}
}

func TestADeepPayloadIsCalledTooDeep(t *testing.T) {
	var deep any
	for range 10_001 {
		deep = []any{deep}
	}
	if _, err := EncodePayload(deep); !strings.Contains(fmt.Sprint(err), "nested too deeply") {
		t.Errorf("got %v", err)
	}
}

func TestEncodeNamesTheFieldAndNoValue(t *testing.T) {
	cycle := &order{}
	cycle.Next = cycle
	for want, data := range map[string]order{
		"<nil>": {Note: `\ufffd and ` + "\ufffd", Ignored: func() {}},
		"field lines[1].price is not a finite number":                 {Lines: []line{{}, {Price: math.NaN()}}},
		"field by_email.*.price is not a finite number":               {ByEmail: map[string]line{"secret": {Price: math.Inf(1)}}},
		"field note is not valid UTF-8: use []byte for binary data":   {Note: "secret\xff"},
		"field next.next contains itself":                             {Next: cycle},
		"field at has a value that its Go type cannot write as JSON":  {audit: audit{time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC)}},
		"field raw has a value that its Go type cannot write as JSON": {Raw: []byte("\"\xff\"")},

		"field Extra has the type chan int, which JSON cannot represent":          {Extra: make(chan int)},
		"field Extra has the type map[bool]int, whose keys JSON cannot represent": {Extra: map[bool]int{true: 1}},
	} {
		if _, err := EncodePayload(data); fmt.Sprint(err) != want {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestWhatIsWrittenIsRead(t *testing.T) {
	want := order{audit: audit{time.Unix(1, 2).UTC()}, ID: uuid.New(), Lines: []line{{1, 2.5}}}
	payload, encodeErr := EncodePayload(want)
	got, err := DecodePayload[order](payload)
	if err := errors.Join(encodeErr, err); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	if _, err := EncodePayload([]line(nil)); err != nil {
		t.Errorf("an empty list: %v", err)
	}
	if _, err := EncodePayload((*order)(nil)); err == nil {
		t.Error("a nil pointer was accepted")
	}
	if _, err := EncodePayload(struct{ Err error }{errors.New("secret")}); err == nil {
		t.Error("a value that cannot be read was accepted")
	}
}

var errNoName = errors.New("no name")

type named struct {
	Name string `json:"-"`
	Age  int
}

func (n *named) Validate() error {
	if n.Name == "" {
		return errNoName
	}
	return nil
}

func TestValidateSeesWhatIsOnTheWire(t *testing.T) {
	if _, err := EncodePayload(named{Name: "lost"}); !errors.Is(err, errNoName) {
		t.Errorf("a value: %v", err)
	}
	if _, err := EncodePayload(&named{Name: "lost"}); !errors.Is(err, errNoName) {
		t.Errorf("a pointer: %v", err)
	}
}

func TestIntegerThatAnInterfaceWouldChangeIsRefused(t *testing.T) {
	const advice = " has an integer that would be rounded in an `any`: declare it as int64 or json.Number to keep it, or as float64 to round it"
	for payload, want := range map[string]string{
		`{"Extra":9007199254740993}`:                                                                       "field Extra" + advice,
		`{"next":{"Extra":[1, -1234567890123456789]}}`:                                                     "field next.Extra[1]" + advice,
		`{"Extra":{"secret":{"id":99999999999999999999999999}}}`:                                           "field Extra.*.*" + advice,
		`{"Extra":[9007199254740992,1152921504606847000,1e300,0.33333333333333333333,"9007199254740993"]}`: "<nil>",
		`{"note":"\\\"9007199254740993\\","Extra":[true,9007199254740992,9007199254740993.0]}`:             "<nil>",
		`{"note":"\\","Extra":[false,9007199254740993]}`:                                                   "field Extra[1]" + advice,
		`{"lines":[{"price":9007199254740993}],"raw":9007199254740993,"unknown":9007199254740993}`:         "<nil>",
	} {
		if _, err := DecodePayload[order]([]byte(payload)); fmt.Sprint(err) != want {
			t.Errorf("%s: got %v, want %s", payload, err, want)
		}
	}
	type exact struct {
		ID     int64
		Number json.Number
	}
	if _, err := EncodePayload(exact{math.MaxInt64, "9007199254740993"}); err != nil {
		t.Error(err)
	}
	if got, err := EncodePayload(map[string]any{"id": math.MaxInt64}); string(got) != `{"id":9223372036854775807}` {
		t.Errorf("a producer writes %s: %v", got, err)
	}
}

type keepsDigits map[string]any

func (k *keepsDigits) UnmarshalJSON(text []byte) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	return decoder.Decode((*map[string]any)(k))
}

type writesItself map[string]any

func (w writesItself) MarshalJSON() ([]byte, error) { return json.Marshal(map[string]any(w)) }

type containsItself map[string]any

func (c *containsItself) UnmarshalJSON([]byte) error {
	*c = containsItself{"self": c}
	return nil
}

func TestIntegersInTypesWithTheirOwnJSON(t *testing.T) {
	payload := []byte(`{"id":1767225600123456789}`)
	if got, err := DecodePayload[keepsDigits](payload); got["id"] != json.Number("1767225600123456789") {
		t.Errorf("got %v, %v", got, err)
	}
	if got, err := DecodePayload[writesItself](payload); err == nil {
		t.Errorf("accepted %v", got)
	}
	if _, err := DecodePayload[containsItself](payload); err != nil {
		t.Error(err)
	}
	if got, err := DecodePayload[any]([]byte(`1767225600123456789`)); err == nil {
		t.Errorf("accepted %v", got)
	}
}
