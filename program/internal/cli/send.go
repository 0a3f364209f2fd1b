package cli

import (
	"bytes"
	"cmp"
	"compress/flate"
	"context"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/alecthomas/kong"
	"github.com/google/uuid"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/databases"
	"github.com/postrider/postrider/program/internal/display"
	"github.com/postrider/postrider/program/internal/service"
)

type sendCommand struct {
	commonFlags
	Topic       string   `placeholder:"TOPIC" help:"Topic, by which routes select messages. Required."`
	Key         string   `placeholder:"KEY" help:"Ordering key: messages with the same key keep their order."`
	Type        string   `placeholder:"TYPE" help:"Event type, such as order.created."`
	Header      []string `sep:"none" placeholder:"NAME=VALUE" help:"A header. Repeat the flag for more."`
	ContentType string   `placeholder:"TYPE" help:"Content type of the payload (default: application/json)."`
	ID          string   `name:"id" placeholder:"UUID" help:"Message id, which inboxes use for deduplication (default: generated)."`
	NotBefore   string   `placeholder:"TIME" help:"Earliest delivery time: 90m (from now), 2d or 2026-11-30T16:00:00Z."`
	Expires     string   `placeholder:"TIME" help:"Expiry time, after which it is not sent."`
	Payload     *string  `xor:"input" placeholder:"TEXT" help:"The payload."`
	PayloadFile string   `xor:"input" placeholder:"FILE" help:"File with the payload, taken byte for byte. - is standard input."`
	Lines       string   `xor:"input" placeholder:"FILE" help:"File with one message on each line, as a JSON object. - is standard input."`
}

func (*sendCommand) Help() string {
	return `Enqueues messages in one transaction, and prints their ids. A relay then publishes them. The command reads and checks all input before it connects. If any is invalid, nothing is enqueued.

Examples:

  postrider send --topic orders --key 4711 --payload '{"total":12}'
  postrider send --topic scans --content-type image/png --payload-file scan.png
  postrider send --lines messages.jsonl

A line looks like this:

  {"topic":"orders","key":"4711","type":"order.created","payload":{"total":12}}

It may also have id, headers, content_type, not_before and expires. Instead of payload it may have payload_text or payload_base64. Flags give the values that a line leaves out.

The lines that "tail --json" and the destination stdout: print are valid, too. They keep their ids, so an inbox that has handled them skips them.`
}

// maxLines is the maximum size of the input of --lines, in bytes. All of it is held in memory.
const maxLines = 256 << 20

func (s *sendCommand) Run(p *process, ctx context.Context, k *kong.Context) error {
	if !utf8.ValidString(strings.Join(k.Args, " ")) { // the parser has replaced those bytes
		return advice.Usage(errors.New("the command line is not valid UTF-8"), "give bytes with --payload-file")
	}
	c, err := load(p, &s.commonFlags, nil, config.Input{Database: true})
	if err != nil {
		return err
	}
	service.Warn(service.NewLogger(p.Stderr, c.Log), c.Warnings)
	msgs, err := s.messages(p)
	if err != nil {
		return advice.Usage(errors.New(display.Safe(display.Error(err))), "nothing was enqueued. postrider send --help shows examples")
	}
	db, err := databases.Open(ctx, c, database.Opening{})
	if err != nil {
		return err
	}
	defer func() { _ = db.Close() }() // the commit alone decides the result
	if err := db.Enqueue(ctx, msgs.eachPage); err != nil {
		return sendError(c, err, msgs.firstID)
	}
	err = msgs.eachPage(func(page []outbox.Message) error {
		var ids strings.Builder
		for i := range page {
			ids.WriteString(page[i].ID.String() + "\n")
		}
		_, err := io.WriteString(p.Stdout, ids.String())
		return err
	})
	if err != nil {
		return fmt.Errorf("all messages are enqueued, but their ids cannot be printed: %w", err)
	}
	return nil
}

// sendError says whether anything was enqueued, and what to do.
func sendError(c *config.Config, err error, firstID uuid.UUID) error {
	next := "nothing was enqueued"
	switch {
	case errors.Is(err, database.ErrInDoubt) && firstID != uuid.Nil:
		next = c.Command("show " + firstID.String() + "    # if it exists, all messages are enqueued; otherwise none, unless the commit still waits for a standby")
	case databases.IsDenied(err):
		next += ". This command needs the role postrider_writer: see " + databases.Manual(c)
	default:
		if advised, ok := errors.AsType[*advice.Failure](databases.AdminError(c, err)); ok {
			return advised
		}
	}
	return &advice.Failure{Code: advice.ExitFinding, Err: err, Next: next}
}

