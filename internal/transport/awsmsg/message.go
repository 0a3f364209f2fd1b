package awsmsg

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/transport/wire"
	"github.com/postrider/postrider/outbox"
)

// Encoding says how a payload becomes a body.
type Encoding string

const (
	Raw    Encoding = "raw"    // the payload is the body
	Base64 Encoding = "base64" // the body is the payload in standard base64; for payloads that are not text
)

// CheckEncoding returns the encoding, or Raw if it is empty. It returns an error for an unknown
// encoding.
func CheckEncoding(e Encoding) (Encoding, error) {
	switch e {
	case "":
		return Raw, nil
	case Raw, Base64:
		return e, nil
	default:
		return e, fmt.Errorf("encoding %q is not known: use %q or %q", e, Raw, Base64)
	}
}

// These are the names of attributes. The package comment of broker/sqsbroker describes them.
const (
	AttrType        = wire.Type
	AttrID          = wire.ID
	AttrTopic       = wire.Topic
	AttrKey         = wire.Key
	AttrContentType = wire.ContentType
	AttrEncoding    = "postrider-encoding"
	AttrHeaders     = wire.Headers
	attrTrace       = "traceparent"
)

// An empty payload is sent as emptyBody with the encoding encodingEmpty, since AWS refuses an
// empty body.
const (
	encodingEmpty = "empty"
	emptyBody     = "-"
)

// These are the data types of attributes.
const (
	TypeString = "String"
	TypeNumber = "Number"
	TypeBinary = "Binary"
)

// MaxAttributes is the largest number of attributes of one message. SNS accepts more, but it
// does not deliver such a message to a queue with raw message delivery:
// https://docs.aws.amazon.com/AWSSimpleQueueService/latest/SQSDeveloperGuide/quotas-messages.html
// https://docs.aws.amazon.com/sns/latest/dg/sns-message-attributes.html
const MaxAttributes = 10

// isReserved reports whether an attribute of this name never holds a header.
func isReserved(name string) bool {
	switch name {
	case AttrType, AttrID, AttrTopic, AttrKey, AttrContentType, AttrEncoding, AttrHeaders:
		return true
	}
	return false
}

// Attribute is one message attribute: text, bytes if Binary is set, or a number if Number is set.
type Attribute struct {
	Value          string
	Binary, Number bool
}

// DataType returns AWS's name for the attribute's type.
func (a Attribute) DataType() string {
	switch {
	case a.Binary:
		return TypeBinary
	case a.Number:
		return TypeNumber
	}
	return TypeString
}

// Encoded is a message in the form that SQS and SNS accept.
type Encoded struct {
	Body  string
	Attrs map[string]Attribute
	// Size is the size in bytes as AWS counts it: the body, and the name, type and value of
	// every attribute.
	Size int
}

// Encode converts a message to a body and attributes. If the message cannot be sent, Encode
// returns an error without a class. Such an error is permanent. service is for error texts:
// "SQS" or "SNS".
func Encode(m *outbox.Message, encoding Encoding, service string) (Encoded, error) {
	e := encoder{service: service, encoding: encoding, out: Encoded{Attrs: make(map[string]Attribute, MaxAttributes)}}
	points := wire.IsOurPointer(m)
	err := errors.Join(
		e.setBody(m.Payload, points),
		e.setText(AttrTopic, "topic", m.Topic),
		e.setText(AttrKey, "key", m.Key),
		e.setText(AttrType, "type", m.Type),
		e.setText(AttrContentType, "content type", m.ContentType),
	)
	e.set(AttrID, m.ID.String())
	if err := errors.Join(err, e.setHeaders(m.Headers)); err != nil {
		return Encoded{}, err
	}
	if points { // AWS's libraries look for this attribute, also if the headers are in one
		e.out.Attrs[wire.HeaderPayloadSize] = Attribute{Value: m.Headers[wire.HeaderPayloadSize], Number: true}
	}
	e.out.Size = len(e.out.Body)
	for name, a := range e.out.Attrs {
		e.out.Size += len(name) + len(a.DataType()) + len(a.Value)
	}
	return e.out, nil
}

type encoder struct {
	service  string
	encoding Encoding
	out      Encoded
}

func (e *encoder) set(name, value string) { e.out.Attrs[name] = Attribute{Value: value} }

// setBody never encodes a pointer to S3, because AWS's libraries could not read it then.
func (e *encoder) setBody(payload []byte, points bool) error {
	switch {
	case e.encoding == Base64 && len(payload) == 0:
		e.out.Body = emptyBody
		e.set(AttrEncoding, encodingEmpty)
	case e.encoding == Base64 && !points:
		e.out.Body = base64.StdEncoding.EncodeToString(payload)
		e.set(AttrEncoding, string(Base64))
	case len(payload) == 0:
		return fmt.Errorf("payload is empty, which %s refuses: %s", e.service, remedy)
	default:
		e.out.Body = string(payload)
		return e.check("payload", e.out.Body)
	}
	return nil
}

// setText sets the attribute of one field. An empty field gets none.
func (e *encoder) setText(name, field, value string) error {
	if value == "" {
		return nil
	}
	err := e.check(field, value)
	switch {
	case err == nil:
		e.set(name, value)
	case e.encoding == Base64:
		e.out.Attrs[name] = Attribute{Value: value, Binary: true}
	default:
		return err
	}
	return nil
}

