package typed

import (
	"bytes"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// exactDigits is the length up to which a float64 holds every integer.
const exactDigits = 15

// checkIntegers fails if encoding/json has rounded an integer of the payload, because it makes a float64 of each
// number in an `any`. Different ids would then be equal. data was decoded from the payload.
func checkIntegers(data reflect.Value, payload []byte) error {
	if !hasLongDigits(payload) || !holdsAny(data.Type(), map[reflect.Type]bool{}) {
		return nil
	}
	floats := roundedIntegers(payload)
	if len(floats) == 0 {
		return nil
	}
	path, found := roundedSearch{floats: floats, seen: map[reference]bool{}}.find(data)
	if !found {
		return nil
	}
	return fmt.Errorf("%s has an integer that would be rounded in an `any`: declare it as int64 or json.Number to keep it, or as float64 to round it",
		describe(strings.TrimPrefix(path, ".")))
}

func hasLongDigits(payload []byte) bool {
	digits := 0
	for _, b := range payload {
		digits++
		if b < '0' || b > '9' {
			digits = 0
		} else if digits > exactDigits {
			return true
		}
	}
	return false
}

// roundedIntegers returns the float64 of each integer in valid JSON that would print as another integer.
func roundedIntegers(payload []byte) map[float64]bool {
	floats := map[float64]bool{}
	inString, start := false, 0 // start is where the number began
	for i := 0; i <= len(payload); i++ {
		b := byte(' ')
		if i < len(payload) {
			b = payload[i]
		}
		switch {
		case inString && b == '\\':
			i++
		case b == '"':
			inString = !inString
		case inString:
		case '0' <= b && b <= '9', b == '-', b == '+', b == '.', b == 'e', b == 'E':
			continue
		case i-start > exactDigits && !bytes.ContainsAny(payload[start:i], ".eE"):
			digits := string(payload[start:i])
			if f, _ := strconv.ParseFloat(digits, 64); strconv.FormatFloat(f, 'f', -1, 64) != digits {
				floats[f] = true
			}
		}
		start = i + 1
	}
	return floats
}

// roundedSearch looks for an `any` that holds one of the floats.
type roundedSearch struct {
	floats map[float64]bool
	seen   map[reference]bool // a type's own UnmarshalJSON can make a cycle
}

func (s roundedSearch) find(v reflect.Value) (path string, found bool) {
	if v.Kind() == reflect.Pointer || v.Kind() == reflect.Map {
		self := reference{address: v.Pointer(), of: v.Type()}
		if v.IsNil() || s.seen[self] {
			return "", false
		}
		s.seen[self] = true
	}
	switch v.Kind() {
	case reflect.Interface:
		if v.Elem().Kind() == reflect.Float64 {
			return "", s.floats[v.Elem().Float()]
		}
		return s.find(v.Elem())
	case reflect.Pointer:
		return s.find(v.Elem())
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			if path, found := s.find(v.Index(i)); found {
				return element("", i) + path, true
			}
		}
	case reflect.Map:
		for entries := v.MapRange(); entries.Next(); {
			if path, found := s.find(entries.Value()); found {
				return "." + anyKey + path, true
			}
		}
	case reflect.Struct:
		for _, f := range fieldsWithAny(v.Type()) {
			value, _ := v.FieldByIndexErr(f.Index) // it is invalid behind a nil pointer
			if path, found := s.find(value); found {
				return "." + f.name + path, true
			}
		}
	}
	return "", false
}

// knownFields has the results of fieldsWithAny, by their type.
var knownFields sync.Map

func fieldsWithAny(t reflect.Type) []field {
	if fields, known := knownFields.Load(t); known {
		return fields.([]field)
	}
	fields := slices.DeleteFunc(fieldsOf(t), func(f field) bool { return !holdsAny(f.Type, map[reflect.Type]bool{}) })
	knownFields.Store(t, fields)
	return fields
}

// holdsAny reports whether a value of the type can contain an interface. It skips the types that it has seen.
func holdsAny(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return holdsAny(t.Elem(), seen)
	case reflect.Struct:
		for field := range t.Fields() {
			if holdsAny(field.Type, seen) {
				return true
			}
		}
	}
	return t.Kind() == reflect.Interface
}
