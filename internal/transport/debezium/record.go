// Package debezium makes the Kafka records that Debezium's outbox event router makes.
//
// The trigger of an adopted table enqueues the payload unchanged, and describes the rest of the
// record in one header. Kafka's publisher makes the record from both.
//
// The options are described in
// https://debezium.io/documentation/reference/stable/transformations/outbox-event-router.html.
// That page does not have all details. So test/program/adopt compares our records with the router's own.
package debezium

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"time"
)

// Header is the name of the header that describes the record. Its value is a description in JSON.
const Header = "postrider-debezium"

// Format says how key and value become bytes. It is the same for all rows of a table.
type Format struct {
	Expand      bool `json:"expand,omitempty"`       // table.expand.json.payload
	Tombstone   bool `json:"tombstone,omitempty"`    // route.tombstone.on.empty.payload
	Envelope    bool `json:"envelope,omitempty"`     // the value is an object with the field payload
	JSONKey     bool `json:"json_key,omitempty"`     // key.converter is the JsonConverter
	JSONValue   bool `json:"json_value,omitempty"`   // value.converter is the JsonConverter
	JSONHeaders bool `json:"json_headers,omitempty"` // header.converter is the JsonConverter, as in Debezium Server
	Binary      bool `json:"binary,omitempty"`       // the payload's column has the type bytea
}

// description is stored with messages, so later versions must be able to read it.
type description struct {
	Format    Format `json:"format"`
	Null      bool   `json:"null"` // the payload is NULL
	Key       any    `json:"key"`
	Headers   object `json:"headers"`
	Envelope  object `json:"envelope"`
	Partition *int32 `json:"partition"`
	Timestamp *int64 `json:"timestamp"` // in milliseconds since 1970
}

// Record is a Kafka record without its topic. A nil slice is Kafka's null.
type Record struct {
	Key, Value []byte
	Headers    []RecordHeader
	Partition  *int32    // nil: the key decides
	Timestamp  time.Time // zero: the time of publishing
}

// RecordHeader is a header of a Record.
type RecordHeader struct {
	Key   string
	Value []byte
}

// MakeRecord returns the record of a message with this value of Header and this payload.
func MakeRecord(header string, payload []byte) (Record, error) {
	var d description
	in := json.NewDecoder(strings.NewReader(header))
	in.UseNumber()
	if err := in.Decode(&d); err != nil {
		return Record{}, fmt.Errorf("header %s: %w", Header, err)
	}
	r := Record{Key: convert(d.Key, d.Format.JSONKey), Value: d.value(payload), Partition: d.Partition}
	for _, h := range d.Headers {
		r.Headers = append(r.Headers, RecordHeader{h.Name, convert(h.Value, d.Format.JSONHeaders)})
	}
	if d.Timestamp != nil {
		if r.Timestamp = time.UnixMilli(*d.Timestamp); *d.Timestamp < 0 || r.Timestamp.Year() > 2200 {
			return Record{}, fmt.Errorf("the row's timestamp %s is not between the years 1970 and 2200", r.Timestamp.UTC().Format(time.RFC3339))
		}
	}
	return r, nil
}

func (d *description) value(payload []byte) []byte {
	f, text := d.Format, string(payload)
	blank := !f.Binary && !strings.ContainsFunc(text, func(r rune) bool { return r > ' ' })
	if f.Tombstone && (d.Null || blank) {
		return nil
	}
	var value any = text
	switch {
	case d.Null:
		value = nil
	case f.Binary && f.JSONValue:
		value = base64.StdEncoding.EncodeToString(payload)
	case f.Expand && !f.Binary:
		value = expand(text)
	}
	if f.Envelope {
		value = append(object{{"payload", value}}, d.Envelope...)
	}
	return convert(value, f.JSONValue)
}