func (e *encoder) setHeaders(headers map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(headers)) {
		if !utf8.ValidString(name) || !utf8.ValidString(headers[name]) {
			return fmt.Errorf("header %.100q is not valid UTF-8", name)
		}
	}
	if e.fitAttributes(headers) {
		for name, value := range headers {
			e.set(name, value)
		}
		return nil
	}
	if trace := headers[attrTrace]; trace != "" && firstRefused(trace) == nil {
		e.set(attrTrace, trace)
	}
	object, err := asciiSafeJSON(headers)
	if err != nil {
		return fmt.Errorf("headers as JSON: %w", err)
	}
	e.set(AttrHeaders, object)
	return nil
}

// fitAttributes reports whether every header can have an attribute of its own.
func (e *encoder) fitAttributes(headers map[string]string) bool {
	if len(e.out.Attrs)+len(headers) > MaxAttributes {
		return false
	}
	for name, value := range headers {
		if value == "" || isReserved(name) || !isAttributeName(name) || firstRefused(value) != nil {
			return false
		}
	}
	return true
}

// asciiSafeJSON encodes the headers as JSON. It also escapes the characters that AWS refuses.
func asciiSafeJSON(headers map[string]string) (string, error) {
	text, err := plainJSON(headers)
	return strings.NewReplacer("\ufffe", `\ufffe`, "\uffff", `\uffff`).Replace(text), err
}

// plainJSON is json.Marshal without the escapes for HTML.
func plainJSON(v any) (string, error) {
	var text strings.Builder
	enc := json.NewEncoder(&text)
	enc.SetEscapeHTML(false)
	err := enc.Encode(v)
	return strings.TrimSuffix(text.String(), "\n"), err
}

const (
	maxGroupID       = 128
	maxAttributeName = 256
)

// attributeName matches valid names of attributes:
// https://docs.aws.amazon.com/AWSSimpleQueueService/latest/SQSDeveloperGuide/sqs-message-metadata.html
// https://docs.aws.amazon.com/sns/latest/dg/sns-message-attributes.html
var attributeName = regexp.MustCompile(`^[A-Za-z0-9_-]+(\.[A-Za-z0-9_-]+)*$`)

func isAttributeName(name string) bool {
	lower := strings.ToLower(name)
	return len(name) <= maxAttributeName && attributeName.MatchString(name) &&
		!strings.HasPrefix(lower, "aws.") && !strings.HasPrefix(lower, "amazon.")
}

// remedy tells an operator what to do about text that AWS refuses.
const remedy = `set "encoding: base64" on the route`

// check returns an error if AWS refuses a character of the text. The error names the first such
// character.
func (e *encoder) check(field, s string) error {
	r := firstRefused(s)
	if r == nil {
		return nil
	}
	return fmt.Errorf("%s has %s at byte %d, which %s refuses: %s", field, r.what, r.at, e.service, remedy)
}

type refusedText struct {
	what string
	at   int
}

// firstRefused returns the first character that SQS and SNS refuse. They accept only these
// characters:
// #x9 | #xA | #xD | #x20 to #xD7FF | #xE000 to #xFFFD | #x10000 to #x10FFFF
// https://docs.aws.amazon.com/AWSSimpleQueueService/latest/APIReference/API_SendMessageBatch.html
// https://aws.amazon.com/sns/faqs/
func firstRefused(s string) *refusedText {
	for i, r := range s {
		if r >= ' ' && r != utf8.RuneError && r < 0xFFFE || r == '\n' || r == '\r' || r == '\t' || r > 0xFFFF {
			continue
		}
		if r == utf8.RuneError {
			if _, size := utf8.DecodeRuneInString(s[i:]); size > 1 {
				continue // the text contains U+FFFD itself
			}
			return &refusedText{fmt.Sprintf("byte 0x%02X, which is not UTF-8,", s[i]), i}
		}
		return &refusedText{fmt.Sprintf("the character U+%04X", r), i}
	}
	return nil
}

// Decode reverses Encode. If no attribute has an id, the message's ID is zero: another program
// sent the message. Every attribute that is not one of ours then becomes a header. Binary
// attributes are in base64 unless they are UTF-8.
func Decode(body string, attrs map[string]Attribute) (outbox.Message, error) {
	m := outbox.Message{
		Topic:       attrs[AttrTopic].Value,
		Key:         attrs[AttrKey].Value,
		Type:        attrs[AttrType].Value,
		ContentType: attrs[AttrContentType].Value,
	}
	var idErr, bodyErr, headersErr error
	if id, ok := attrs[AttrID]; ok {
		if m.ID, idErr = uuid.Parse(id.Value); idErr != nil {
			idErr = fmt.Errorf("attribute %s: %w", AttrID, idErr)
		}
	}
	m.Payload, bodyErr = decodeBody(body, attrs[AttrEncoding].Value)
	m.Headers, headersErr = decodeHeaders(attrs)
	return m, errors.Join(idErr, bodyErr, headersErr)
}

func decodeBody(body, encoding string) ([]byte, error) {
	switch encoding {
	case "", string(Raw):
		return []byte(body), nil
	case encodingEmpty:
		return []byte{}, nil
	case string(Base64):
		payload, err := base64.StdEncoding.DecodeString(body)
		if err != nil {
			return nil, fmt.Errorf("body: %w", err)
		}
		return payload, nil
	default:
		return nil, fmt.Errorf("attribute %s: %q is not known", AttrEncoding, encoding)
	}
}

func decodeHeaders(attrs map[string]Attribute) (map[string]string, error) {
	values := make(map[string]string, len(attrs))
	for name, a := range attrs {
		values[name] = a.Value
	}
	headers, err := wire.DecodeHeaders(values, isReserved)
	if err != nil {
		return nil, fmt.Errorf("attribute %w", err)
	}
	return headers, nil
}
