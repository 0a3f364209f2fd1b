package debezium

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf16"
)

// object is a struct of Kafka Connect. Its fields have an order.
type object []field

type field struct {
	Name  string `json:"name"`
	Value any    `json:"value"`
}

// convert returns what Kafka Connect's JsonConverter or its StringConverter makes of a value.
func convert(v any, asJSON bool) []byte {
	switch {
	case asJSON:
		return appendJSON(nil, v)
	case v == nil:
		return nil
	}
	return appendText([]byte{}, v)
}

// appendText writes a value as Java's toString does.
func appendText(b []byte, v any) []byte {
	comma := ""
	switch v := v.(type) {
	case nil:
		return append(b, "null"...)
	case object:
		b = append(b, "Struct{"...)
		for _, f := range v {
			if f.Value != nil {
				b, comma = appendText(append(b, comma+f.Name+"="...), f.Value), ","
			}
		}
		return append(b, '}')
	case []any:
		b = append(b, '[')
		for _, element := range v {
			b, comma = appendText(append(b, comma...), element), ", "
		}
		return append(b, ']')
	case float64:
		return append(b, javaDouble(v)...)
	}
	return fmt.Append(b, v)
}

// appendJSON writes a value as the Java library Jackson does. encoding/json spells numbers and
// escapes in another way.
func appendJSON(b []byte, v any) []byte {
	comma := ""
	switch v := v.(type) {
	case string:
		return appendQuoted(b, v)
	case object:
		b = append(b, '{')
		for _, f := range v {
			b = appendQuoted(append(b, comma...), f.Name)
			b, comma = appendJSON(append(b, ':'), f.Value), ","
		}
		return append(b, '}')
	case []any:
		b = append(b, '[')
		for _, element := range v {
			b, comma = appendJSON(append(b, comma...), element), ","
		}
		return append(b, ']')
	case float64:
		if math.IsInf(v, 0) {
			return appendQuoted(b, javaDouble(v))
		}
	}
	return appendText(b, v)
}

func appendQuoted(b []byte, text string) []byte {
	b = append(b, '"')
	for _, r := range text {
		switch short := strings.IndexRune("\"\\\b\t\n\f\r", r); {
		case short >= 0:
			b = append(b, '\\', `"\btnfr`[short])
		case r < ' ' || r > 0xFFFF:
			for _, unit := range utf16.AppendRune(nil, r) {
				b = fmt.Appendf(b, `\u%04X`, unit)
			}
		default:
			b = append(b, string(r)...)
		}
	}
	return append(b, '"')
}

// javaDouble spells a number as Java's Double.toString does: 1.0, 0.001, 1.0E-4, 1.0E7.
func javaDouble(v float64) string {
	format := byte('E')
	switch size := math.Abs(v); {
	case math.IsInf(v, 1):
		return "Infinity"
	case math.IsInf(v, -1):
		return "-Infinity"
	case size == 0 || size >= 1e-3 && size < 1e7:
		format = 'f'
	}
	digits, exponent, _ := strings.Cut(strconv.FormatFloat(v, format, -1, 64), "E")
	if !strings.Contains(digits, ".") {
		digits += ".0"
	}
	if n, err := strconv.Atoi(exponent); err == nil {
		digits += "E" + strconv.Itoa(n)
	}
	return digits
}
