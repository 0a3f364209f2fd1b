package typed

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strings"
	"unicode/utf8"
)

// hasReplacement reports whether JSON has the character that encoding/json writes for bytes that are not UTF-8. It may
// be escaped.
func hasReplacement(payload []byte) bool {
	return bytes.Contains(payload, []byte("\ufffd")) || bytes.Contains(payload, []byte(`\ufffd`))
}

// EncodePayload returns the payload for data. It fails unless that payload can be read, and is valid. A long
// integer in an `any` is written exactly, and other consumers may read it so.
func EncodePayload[T any](data T) ([]byte, error) {
	payload, err := json.Marshal(&data)
	if err != nil || hasReplacement(payload) || !utf8.Valid(payload) {
		s := search{parents: map[reference]bool{}}
		if found := s.check(reflect.ValueOf(&data).Elem(), ""); found != nil {
			return nil, found
		}
	}
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		return nil, explainSyntax(syntax)
	}
	if err != nil {
		return nil, errors.New("the data cannot be written as JSON")
	}
	if _, err := decodeValid[T](payload); err != nil {
		return nil, err
	}
	return payload, nil
}

// CheckPayloadType returns an error if every value of T would lose all its data.
func CheckPayloadType[T any]() error {
	t := reflect.TypeFor[T]()
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t.Kind() != reflect.Struct || t.NumField() == 0 || encodesItself(reflect.PointerTo(t)) {
		return nil
	}
	if len(fieldsOf(t)) == 0 {
		return fmt.Errorf("%s has no exported field, so its JSON would be empty: begin the names of its fields with a capital", t)
	}
	return nil
}

// search looks for a value that JSON cannot represent.
type search struct {
	parents map[reference]bool // of the current value
}

type reference struct {
	address uintptr
	length  int
	of      reflect.Type
}

func (s search) check(v reflect.Value, path string) error {
	if v.CanAddr() && encodesItself(v.Addr().Type()) {
		v = v.Addr()
	}
	if v.Kind() != reflect.Interface && encodesItself(v.Type()) {
		if text, err := json.Marshal(v.Interface()); err != nil || !utf8.Valid(text) {
			return fmt.Errorf("%s has a value that its Go type cannot write as JSON", describe(path))
		}
		return nil
	}
	switch v.Kind() {
	case reflect.Float32, reflect.Float64:
		if math.IsNaN(v.Float()) || math.IsInf(v.Float(), 0) {
			return fmt.Errorf("%s is not a finite number", describe(path))
		}
	case reflect.String:
		if !utf8.ValidString(v.String()) {
			return fmt.Errorf("%s is not valid UTF-8: use []byte for binary data", describe(path))
		}
	case reflect.Chan, reflect.Func, reflect.Complex64, reflect.Complex128, reflect.UnsafePointer:
		return fmt.Errorf("%s has the type %s, which JSON cannot represent", describe(path), v.Type())
	case reflect.Pointer, reflect.Map, reflect.Slice:
		return s.checkReference(v, path)
	case reflect.Interface, reflect.Array, reflect.Struct:
		return s.checkChildren(v, path)
	}
	return nil
}

func (s search) checkReference(v reflect.Value, path string) error {
	self := reference{address: v.Pointer(), of: v.Type()}
	if v.Kind() == reflect.Slice {
		self.length = v.Len()
	}
	if s.parents[self] {
		return fmt.Errorf("%s contains itself", describe(path))
	}
	s.parents[self] = true
	defer delete(s.parents, self)
	return s.checkChildren(v, path)
}

func (s search) checkChildren(v reflect.Value, path string) error {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			return s.check(v.Elem(), path)
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			if err := s.check(v.Index(i), element(path, i)); err != nil {
				return err
			}
		}
	case reflect.Map:
		for entries := v.MapRange(); entries.Next(); {
			entry := member(path, anyKey)
			if err := cmp.Or(s.check(entries.Key(), entry), s.check(entries.Value(), entry)); err != nil {
				return err
			}
			if !isJSONKey(entries.Key()) {
				return fmt.Errorf("%s has the type %s, whose keys JSON cannot represent", describe(path), v.Type())
			}
		}
	case reflect.Struct:
		for _, f := range fieldsOf(v.Type()) {
			value, err := v.FieldByIndexErr(f.Index)
			if err != nil || !value.CanInterface() || (f.omitZero && value.IsZero()) {
				continue
			}
			if err := s.check(value, member(path, f.name)); err != nil {
				return err
			}
		}
	}
	return nil
}

func isJSONKey(key reflect.Value) bool {
	alone := reflect.MakeMap(reflect.MapOf(key.Type(), reflect.TypeFor[bool]()))
	alone.SetMapIndex(key, reflect.ValueOf(true))
	_, err := json.Marshal(alone.Interface())
	return err == nil
}

func encodesItself(t reflect.Type) bool {
	return t.Implements(reflect.TypeFor[json.Marshaler]()) || t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

// field is a struct's field that appears in JSON.
type field struct {
	reflect.StructField
	name     string
	omitZero bool
}

func fieldsOf(t reflect.Type) (fields []field) {
	for _, f := range reflect.VisibleFields(t) {
		tag := f.Tag.Get("json")
		name, options, _ := strings.Cut(tag, ",")
		inlined := f.Anonymous && name == "" && isStruct(f.Type) // VisibleFields lists its fields
		if f.IsExported() && tag != "-" && !inlined {
			fields = append(fields, field{f, cmp.Or(name, f.Name), strings.Contains(options, "omitzero")})
		}
	}
	return fields
}

func isStruct(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Kind() == reflect.Struct
}
