package cli

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/display"
)

// parseLines reads JSON objects, one for each message. An object may span several lines, as jq
// prints it. defaults has the values of the flags. The error continues the name of the input.
func parseLines(in io.Reader, defaults draft, now time.Time, add func(outbox.Message) error) error {
	window, err := newTextWindow(in)
	if err != nil {
		return err
	}
	for {
		if err := window.skipSpace(); err != nil || len(window.text) == 0 {
			return err
		}
		m, size, err := parseLine(window.text, defaults, now)
		if errors.Is(err, io.ErrUnexpectedEOF) && !window.complete {
			if err := window.growToValueEnd(); err != nil {
				return err
			}
			continue
		}
		if err != nil {
			return fmt.Errorf("has an error in line %d: %w", window.line(), err)
		}
		if err := add(m); err != nil {
			return fmt.Errorf("cannot be buffered: %w", err)
		}
		window.advance(size)
	}
}

// parseLine reads the message at the start of text, and returns how many bytes it has there.
func parseLine(text []byte, d draft, now time.Time) (m outbox.Message, size int, err error) {
	const example = `write one object on each line, such as {"topic":"orders","payload":{"total":12}}`
	var line json.RawMessage
	switch err := json.NewDecoder(bytes.NewReader(text)).Decode(&line); {
	case err != nil:
		return m, 0, fmt.Errorf("it is not JSON (%w): %s", err, example)
	case line[0] == '[':
		return m, 0, errors.New("it is an array: jq -c '.[]' prints its elements as lines")
	case line[0] != '{':
		return m, 0, errors.New("it is not an object: " + example)
	case !utf8.Valid(line):
		return m, 0, errors.New("it is not UTF-8: save the file as UTF-8")
	}
	fields, err := membersOf(line)
	if err != nil {
		return m, 0, err
	}
	_, d.printed = fields["created_at"]
	if err := d.setFields(fields); err != nil {
		return m, 0, err
	}
	if err := d.setPayload(fields); err != nil {
		return m, 0, err
	}
	m, err = d.finish(now)
	return m, len(line), err
}

// membersOf returns the members of a valid JSON object, without those that are null.
func membersOf(object json.RawMessage) (map[string]json.RawMessage, error) {
	members, in := map[string]json.RawMessage{}, json.NewDecoder(bytes.NewReader(object))
	if first, err := in.Token(); err != nil || first != json.Delim('{') {
		return nil, errors.New(`write an object, such as {"tenant":"7"}`)
	}
	for in.More() {
		token, err := in.Token()
		name, _ := token.(string)
		var value json.RawMessage
		if err := errors.Join(err, in.Decode(&value)); err != nil {
			return nil, err
		}
		if members[name] != nil {
			return nil, fmt.Errorf("%.80q appears twice: remove one", name)
		}
		if string(value) != "null" {
			members[name] = value
		}
	}
	return members, nil
}

