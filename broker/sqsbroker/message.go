package sqsbroker

import (
	"crypto/md5"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/transport/awsmsg"
	"github.com/postrider/postrider/internal/transport/consume"
	"github.com/postrider/postrider/outbox"
)

// foreignIDs is the namespace for ids that are derived from AWS message ids that are not UUIDs.
// It must never change, or messages are handled twice.
var foreignIDs = uuid.MustParse("b7a4c2d1-5d0e-5f0a-9a54-6f1a5f3d3c11")

// decode returns the message that SQS delivered.
//
// It also accepts messages that other programs sent. If there is no postrider-id, the id is the
// message id of SQS (or of SNS, in an envelope), which is the same for every delivery. The
// group id becomes the key, and the queue's name the topic. Each attribute becomes a header.
// Binary attributes are in base64 unless they are UTF-8.
func (c *Consumer) decode(in *types.Message) (outbox.Message, error) {
	body, attrs, id := aws.ToString(in.Body), attributesOf(in), aws.ToString(in.MessageId)
	if !sameBody(body, in.MD5OfBody) {
		return outbox.Message{}, errors.New("body: it does not match the checksum from SQS")
	}
	if _, raw := attrs[awsmsg.AttrID]; c.cfg.Envelope && !raw {
		if e, err := openEnvelope(body); err == nil {
			body, attrs, id = e.message, e.attrs, e.id
		} else if !errors.Is(err, errNoEnvelope) {
			return outbox.Message{}, err
		}
	}
	if _, direct := attrs[awsmsg.AttrID]; c.cfg.EventBridge && !direct {
		return awsmsg.DecodeEvent(body)
	}
	m, err := awsmsg.Decode(body, attrs)
	if err != nil {
		return m, err
	}
	if _, ours := attrs[awsmsg.AttrID]; !ours {
		m.ID = foreignID(id)
		if m.Key == "" {
			m.Key = in.Attributes[string(types.MessageSystemAttributeNameMessageGroupId)]
		}
	}
	if m.Topic == "" {
		m.Topic = c.queue.name
	}
	return m, nil
}

func foreignID(awsID string) uuid.UUID {
	if id, err := uuid.Parse(awsID); err == nil {
		return id
	}
	return uuid.NewSHA1(foreignIDs, []byte(awsID))
}

func sameBody(body string, sum *string) bool {
	if sum == nil {
		return true
	}
	own := md5.Sum([]byte(body)) // SQS also uses MD5
	return hex.EncodeToString(own[:]) == *sum
}

func attributesOf(in *types.Message) map[string]awsmsg.Attribute {
	attrs := make(map[string]awsmsg.Attribute, len(in.MessageAttributes))
	for name, v := range in.MessageAttributes {
		attrs[name] = attribute(v)
	}
	return attrs
}

func attribute(v types.MessageAttributeValue) awsmsg.Attribute {
	if strings.HasPrefix(aws.ToString(v.DataType), awsmsg.TypeBinary) {
		return awsmsg.Attribute{Value: string(v.BinaryValue), Binary: true}
	}
	return awsmsg.Attribute{Value: aws.ToString(v.StringValue)}
}

// envelope is the JSON object into which SNS puts a message if the subscription has no raw
// message delivery.
type envelope struct {
	id      string
	message string
	attrs   map[string]awsmsg.Attribute
}

// notification is the type of an envelope:
// https://docs.aws.amazon.com/sns/latest/dg/sns-sqs-as-subscriber.html
const notification = "Notification"

var errNoEnvelope = errors.New("body: it is not the envelope of SNS")

// openEnvelope decodes an envelope. It does not check the signature: the queue's policy decides
// who may write to the queue.
func openEnvelope(body string) (envelope, error) {
	var in struct {
		Type, MessageId, TopicArn string
		Message                   *string
		MessageAttributes         map[string]struct{ Type, Value string }
	}
	if err := json.Unmarshal([]byte(body), &in); err != nil {
		return envelope{}, errNoEnvelope
	}
	switch {
	case in.TopicArn != "" && strings.HasSuffix(in.Type, "Confirmation"):
		return envelope{}, fmt.Errorf("body: it is SNS's %s for topic %s, not a message", in.Type, in.TopicArn)
	case in.Type != notification || in.MessageId == "" || in.TopicArn == "" || in.Message == nil:
		return envelope{}, errNoEnvelope
	}
	e := envelope{id: in.MessageId, message: *in.Message, attrs: make(map[string]awsmsg.Attribute, len(in.MessageAttributes))}
	for name, a := range in.MessageAttributes {
		value := awsmsg.Attribute{Value: a.Value}
		if strings.HasPrefix(a.Type, awsmsg.TypeBinary) {
			bytes, err := base64.StdEncoding.DecodeString(a.Value)
			if err != nil {
				return envelope{}, fmt.Errorf("attribute %s in the envelope of SNS: %w", name, err)
			}
			value = awsmsg.Attribute{Value: string(bytes), Binary: true}
		}
		e.attrs[name] = value
	}
	return e, nil
}

// checkEnvelopes returns an error if decode would leave the message in an envelope of SNS or an event
// of EventBridge. A handler would find none of its fields there, and might still report success.
// Dead letters need no such check: they are listed and moved as they are.
func (c *Consumer) checkEnvelopes(in *types.Message) error {
	if _, raw := in.MessageAttributes[awsmsg.AttrID]; raw {
		return nil
	}
	body := aws.ToString(in.Body)
	switch e, err := openEnvelope(body); {
	case errors.Is(err, errNoEnvelope):
	case err != nil:
		return err
	case !c.cfg.Envelope:
		return errors.New("the body is an envelope of SNS, because the subscription has no raw message delivery: " +
			"set Envelope: true in sqsbroker.ConsumerConfig or sqsbroker.Lambda")
	case e.attrs[awsmsg.AttrID].Value != "":
		return nil
	default:
		body = e.message
	}
	if !c.cfg.EventBridge && awsmsg.IsOurEvent(body) {
		return errors.New("the body is an event of EventBridge: set EventBridge: true in sqsbroker.ConsumerConfig or sqsbroker.Lambda")
	}
	return nil
}

func logUnopened(log consume.Log, in *types.Message, err error) {
	log.Error("message is in an envelope that the consumer does not open; it is redelivered", "sqs_id", aws.ToString(in.MessageId), "error", err,
		"fix", "fix the cause that the error names, and redrive any dead letters")
}