// messages reads and checks all messages, and gives each an id.
func (s *sendCommand) messages(p *process) (*spool, error) {
	d := draft{
		Message: outbox.Message{Topic: s.Topic, Key: s.Key, Type: s.Type, ContentType: s.ContentType, Headers: map[string]string{}},
		id:      s.ID, notBefore: s.NotBefore, expires: s.Expires,
	}
	for _, header := range s.Header {
		name, value, found := strings.Cut(header, "=")
		if _, twice := d.Headers[name]; twice || !found || strings.Contains(name, ": ") {
			return nil, errors.New("write each header once, as --header NAME=VALUE")
		}
		d.Headers[name] = value
	}
	msgs := new(spool)
	switch {
	case s.Lines != "" && s.ID != "":
		return nil, errors.New("--id would give all lines the same id: write an id into each line")
	case s.Lines != "":
		return msgs, readInput(p, s.Lines, maxLines, func(in io.Reader) error { return parseLines(in, d, time.Now(), msgs.add) })
	case s.Topic == "":
		return nil, errors.New("the topic is missing: add --topic, such as --topic orders")
	case s.Payload != nil:
		d.Payload = []byte(*s.Payload)
	case s.PayloadFile != "":
		err := readInput(p, s.PayloadFile, outbox.MaxLargePayload, func(in io.Reader) (err error) {
			if d.Payload, err = io.ReadAll(in); err != nil {
				return fmt.Errorf("cannot be read: %w", err)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	default:
		return nil, errors.New("the payload is missing: add --payload, --payload-file or --lines")
	}
	m, err := d.finish(time.Now())
	if err != nil {
		return nil, err
	}
	return msgs, msgs.add(m)
}

// draft is a message of send that has not been checked yet.
type draft struct {
	outbox.Message
	id, notBefore, expires string
	// printed means that Postrider has printed the message. Such a message may have an empty payload
	// with the default content type.
	printed bool
}

// finish checks the message and fills in the defaults.
func (d *draft) finish(now time.Time) (m outbox.Message, err error) {
	m = d.Message
	m.ContentType = cmp.Or(m.ContentType, outbox.DefaultContentType)
	if d.id == "" {
		if m.ID, err = outbox.NewID(); err != nil {
			return m, err
		}
	} else if m.ID, err = uuid.Parse(d.id); err != nil || m.ID == uuid.Nil {
		return m, fmt.Errorf("the id %.80q is not a valid UUID: leave it out to get a new one", d.id)
	}
	if d.notBefore != "" {
		if m.NotBefore, err = adminview.ParseFuture(d.notBefore, now); err != nil {
			return m, fmt.Errorf("not before: %w", err)
		}
	}
	if d.expires != "" {
		if m.Expires, err = adminview.ParseFuture(d.expires, now); err != nil {
			return m, fmt.Errorf("expires: %w", err)
		}
	}
	if len(m.Payload) > outbox.MaxLargePayload {
		return m, fmt.Errorf("the payload has %d bytes, at most %d are allowed: store it elsewhere and send a reference", len(m.Payload), outbox.MaxLargePayload)
	}
	rest := m
	rest.Payload = nil // only the tables know whether they take a large one
	if err := rest.Validate(); err != nil {
		return m, err
	}
	if claimsJSON(m.ContentType) && (len(m.Payload) > 0 || !d.printed) {
		if why := whyNotJSON(m.Payload); why != "" {
			return m, fmt.Errorf("the content type is %s, but the payload %s: correct it, or give another content type, such as text/plain", m.ContentType, why)
		}
	}
	return m, nil
}

func claimsJSON(contentType string) bool {
	media, _, _ := strings.Cut(strings.ToLower(contentType), ";")
	media = strings.TrimSpace(media)
	return strings.HasSuffix(media, "/json") || strings.HasSuffix(media, "+json")
}

// whyNotJSON returns an empty text for valid JSON.
func whyNotJSON(payload []byte) string {
	switch {
	case len(payload) == 0:
		return "is empty"
	case bytes.HasPrefix(payload, []byte("\ufeff")):
		return "begins with a byte order mark, which many JSON parsers reject"
	case bytes.HasPrefix(payload, []byte("\xff\xfe")) || bytes.HasPrefix(payload, []byte("\xfe\xff")):
		return "is UTF-16, not UTF-8"
	case !utf8.Valid(payload):
		return "is not UTF-8"
	}
	if bad, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(payload, new(json.RawMessage))); ok {
		return fmt.Sprintf("is not JSON (byte %d: %s)", bad.Offset, bad)
	}
	return ""
}

// A page ends at either limit. PostgreSQL ends the transaction if the client takes too long to
// prepare the next one.
const (
	spoolPageMessages = 200
	spoolPageBytes    = 4 << 20
)

// spool holds validated messages until all input is read. As structs, small messages take many times
// the size of their lines, so it compresses each full page. A temporary file would leave payloads on
// disk, and fail in a read-only container.
type spool struct {
	firstID    uuid.UUID // zero without messages
	full       [][]byte
	last       []outbox.Message
	lastBytes  int
	compressor *flate.Writer
}

func (s *spool) add(m outbox.Message) error {
	if s.firstID == uuid.Nil {
		s.firstID = m.ID
	}
	if len(s.last) == spoolPageMessages || s.lastBytes >= spoolPageBytes {
		if err := s.compressLast(); err != nil {
			return err
		}
	}
	s.last, s.lastBytes = append(s.last, m), s.lastBytes+len(m.Payload)
	return nil
}

func (s *spool) compressLast() error {
	if s.compressor == nil {
		s.compressor, _ = flate.NewWriter(nil, flate.BestSpeed) // the level is valid
	}
	var page bytes.Buffer
	s.compressor.Reset(&page)
	if err := errors.Join(gob.NewEncoder(s.compressor).Encode(s.last), s.compressor.Close()); err != nil {
		return err
	}
	s.full, s.last, s.lastBytes = append(s.full, bytes.Clone(page.Bytes())), nil, 0
	return nil
}

// eachPage is a database.Pages.
func (s *spool) eachPage(use func([]outbox.Message) error) error {
	for _, compressed := range s.full {
		var page []outbox.Message
		if err := gob.NewDecoder(flate.NewReader(bytes.NewReader(compressed))).Decode(&page); err != nil {
			return err
		}
		if err := use(page); err != nil {
			return err
		}
	}
	return use(s.last)
}
