// Package report presents the verdict on a history: as lines for a terminal, and as a web page.
package report

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	_ "embed"
	"encoding/base64"
	"errors"
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/postrider/postrider/internal/proof/history"
)

//go:embed report.html
var source string

var page = template.Must(template.New("").Funcs(template.FuncMap{
	"number": number, "seconds": seconds, "distinct": distinct, "next": func(i int) int { return i + 1 },
}).Parse(source))

func number(n int) string { return humanize.Comma(int64(n)) }

func seconds(millis int64) string { return fmt.Sprintf("%.1f s", float64(millis)/1000) }

// distinct returns the first few different lines of a log.
func distinct(logs []*history.Event) (some []*history.Event) {
	for _, e := range logs {
		if len(some) < 12 && !slices.ContainsFunc(some, func(o *history.Event) bool { return o.Relay == e.Relay && o.Text == e.Text }) {
			some = append(some, e)
		}
	}
	return some
}

// view is what the page shows.
type view struct {
	*history.Verdict
	Headline, Source, Untested, Advice string
	Chart                              chart
	Lines                              []string // of the history, counted from 1
	Download                           template.URL
	Hash                               string
}

// HTML writes a page that needs no other file and no script. It contains the whole history, text.
func HTML(w io.Writer, v *history.Verdict, text []byte) error {
	var packed bytes.Buffer
	packer := gzip.NewWriter(&packed)
	_, err := packer.Write(text)
	if err := errors.Join(err, packer.Close()); err != nil {
		return err
	}
	return page.Execute(w, view{
		Verdict: v, Headline: headline(v), Source: sourceOf(v), Untested: untested(v), Advice: advice,
		Chart: draw(v), Lines: strings.Split("\n"+string(text), "\n"),
		Download: template.URL(linkPrefix + base64.StdEncoding.EncodeToString(packed.Bytes())),
		Hash:     fmt.Sprintf("%x", sha256.Sum256(text)),
	})
}

const linkPrefix = "data:application/gzip;base64,"
