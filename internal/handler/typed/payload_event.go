package typed

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"strings"
)

// This file chooses the part of a structured CloudEvent that a topic decodes. docs/brokers/cloudevents.md has the rule.

type members map[string]json.RawMessage

// PartFor returns the JSON that a T describes: the payload, or the data of a structured CloudEvent unless T is a type for
// the whole event. It fails if T could be either, because the wrong part decodes without an error.
func PartFor[T any](contentType string, payload []byte) ([]byte, error) {
	const structured = "application/cloudevents+json"
	contentType = strings.TrimSpace(contentType)
	if len(contentType) < len(structured) || !strings.EqualFold(contentType[:len(structured)], structured) {
		return payload, nil
	}
	var event members
	if json.Unmarshal(payload, &event) != nil || event == nil {
		return nil, errors.New("the payload is not a CloudEvent, although its content type says so")
	}
	t := reflect.TypeFor[T]()
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	names := declaredNames(t, event)
	var isUnclear bool
	switch {
	case names["specversion"]:
		return payload, nil
	case names["data"] && !names["data_base64"] && bytes.HasPrefix(event["data_base64"], []byte(`"`)):
		return nil, fmt.Errorf("the payload is a CloudEvent with its data in base64, which %s would not read: "+
			"add a field data_base64 and decode it, or for JSON data set json_data: true on the route", t)
	case names["data"] || names["data_base64"]: // both the event and its data can have such a field
		if isUnclear = event.dataMayFit(names); !isUnclear {
			return payload, nil
		}
	case t.Kind() != reflect.Struct:
		_, isUnclear = event.decode(t) // a map, an interface or raw JSON
	}
	if isUnclear {
		return nil, fmt.Errorf("the payload is a CloudEvent, and %s could describe it or its data: "+
			"declare a type such as struct{ SpecVersion string; Data Order }, which gets the whole event; data in base64 needs a field data_base64", t)
	}
	return event.data()
}

// declaredNames returns the members that t reads, in lower case.
func declaredNames(t reflect.Type, event members) map[string]bool {
	names := map[string]bool{}
	if t.Kind() == reflect.Struct {
		for _, f := range fieldsOf(t) {
			names[strings.ToLower(f.name)] = true
		}
	}
	if reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]()) {
		for _, name := range []string{"specversion", "data_base64", "data"} {
			if !names[name] && event.isReadBy(t, name) {
				// Then its other fields say nothing about its JSON.
				read := map[string]bool{"specversion": names["specversion"], "data_base64": names["data_base64"]}
				read[name] = true
				return read
			}
		}
	}
	return names
}

// isReadBy reports whether the UnmarshalJSON of t looks for this member: another value there makes it fail, or changes its
// result although an unknown member would not.
func (event members) isReadBy(t reflect.Type, name string) bool {
	usual, ok := event.decode(t)
	if !ok { // a type for the event must report invalid data, and not get that data in place of the event
		event = event.with("data", "null")
		if usual, ok = event.decode(t); !ok {
			return false
		}
	}
	changed, ok := event.with(name, "true").decode(t)
	if !ok || reflect.DeepEqual(changed, usual) {
		return !ok
	}
	extended, _ := event.with("unknown member", "true").decode(t)
	return reflect.DeepEqual(extended, usual)
}

func (event members) with(name, value string) members {
	event = maps.Clone(event)
	event[name] = json.RawMessage(value)
	return event
}

// decode returns a pointer to what a t makes of the whole event, and whether it accepts that.
func (event members) decode(t reflect.Type) (value any, ok bool) {
	value = reflect.New(t).Interface()
	text, err := json.Marshal(event)
	return value, err == nil && json.Unmarshal(text, value) == nil
}

// dataMayFit reports whether the event's data has its own member data, or one of the names that the event lacks.
func (event members) dataMayFit(names map[string]bool) bool {
	var inner members
	_ = json.Unmarshal(event["data"], &inner) // only an object has members
	for name := range inner {
		if name = strings.ToLower(name); name == "data" || (names[name] && event[name] == nil) {
			return true
		}
	}
	return false
}

func (event members) data() ([]byte, error) {
	if data, found := event["data"]; found {
		return data, nil
	}
	var data []byte
	if json.Unmarshal(event["data_base64"], &data) != nil {
		return nil, errors.New("the payload is a CloudEvent without data: if its route has dataref, remove that")
	}
	return data, nil
}
