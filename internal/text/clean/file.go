package clean

import (
	"errors"
	"io"
	"os"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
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

// Text returns the text of a file without its byte order mark. It converts UTF-16 with a byte
// order mark, as Windows PowerShell writes it, to UTF-8. It does not change other bytes.
func Text(data []byte) (string, error) {
	text, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), data)
	return string(text), err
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
	case strings.Contains(text, "\x00"), strings.HasSuffix(text, "\ufffd"): // no parser would notice it in a password
		return "", errors.New("is not text: save it as UTF-8, not as UTF-16")
	case strings.ContainsAny(text, "\r\n"):
		return "", errors.New("has more than one line")
	}
	return text, nil
}
