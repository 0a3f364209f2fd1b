package typed

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
)

// The data of typed topics is converted to and from JSON. Errors name the field at fault, and contain no
// part of the payload.

// maxDepth limits the search for a bad field.
const maxDepth = 32

// anyKey stands for a map's key in a path, because keys are data.
const anyKey = "*"

type validator interface{ Validate() error }

// DecodePayload reads a payload, and calls the Validate method of the result if it has one. It fails instead
// of rounding an integer.
func DecodePayload[T any](payload []byte) (T, error) {
	data, err := decodeValid[T](payload)
	if err == nil {
		err = checkIntegers(reflect.ValueOf(&data).Elem(), payload)
	}
	if err != nil {
		var zero T
		return zero, err
	}
	return data, nil
}

func decodeValid[T any](payload []byte) (T, error) {
	var data, zero T
	target := reflect.TypeFor[T]()
	if err := json.Unmarshal(payload, &data); err != nil {
		if syntax, ok := errors.AsType[*json.SyntaxError](err); ok && !json.Valid(payload) {
			return zero, explainSyntax(syntax)
		}
		return zero, explainDecode(target, payload)
	}
	if string(bytes.TrimSpace(payload)) == "null" && !acceptsNull(target) {
		return zero, fmt.Errorf("the payload is null, want %s", target)
	}
	checked, ok := any(&data).(validator)
	if !ok {
		checked, ok = any(data).(validator)
	}
	if !ok {
		return data, nil
	}
	if err := checked.Validate(); err != nil {
		return zero, fmt.Errorf("the payload is invalid: %w", err)
	}
	return data, nil
}

// explainSyntax tells the decoder's limit on nesting from bad syntax. Only the error's text shows which it is.
func explainSyntax(err *json.SyntaxError) error {
	if strings.Contains(err.Error(), "exceeded max depth") {
		return fmt.Errorf("the payload is nested too deeply (at byte %d): use a flatter structure", err.Offset)
	}
	return fmt.Errorf("the payload is not JSON (at byte %d)", err.Offset)
}

// CheckValidate returns an error if T has a method Validate that DecodePayload does not call, because of its signature.
func CheckValidate[T any]() error {
	for _, t := range []reflect.Type{reflect.TypeFor[T](), reflect.TypeFor[*T]()} {
		if _, found := t.MethodByName("Validate"); found && !t.Implements(reflect.TypeFor[validator]()) {
			return fmt.Errorf("the method Validate of %s would never be called: make it Validate() error, "+
				"or embed the struct in a type that has such a method, as in: type Payload struct{ Order }", t)
		}
	}
	return nil
}

func acceptsNull(t reflect.Type) bool {
	return t.Kind() == reflect.Slice || t.Kind() == reflect.Map || t.Kind() == reflect.Interface
}

// place is a position in a JSON document.
type place struct {
	path           string
	prefix, suffix string // the rest of a document that has nothing else
	value          json.RawMessage
}

// decodeAlone decodes a document that has only this value at the place.
func (p place) decodeAlone(target reflect.Type, value []byte) error {
	return json.Unmarshal([]byte(p.prefix+string(value)+p.suffix), reflect.New(target).Interface())
}

// explainDecode finds the innermost value that cannot be decoded. encoding/json gives no path for the
// errors of types such as time.Time, and quotes the value in them.
func explainDecode(target reflect.Type, payload []byte) error {
	names := map[string]bool{}
	collectNames(target, names, map[reflect.Type]bool{})
	at := place{value: bytes.TrimSpace(payload)}
	for range maxDepth {
		inner, found := at.badChild(target, names)
		if !found {
			break
		}
		at = inner
	}
	err := at.decodeAlone(target, at.value)
	if mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		kind, _, _ := strings.Cut(mismatch.Value, " ") // "number 300"
		return fmt.Errorf("%s has a JSON %s that does not fit %s", describe(at.path), kind, mismatch.Type)
	}
	return fmt.Errorf("%s has a value that its Go type does not accept", describe(at.path))
}

// badChild returns a member or element that cannot be decoded, unless the container itself is at fault.
func (p place) badChild(target reflect.Type, names map[string]bool) (place, bool) {
	opening, closing := string(p.value[0]), string(p.value[len(p.value)-1])
	isContainer := opening == "{" || opening == "["
	if !isContainer || p.decodeAlone(target, []byte(opening+closing)) != nil {
		return place{}, false
	}
	decoder := json.NewDecoder(bytes.NewReader(p.value))
	_, _ = decoder.Token() // the document is valid JSON, so the decoder cannot fail
	for i := 0; decoder.More(); i++ {
		child := place{path: element(p.path, i), prefix: p.prefix + opening, suffix: closing + p.suffix}
		if opening == "{" {
			token, _ := decoder.Token()
			key, _ := token.(string)
			quoted, _ := json.Marshal(key)
			child.prefix += string(quoted) + ":"
			if !names[strings.ToLower(key)] {
				key = anyKey
			}
			child.path = member(p.path, key)
		}
		_ = decoder.Decode(&child.value)
		if child.decodeAlone(target, child.value) != nil {
			return child, true
		}
	}
	return place{}, false
}

// collectNames adds the JSON names of all fields that t contains, in lower case.
func collectNames(t reflect.Type, names map[string]bool, seen map[reflect.Type]bool) {
	if seen[t] {
		return
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		collectNames(t.Elem(), names, seen)
	case reflect.Struct:
		for _, f := range fieldsOf(t) {
			names[strings.ToLower(f.name)] = true
			collectNames(f.Type, names, seen)
		}
	}
}

func member(path, name string) string { return strings.TrimPrefix(path+"."+name, ".") }

func element(path string, index int) string { return fmt.Sprintf("%s[%d]", path, index) }

func describe(path string) string {
	if path == "" {
		return "the payload"
	}
	return "field " + path
}
