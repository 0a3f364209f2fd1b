package brokerurl

import (
	"net/url"
	"regexp"
	"strings"

	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/transport/scheme"
)

// Redacted stands for a secret.
const Redacted = "[redacted]"

// Shown returns a destination's URL as stores and logs have it, without secrets.
func Shown(text string) string {
	text = clean.Trim(text)
	if scheme, rest, found := strings.Cut(text, "://"); found {
		text = strings.ToLower(scheme) + "://" + rest
	}
	if IsWebhook(text) {
		return ShownWebhook(text)
	}
	return Redact(text)
}

// Hostless returns the destination of a publisher that was given a client, and no URL. Its host is left
// out, because other relays of the route may spell it differently. parameters are pairs of name and value.
func Hostless(scheme, path string, parameters ...string) string {
	var query []string
	for i := 0; i < len(parameters); i += 2 {
		if value := parameters[i+1]; value != "" {
			query = append(query, parameters[i]+"="+keepPlaceholders.Replace(url.QueryEscape(value)))
		}
	}
	return strings.TrimSuffix(scheme+":///"+path+"?"+strings.Join(query, "&"), "?")
}

var keepPlaceholders = strings.NewReplacer("%7B", "{", "%7D", "}")

// SecretPair matches a word such as "password" with its value.
var SecretPair = regexp.MustCompile(`(?i)((?:pass|pwd|secret|token)[a-z_-]*\s*[=:]\s*)('[^']*'|[^\s&;,]+)`)

var webhookKey = regexp.MustCompile(`wh(sec|sk)_[A-Za-z0-9+/=]{16,}`)

var userName = regexp.MustCompile(`^[A-Za-z0-9_.%-]{1,63}$`)

// userAlone matches the schemes for which a single word before the host is a user. Others may
// accept a token or a password there, without a user.
var userAlone = regexp.MustCompile(`(?i)(postgres|postgresql|mysql|mariadb|trilogy|` + strings.Join(scheme.Where(func(f scheme.Facts) bool { return f.UserAlone }), "|") + `)$`)

// example matches the examples of URLs in our own advice. They must stay readable.
var example = regexp.MustCompile(`://(user:password|:TOKEN)@host([/?, ]|$)`)

// Redact implements config.Redact.
func Redact(s string) string {
	scheme, rest, found := strings.Cut(s, "://")
	if at := strings.LastIndex(rest, "@"); found && at >= 0 && (strings.Count(s, "@") > 1 || !example.MatchString(s)) {
		if MayBeSecret(scheme, rest[:at], rest) {
			rest = Redacted + rest[at:]
		}
		s = scheme + "://" + rest
	}
	return SecretPair.ReplaceAllStringFunc(webhookKey.ReplaceAllString(s, Redacted), func(pair string) string {
		if strings.HasPrefix(pair, "secret_file=") { // of a webhook; the advice about it must stay whole
			return pair
		}
		if pair == "password: YES)" || pair == "password: NO)" { // MySQL says whether a refused login had one
			return pair
		}
		return SecretPair.ReplaceAllString(pair, "${1}"+Redacted)
	})
}

// IsUserName reports whether text has the form of a user's name.
func IsUserName(text string) bool { return userName.MatchString(text) }

// MayBeSecret reports whether the login before a URL's host may be more than a user's name. rest is the
// URL after its scheme.
func MayBeSecret(scheme, login, rest string) bool {
	return !IsUserName(login) || (!userAlone.MatchString(scheme) && !strings.Contains(rest, "password_file="))
}
