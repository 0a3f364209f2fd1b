package sqsbroker

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/aws/aws-lambda-go/events"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/testkit/vectors"
	"github.com/postrider/postrider/internal/testkit/vectors/samples"
	"github.com/postrider/postrider/internal/transport/awsmsg"
	"github.com/postrider/postrider/outbox"
)

// sent is a message in a queue, and how its consumer is set up.
type sent struct {
	awsmsg.Encoded
	id, group, refuse string
	cfg               ConsumerConfig
	lambda, foreign   bool
}

// What the packages in clients/ must make of SQS's messages.
func TestVectors(t *testing.T) {
	const sqsID = "5fea7756-0ea4-451a-a703-a558b933e274"
	var cases []vectors.Case
	add := func(name string, s sent) { cases = append(cases, s.vector(t, name)) }
	encode := func(m outbox.Message) sent {
		e, err := awsmsg.Encode(&m, Raw, "SQS")
		if err != nil {
			e, err = awsmsg.Encode(&m, Base64, "SQS")
		}
		if err != nil {
			t.Fatal(err)
		}
		return sent{Encoded: e, id: sqsID}
	}
	for _, sample := range samples.All(t, "aws_sqs") {
		s := encode(sample.Message)
		s.refuse = sample.Refuse
		add(sample.Name, s)
		if sample.Name == "every field" || sample.Name == "control characters" || sample.Refuse != "" {
			add(sample.Name+", in the envelope of SNS", s.inEnvelope(t))
			s.lambda = true
			add(sample.Name+", in Lambda", s)
		}
	}

	m := vectors.Order()
	for i := range 5 {
		m.Headers[fmt.Sprint("h", i)] = "x"
	}
	add("more than ten attributes", encode(m))
	m = vectors.Order()
	m.Key = "a b"
	s := encode(m)
	s.group = awsmsg.GroupID(&m)
	add("FIFO: the group is not the key", s)
	m.Key = ""
	s = encode(m)
	s.group = awsmsg.GroupID(&m)
	add("FIFO without a key", s)
	m = vectors.Order()
	m.Payload = []byte(encode(m).inEnvelope(t).Body)
	m.ID[15]++
	add("the payload looks like an envelope", encode(m))

	for _, wrong := range [][2]string{{awsmsg.AttrID, "4711"}, {awsmsg.AttrEncoding, "gzip"}, {awsmsg.AttrEncoding, "base64"}, {awsmsg.AttrHeaders, `{"a":1}`}} {
		s := encode(vectors.Order())
		s.Attrs[wrong[0]] = awsmsg.Attribute{Value: wrong[1]}
		add("wrong "+wrong[0]+": "+wrong[1], s)
	}

	foreign := sent{id: sqsID, foreign: true, Encoded: awsmsg.Encoded{Body: "hello", Attrs: map[string]awsmsg.Attribute{
		"EventType": {Value: "greeting"}, "count": {Value: "3", Number: true}, "raw": {Value: "\xff\x00", Binary: true},
	}}}
	add("another program's message", foreign)
	add("another program's message, in the envelope of SNS", foreign.inEnvelope(t))
	foreign.id, foreign.group, foreign.Attrs = "no-uuid", "4711", nil
	add("another program's message, FIFO, with an id that is no UUID", foreign)
	add("no attributes", sent{id: sqsID, Encoded: awsmsg.Encoded{Body: "{}"},
		refuse: "there is no postrider-id: the receiver may have forgotten to ask for MessageAttributeNames All"})
	add("SNS asks for a confirmation", sent{id: sqsID, foreign: true, cfg: ConsumerConfig{Envelope: true}, Encoded: awsmsg.Encoded{
		Body: `{"Type":"SubscriptionConfirmation","MessageId":"` + snsID + `","TopicArn":"arn:aws:sns:us-east-1:123456789012:orders","Message":"confirm"}`,
	}})
	m = vectors.Order()
	detail, err := awsmsg.EncodeDetail(&m, Raw)
	if err != nil {
		t.Fatal(err)
	}
	event := sent{id: sqsID, foreign: true, cfg: ConsumerConfig{EventBridge: true},
		Encoded: awsmsg.Encoded{Body: `{"id":"` + snsID + `","source":"shop","detail-type":"order.created","detail":` + detail + `}`},
		refuse:  "the packages do not open events, and with the id of SQS the inbox would miss copies"}
	add("event of EventBridge", event)
	add("event of EventBridge, in the envelope of SNS", event.inEnvelope(t))
	vectors.Section(t, "sqs", cases)
}

func (s sent) inEnvelope(t *testing.T) sent {
	attributes := map[string]any{}
	for name, a := range s.Attrs {
		if a.Binary {
			a.Value = base64.StdEncoding.EncodeToString([]byte(a.Value))
		}
		attributes[name] = map[string]string{"Type": a.DataType(), "Value": a.Value}
	}
	body, err := json.Marshal(map[string]any{
		"Type": notification, "MessageId": snsID, "TopicArn": "arn:aws:sns:us-east-1:123456789012:orders", "Message": s.Body, "MessageAttributes": attributes,
	})
	if err != nil {
		t.Fatal(err)
	}
	s.Body, s.Attrs, s.cfg.Envelope = string(body), nil, true
	return s
}

// vector writes the delivery as JSON, and decodes what Go reads from that JSON.
func (s sent) vector(t *testing.T, name string) vectors.Case {
	field := func(name string) string {
		if s.lambda {
			return string(name[0]|0x20) + name[1:]
		}
		return name
	}
	delivery, attributes := map[string]any{field("MessageId"): s.id, field("Body"): s.Body}, map[string]any{}
	for name, a := range s.Attrs {
		value := map[string]any{field("DataType"): a.DataType()}
		if a.Binary {
			value[field("BinaryValue")] = []byte(a.Value)
		} else {
			value[field("StringValue")] = a.Value
		}
		attributes[name] = value
	}
	if len(attributes) > 0 {
		delivery[field("MessageAttributes")] = attributes
	}
	if s.group != "" {
		delivery["Attributes"] = map[string]string{"MessageGroupId": s.group}
	}
	var record events.SQSMessage
	in := &types.Message{}
	text, err := json.Marshal(delivery)
	if err != nil || json.Unmarshal(text, &record) != nil || json.Unmarshal(text, in) != nil {
		t.Fatalf("%s: %v", text, err)
	}
	if s.lambda {
		in = asReceived(record)
	}
	c := vectors.Case{Name: name, Lambda: s.lambda, Delivery: delivery, Refuse: s.refuse}
	if s.foreign {
		c.Options = map[string]any{"foreign": true, "queue": "billing"}
	}
	c.Gives((&Consumer{cfg: s.cfg, queue: queueRef{name: "billing"}}).decode(in))
	return c
}

func TestTheContractsPage(t *testing.T) {
	m := vectors.Order()
	e, err := awsmsg.Encode(&m, Raw, "SQS")
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]string{"Body": e.Body}
	for name, a := range e.Attrs {
		values[name] = a.Value
	}
	vectors.Page(t, "SQS and SNS", values, foreignIDs)

	text, err := awsmsg.EncodeDetail(&m, Raw)
	if err != nil {
		t.Fatal(err)
	}
	detail := vectors.Texts(t, text)
	values = vectors.Texts(t, detail["metadata"])
	values["detail.data"] = detail["data"]
	vectors.Page(t, "EventBridge", values, uuid.Nil)
}