// setFields takes all fields of a line except its payload.
func (d *draft) setFields(fields map[string]json.RawMessage) (err error) {
	into := map[string]*string{
		"id": &d.id, "topic": &d.Topic, "key": &d.Key, "type": &d.Type, "content_type": &d.ContentType, "not_before": &d.notBefore, "expires": &d.expires,
	}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		switch value := fields[name]; {
		case name == "key" && integer.Match(value):
			d.Key = string(value)
		case into[name] != nil:
			*into[name], err = stringOf(value)
		case name == "headers":
			err = d.addHeaders(value)
		case slices.Contains(payloadFields, name):
		case d.printed && slices.Contains([]string{"created_at", "place", "in_log", "routes"}, name): // they describe the stored message
		default:
			return fmt.Errorf("the field %.80q is not known: the fields are topic, key, type, id, headers, content_type, not_before, expires, %s", name, strings.Join(payloadFields, ", "))
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func (d *draft) addHeaders(object json.RawMessage) error {
	headers, err := membersOf(object)
	d.Headers = maps.Clone(d.Headers) // all lines share those of the flags
	for name, value := range headers {
		if d.Headers[name], err = stringOf(value); err != nil {
			return fmt.Errorf("%.80q: %w", name, err)
		}
	}
	return err
}

var payloadFields = []string{"payload", "payload_text", "payload_base64"}

// setPayload takes the payload of a line. In a line that Postrider has printed, a string in the field
// payload is base64. Elsewhere it is refused, because it could mean text, JSON or base64.
func (d *draft) setPayload(fields map[string]json.RawMessage) error {
	value, text, encoded := fields["payload"], fields["payload_text"], fields["payload_base64"]
	if d.printed && encoded == nil && bytes.HasPrefix(value, []byte(`"`)) {
		value, encoded = nil, value
	}
	var payloads [][]byte
	if bytes.HasPrefix(value, []byte(`"`)) {
		return errors.New("payload is a string: write text as payload_text, or bytes as payload_base64")
	} else if value != nil {
		payloads = append(payloads, value)
	}
	if text != nil {
		s, err := stringOf(text)
		if err != nil {
			return fmt.Errorf("payload_text: %w", err)
		}
		payloads = append(payloads, []byte(s))
	}
	if encoded != nil {
		s, notString := stringOf(encoded)
		data, err := base64.StdEncoding.DecodeString(s)
		if notString != nil || err != nil {
			return errors.New("the payload is not base64: write text as payload_text")
		}
		payloads = append(payloads, data)
	}
	// show --json prints the same payload twice.
	if len(slices.CompactFunc(payloads, bytes.Equal)) != 1 {
		return errors.New("write exactly one of " + strings.Join(payloadFields, ", "))
	}
	d.Payload = payloads[0]
	return nil
}

var (
	integer = regexp.MustCompile(`^-?[0-9]+$`)
	// escape matches one escape of a JSON string. Its group is a surrogate without its other half.
	escape = regexp.MustCompile(`(?i)\\(?:ud[89ab]..\\ud[c-f]..|(ud[89a-f]..)|.)`)
)

// stringOf reads a JSON string. It refuses a lone surrogate, which encoding/json would replace.
func stringOf(value json.RawMessage) (s string, err error) {
	if json.Unmarshal(value, &s) != nil {
		return "", errors.New("write a string, in quotation marks")
	}
	if strings.ContainsRune(s, utf8.RuneError) {
		for _, found := range escape.FindAllSubmatch(value, -1) {
			if found[1] != nil {
				return "", fmt.Errorf("%s is half of a character: add the other half, or remove it", found[0])
			}
		}
	}
	return s, nil
}

// readInput passes a file, or standard input, to read. The error of read continues the input's name.
func readInput(p *process, file string, limit int64, read func(io.Reader) error) error {
	in, name := &io.LimitedReader{R: p.Stdin, N: limit + 1}, "standard input"
	if file != "-" {
		f, err := os.Open(file)
		if err != nil {
			return err
		}
		defer func() { _ = f.Close() }() // nothing was written
		in.R, name = f, file
		if info, err := f.Stat(); err == nil && info.Size() > limit {
			in.N = 0 // fail without reading it
		}
	} else if p.Terminal {
		fmt.Fprintln(p.Stderr, "reading standard input: end it with Ctrl-D")
	}
	switch err := read(in); {
	case in.N == 0:
		return fmt.Errorf("%s has more than %s: split it into smaller parts", name, display.MiB(limit))
	case err != nil:
		return fmt.Errorf("%s %w", name, err)
	}
	return nil
}

// minWindow is the least number of bytes that a textWindow reads at once.
const minWindow = 64 << 10

// maxLine is the maximum size of one message in the input. The largest payload fits also in base64.
const maxLine = outbox.MaxLargePayload * 3 / 2

// textWindow holds the part of a text that has been read, but not parsed yet.
type textWindow struct {
	in       io.Reader
	text     []byte
	complete bool // the input has ended
	lfs, crs int  // line ends before text
}

// newTextWindow accepts the same encodings as clean.Text.
func newTextWindow(in io.Reader) (*textWindow, error) {
	buffered := bufio.NewReader(in)
	start, err := buffered.Peek(2)
	if errors.Is(err, io.EOF) {
		return &textWindow{text: start, complete: true}, nil
	} else if err != nil {
		return nil, fmt.Errorf("cannot be read: %w", err)
	}
	if _, err := clean.Text(start); err != nil {
		return nil, err
	}
	return &textWindow{in: transform.NewReader(buffered, unicode.BOMOverride(transform.Nop))}, nil
}

// grow at least doubles the text, up to maxLine, so a long line is scanned only a few times.
func (w *textWindow) grow() error {
	text := make([]byte, min(len(w.text)+max(minWindow, len(w.text)), maxLine))
	kept := copy(text, w.text)
	n, err := io.ReadFull(w.in, text[kept:])
	w.text, w.complete = text[:kept+n], errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
	if err != nil && !w.complete {
		return fmt.Errorf("cannot be read: %w", err)
	}
	return nil
}

// growToValueEnd reads on until the JSON value at the start of the text ends, or is invalid.
func (w *textWindow) growToValueEnd() error {
	for len(w.text) < maxLine {
		if err := w.grow(); err != nil || w.complete {
			return err
		}
		// Unlike a Decoder, Unmarshal does not copy an incomplete value.
		bad, failed := errors.AsType[*json.SyntaxError](json.Unmarshal(w.text, new(json.RawMessage)))
		if !failed || bad.Offset < int64(len(w.text)) {
			return nil
		}
	}
	return fmt.Errorf("has an error in line %d: it has more than %s, and a payload may have at most %s: store it elsewhere and send a reference",
		w.line(), display.MiB(maxLine), display.MiB(outbox.MaxLargePayload))
}

func (w *textWindow) advance(n int) {
	w.lfs += bytes.Count(w.text[:n], []byte("\n"))
	w.crs += bytes.Count(w.text[:n], []byte("\r"))
	w.text = w.text[n:]
}

// skipSpace advances to the next visible character. The text is empty if there is none.
func (w *textWindow) skipSpace() error {
	for {
		if !w.complete && !utf8.FullRune(w.text) {
			if err := w.grow(); err != nil {
				return err
			}
		}
		_, size := utf8.DecodeRune(w.text)
		if size == 0 || clean.Trim(string(w.text[:size])) != "" {
			return nil
		}
		w.advance(size)
	}
}

// line returns the number of the line in which the text begins.
func (w *textWindow) line() int { return 1 + max(w.lfs, w.crs) }
