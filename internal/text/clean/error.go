package clean

import (
	"regexp"
	"strings"
)

// MaxErrorText is the maximum number of bytes of an error that are kept.
const MaxErrorText = 1000

var userInfo = regexp.MustCompile(`(://[^\s/@:]*):[^\s/@]*@`)

// quotedValues find where a database server's error repeats a value of the statement, which may have been cut
// off. Their groups are the text around the value. Most errors lack the marker, which spares them the pattern.
var quotedValues = []struct {
	marker, replacement string
	pattern             *regexp.Regexp
}{
	// PostgreSQL. What follows is pgx's SQLSTATE, or the text of another error.
	{`: "`, `$1"…"$2$3`, regexp.MustCompile(
		`(?s)((?:invalid input (?:syntax|value) for [^:]+|malformed \w+ literal|value out of range): )"(?:.*?"( \()|.*"(: [^"]*$)|.*)`)},
	{`" is out of range`, `value "…"$1`, regexp.MustCompile(`value "[^"]*"( is out of range)`)},
	// pgx.
	{`unable to encode `, `$1…$2`, regexp.MustCompile(`(?s)(unable to encode ).*( into \w+ format)`)},
	// MySQL and MariaDB.
	{` '`, `$1'…'$2`, regexp.MustCompile(
		`(?s)(Duplicate entry |[Ii]ncorrect \w+ value: |syntax to use near )'.*?(?:'( for key | for column | at line | \()|$)`)},
}

// ErrorText returns an error's text. The text has a limited length, and is valid in every database. It has
// no passwords in URLs, and none of the values that the usual errors of PostgreSQL and MySQL quote.
func ErrorText(err error) string {
	text := strings.ReplaceAll(strings.ToValidUTF8(err.Error(), "\uFFFD"), "\x00", "\uFFFD")
	if strings.Contains(text, "://") {
		text = userInfo.ReplaceAllString(text, "$1:xxxxx@")
	}
	for _, v := range quotedValues {
		if strings.Contains(text, v.marker) {
			text = v.pattern.ReplaceAllString(text, v.replacement)
		}
	}
	return Cut(text, MaxErrorText)
}
