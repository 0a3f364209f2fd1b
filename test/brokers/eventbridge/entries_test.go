package eventbridge_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/eventbridge"

	"github.com/postrider/postrider/broker/eventbridgebroker"
	"github.com/postrider/postrider/examples/orders/awsemulator"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/brokertest"
)

// service answers as EventBridge does where no emulator does: it fails single entries, and has limits.
// https://docs.aws.amazon.com/eventbridge/latest/userguide/eb-putevents.html
type service struct {
	limit int               // of a request, in bytes
	codes map[string]string // the error code of the entries whose detail contains a text
	omit  bool              // the answer lacks its first result

	mu       sync.Mutex
	gone     bool // the bus is deleted
	requests [][]entry
}

type entry struct {
	EventBusName, Source, DetailType, Detail string
	Time                                     float64
}

func (s *service) Do(r *http.Request) (*http.Response, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := httptest.NewRecorder()
	refuse := func(code string) (*http.Response, error) {
		w.WriteHeader(http.StatusBadRequest)
		fmt.Fprintf(w, `{"__type":%q}`, code)
		return w.Result(), nil
	}
	var in struct{ Entries []entry }
	if err := json.NewDecoder(r.Body).Decode(&in); err != nil {
		return nil, err
	}
	if s.gone && in.Entries == nil {
		return refuse("ResourceNotFoundException")
	}
	size, results := 0, []map[string]string{}
	for i, e := range in.Entries {
		size += 14 + len(e.Source) + len(e.DetailType) + len(e.Detail)
		results = append(results, map[string]string{"EventId": fmt.Sprint("event-", i)})
		for text, code := range s.codes {
			if strings.Contains(e.Detail, text) {
				results[i] = map[string]string{"ErrorCode": code, "ErrorMessage": "No."}
			}
		}
	}
	if len(in.Entries) > 10 || s.limit > 0 && size >= s.limit {
		return refuse("ValidationException")
	}
	if in.Entries != nil {
		if s.requests = append(s.requests, in.Entries); s.omit {
			results = results[1:]
		}
	}
	err := json.NewEncoder(w).Encode(map[string]any{"Entries": results})
	return w.Result(), err
}

func (s *service) publisher(t *testing.T, url string) *eventbridgebroker.Publisher {
	cfg, err := eventbridgebroker.ParseURL(url)
	must(t, err)
	aws := awsemulator.Config("http://eventbridge.invalid")
	aws.HTTPClient, aws.RetryMaxAttempts = s, 1
	cfg.Client = eventbridge.NewFromConfig(aws)
	p, err := eventbridgebroker.NewPublisher(cfg)
	must(t, err)
	return p
}

func TestAnEntryFailsAlone(t *testing.T) {
	for code, want := range map[string]brokertest.Class{
		"InternalFailure":                     brokertest.Rejected,
		"SomethingNew":                        brokertest.Rejected,
		"":                                    brokertest.Rejected,
		"ThrottlingException":                 brokertest.Unavailable,
		"AccessDeniedException":               brokertest.Halted,
		"InvalidAccountIdException":           brokertest.Halted,
		"NotAuthorizedForSourceException":     brokertest.Halted,
		"NotAuthorizedForDetailTypeException": brokertest.Permanent,
		"InvalidArgument":                     brokertest.Permanent,
		"MalformedDetail":                     brokertest.Permanent,
		"RedactionFailure":                    brokertest.Permanent,
	} {
		s := &service{codes: map[string]string{`{"n":13}`: code}}
		results := s.publisher(t, "eventbridge://shop").Publish(t.Context(), brokertest.Orders(t, 25))
		if failed := brokertest.Failed(results); !slices.Equal(failed, []int{13}) || results[14].BrokerID != "event-4" {
			t.Fatalf("%s: the messages %v failed, want number 13", code, failed)
		}
		brokertest.Wants(t, results[13:14], want, code)
	}
}

func TestNoAttemptIsSpentIfAllEntriesFailInside(t *testing.T) {
	s := &service{codes: map[string]string{"data": "InternalFailure"}}
	brokertest.Wants(t, s.publisher(t, "eventbridge://shop").Publish(t.Context(), brokertest.Orders(t, 3)), brokertest.Unavailable)
}

