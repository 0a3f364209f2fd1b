// Package errtext prepares the text of an error for logs, databases and traces.
package errtext

import (
	"regexp"
	"strings"

	"github.com/postrider/postrider/internal/text/clean"
)

// Max is the maximum number of bytes of an error that are kept.
const Max = 1000

var userInfo = regexp.MustCompile(`(://[^\s/@:]*):[^\s/@]*@`)

// Of returns an error's text. The text has a limited length, is valid in every database, and has
// no passwords in URLs.
func Of(err error) string {
	text := strings.ReplaceAll(strings.ToValidUTF8(err.Error(), "\uFFFD"), "\x00", "\uFFFD")
	if strings.Contains(text, "://") {
		text = userInfo.ReplaceAllString(text, "$1:xxxxx@")
	}
	return clean.Cut(text, Max)
}
