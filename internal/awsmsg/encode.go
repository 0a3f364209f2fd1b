package awsmsg

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/postrider/postrider/internal/transport/pointer"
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
	AttrType        = "EventType"
	AttrID          = "postrider-id"
	AttrTopic       = "postrider-topic"
	AttrKey         = "postrider-key"
	AttrContentType = "content-type"
	AttrEncoding    = "postrider-encoding"
	AttrHeaders     = "postrider-headers"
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
	points := pointer.IsOurs(m)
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
		e.out.Attrs[pointer.Size] = Attribute{Value: m.Headers[pointer.Size], Number: true}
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
