package typed

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"strconv"
	"strings"
)

// exactDigits is the length up to which a float64 holds every integer.
const exactDigits = 15

var errRounded = errors.New("has an integer that would be rounded in an `any`: declare it as int64 or json.Number to keep it, or as float64 to round it")

// checkIntegers fails if encoding/json rounds an integer of the payload, because it makes a float64 of each number
// in an `any`. Different ids would then be equal. The payload must fit the target.
func checkIntegers(target reflect.Type, payload []byte) error {
	if !hasLongNumber(payload) || !holdsAny(target, map[reflect.Type]bool{}) {
		return nil
	}
	exact := reflect.New(target)
	decoder := json.NewDecoder(bytes.NewReader(payload))
	decoder.UseNumber()
	_ = decoder.Decode(exact.Interface()) // it has been decoded before
	s := search{parents: map[reference]bool{}, findsRounded: true}
	if err := s.check(exact.Elem(), ""); errors.Is(err, errRounded) {
		return err
	}
	return nil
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

func hasLongNumber(payload []byte) bool {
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

// isRounded reports whether the value is an integer that its float64 would print as another.
func isRounded(value any) bool {
	number, isNumber := value.(json.Number)
	rounded, _ := number.Float64() // it has been decoded before
	return isNumber && !strings.ContainsAny(string(number), ".eE") && strconv.FormatFloat(rounded, 'f', -1, 64) != string(number)
}
