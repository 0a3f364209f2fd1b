package report

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/base64"
	"errors"
	"html"
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"github.com/postrider/postrider/internal/text/clean"
)

// mostBeforeLink is how many bytes of a page may come before the link with its history. It is far
// more than HTML writes.
const mostBeforeLink = 256 << 20

// History returns the text of the history in a file, in UTF-8. The file is a history, a packed
// history, or a page that HTML has written. History keeps only a few bytes of it in memory.
func History(file io.Reader) (io.Reader, error) {
	r := bufio.NewReaderSize(file, 64<<10)
	head, err := r.Peek(512)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	var packed io.Reader = r
	if !bytes.HasPrefix(head, []byte("\x1f\x8b")) { // RFC 1952
		text, err := clean.Text(head)
		if err != nil {
			return nil, err
		}
		if text = clean.Trim(text); text == "" || text[0] == '{' {
			return inUTF8(r), nil
		}
		if err := findLink(r); err != nil {
			return nil, err
		}
		packed = base64.NewDecoder(base64.StdEncoding, attribute{r})
	}
	unpacked, err := gzip.NewReader(packed)
	if err != nil {
		return nil, err
	}
	return inUTF8(unpacked), nil
}

// inUTF8 removes a byte order mark, and converts UTF-16 that has one.
func inUTF8(r io.Reader) io.Reader { return transform.NewReader(r, unicode.BOMOverride(transform.Nop)) }

// findLink reads up to the first byte of the packed history.
func findLink(r *bufio.Reader) error {
	const link = `href="` + linkPrefix
	for read := 0; read < mostBeforeLink; {
		part, err := r.Peek(r.Size())
		if at := bytes.Index(part, []byte(link)); at >= 0 {
			_, err = r.Discard(at + len(link))
			return err
		}
		if errors.Is(err, io.EOF) {
			break
		}
		n, unread := r.Discard(max(len(part)-len(link), 0)) // the link may begin in the rest
		if err = cmp.Or(err, unread); err != nil {
			return err
		}
		read += n
	}
	return errors.New("line 1 is not an event in JSON, and the file is not a report")
}

// attribute reads the value of an HTML attribute in ASCII, up to its closing quotation mark.
type attribute struct{ r *bufio.Reader }

func (a attribute) Read(p []byte) (n int, err error) {
	for ; n < len(p); n++ {
		if p[n], err = a.r.ReadByte(); err != nil {
			return n, err
		}
		switch p[n] {
		case '"':
			return n, cmp.Or(a.r.UnreadByte(), io.EOF)
		case '&':
			name, err := a.r.ReadSlice(';')
			if err != nil {
				return n, err
			}
			p[n] = html.UnescapeString("&" + string(name))[0]
		}
	}
	return n, nil
}