func TestAnIncompleteAnswerAcknowledgesNothing(t *testing.T) {
	s := &service{omit: true}
	brokertest.Wants(t, s.publisher(t, "eventbridge://shop").Publish(t.Context(), brokertest.Orders(t, 3)), brokertest.Unavailable, "2 results for 3 events")
}

func TestSizes(t *testing.T) {
	sized := func(sizes ...int) []outbox.Message {
		msgs := brokertest.Orders(t, len(sizes))
		for i, size := range sizes {
			msgs[i].Payload = fmt.Appendf(nil, `"%s"`, strings.Repeat("x", size))
		}
		return msgs
	}
	s := &service{limit: 1_000_000}
	p := s.publisher(t, "eventbridge://shop")
	brokertest.Publish(t, p, sized(400_000, 400_000, 400_000, 10)...)
	if len(s.requests) != 2 {
		t.Errorf("%d requests, want 2", len(s.requests))
	}
	results := p.Publish(t.Context(), sized(10, 1_010_000, 1<<20, 10))
	brokertest.Wants(t, results[1:3], brokertest.Permanent, "large_payloads")
	if failed := brokertest.Failed(results); len(failed) != 2 {
		t.Errorf("the messages %v failed", failed)
	}
}

// The bus would acknowledge it, and drop it when it has added its envelope.
func TestAnEventThatIsTooLargeForAQueueFails(t *testing.T) {
	s, msgs := &service{}, brokertest.Orders(t, 3)
	p := s.publisher(t, "eventbridge://shop")
	msgs[0].Payload = []byte(`""`)
	brokertest.Publish(t, p, msgs[0])
	e := s.requests[0][0]
	room := 1<<20 - len(e.Source) - len(e.DetailType) - len(e.Detail)
	msgs[1].Payload, msgs[2].Payload = []byte(`"`+strings.Repeat("x", room-200)+`"`), []byte(`"`+strings.Repeat("x", room-100)+`"`)
	brokertest.Publish(t, p, msgs[1])
	brokertest.Wants(t, p.Publish(t.Context(), msgs[2:]), brokertest.Permanent, "large_payloads")
	if len(s.requests) != 2 {
		t.Errorf("%d requests, want 2", len(s.requests))
	}
}

func TestTheFieldsOfAnEvent(t *testing.T) {
	const bus = "arn:aws:events:eu-west-1:123456789012:event-bus/shop"
	s, msgs := &service{}, brokertest.Orders(t, 2)
	msgs[0].CreatedAt, msgs[1].Type = time.Unix(1_800_000_000, 0), strings.Repeat("é", 127)+"!"
	brokertest.Publish(t, s.publisher(t, " EventBridge://"+bus+"?source=com.example.shop\n"), msgs...)
	want := entry{bus, "com.example.shop", "order.created", fmt.Sprintf(
		`{"metadata":{"postrider_id":"%s","topic":"orders","key":"order-0","type":"order.created","content_type":"application/json"},"data":{"n":0}}`, msgs[0].ID), 1_800_000_000}
	if got := s.requests[0][0]; got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	msgs[1].Type += "?"
	brokertest.Publish(t, s.publisher(t, "eventbridge://shop"), msgs[1])
	if got := s.requests[1][0]; got.DetailType != strings.Repeat("é", 127)+"!" || !strings.Contains(got.Detail, "!?") {
		t.Errorf("a long type: %+v", got)
	}
}

func TestADeletedBusIsNoticedWithinAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &service{}
		p := s.publisher(t, "eventbridge://shop")
		brokertest.Publish(t, p, brokertest.Orders(t, 1)...)
		s.gone = true
		time.Sleep(time.Minute)
		brokertest.Wants(t, p.Publish(t.Context(), brokertest.Orders(t, 1)), brokertest.ShutOut, `bus "shop"`)
	})
}

func TestWrongSettings(t *testing.T) {
	for url, says := range map[string]string{
		"eventbridge://":                    "the event bus is missing",
		"eventbridge://my bus":              "invalid event bus",
		"eventbridge://{colour}":            "{colour} is not known",
		"eventbridge://shop?source=aws.ec2": `"aws."`,
		"eventbridge://shop?sauce=x":        "there are source",
		"eventbridge://me:s3cret@shop":      "must not contain a user",
	} {
		cfg, err := eventbridgebroker.ParseURL(url)
		if err == nil {
			_, err = eventbridgebroker.NewPublisher(cfg)
		}
		if err == nil || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: want %q in: %v", url, says, err)
		}
	}
}
