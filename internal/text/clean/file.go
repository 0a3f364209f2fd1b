package clean

import (
	"encoding/binary"
	"errors"
	"io"
	"os"
	"strings"
	"unicode/utf16"
)

// MaxFile is the largest size of a file with settings, secrets or certificates, in bytes.
const MaxFile = 1 << 20

// ErrTooLarge is the error for a file with more than MaxFile bytes.
var ErrTooLarge = errors.New("is larger than 1MiB")

// ReadFile reads a file of up to MaxFile bytes. The limit protects against devices that never
// end.
func ReadFile(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // nothing was written
	data, err := io.ReadAll(io.LimitReader(f, MaxFile+1))
	if err == nil && len(data) > MaxFile {
		return nil, ErrTooLarge
	}
	return data, err
}

var errUTF16 = errors.New("is not text in UTF-8: it looks like UTF-16, so save it as UTF-8")

// Text returns the text of a file without its byte order mark. It converts UTF-16 with a byte
// order mark, as Windows PowerShell writes it, to UTF-8. It returns an error for text that
// looks like UTF-16 without that mark. It does not change other bytes.
func Text(data []byte) (string, error) {
	text := string(data)
	var order binary.ByteOrder
	switch {
	case strings.HasPrefix(text, "\xff\xfe"):
		order = binary.LittleEndian
	case strings.HasPrefix(text, "\xfe\xff"):
		order = binary.BigEndian
	case len(text) >= 2 && (text[0] == 0) != (text[1] == 0):
		return "", errUTF16
	default:
		return strings.TrimPrefix(text, "\ufeff"), nil
	}
	if len(data)%2 != 0 {
		return "", errors.New("is cut off: UTF-16 has two bytes for each character")
	}
	units := make([]uint16, 0, len(data)/2)
	for i := 2; i < len(data); i += 2 {
		units = append(units, order.Uint16(data[i:]))
	}
	return string(utf16.Decode(units)), nil
}

// ReadText reads a file and converts its content with Text.
func ReadText(name string) (string, error) {
	data, err := ReadFile(name)
	if err != nil {
		return "", err
	}
	return Text(data)
}

// Line returns the only line of a secret's file, without blanks at its ends. The error text
// continues the file's name.
func Line(data []byte) (string, error) {
	text, err := Text(data)
	if err != nil {
		return "", err
	}
	switch text = Trim(text); {
	case text == "":
		return "", errors.New("is empty")
	case strings.ContainsAny(text, "\r\n"):
		return "", errors.New("has more than one line")
	}
	return text, nil
}
