package webhookbroker

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"time"
	"unicode"

	"github.com/postrider/postrider/internal/transport/webhook"
	"github.com/postrider/postrider/outbox"
)

// credentials are the secrets as they are at the time of one call.
type credentials struct {
	keys    webhook.Keys // nil: there are no signatures
	headers http.Header  // the fixed headers, and the login
	secrets []string     // of the headers and the logins; no error may show them
}

func (p *Publisher) credentials() (c credentials, err error) {
	c.headers = http.Header{}
	if !p.cfg.Unsigned {
		if c.keys, err = p.keys.Keys(); err != nil {
			return c, err
		}
	}
	if file := p.url.Value(paramHeadersFile); file != "" {
		if err := c.readHeaders(file); err != nil {
			return c, fmt.Errorf("the URL's %s %w", paramHeadersFile, err)
		}
	}
	login, err := p.proxyLogin()
	if err != nil {
		return c, err
	}
	if password, ok := login.Password(); ok {
		c.secrets = append(c.secrets, basic(login.Username(), password), password)
	}
	if p.password == nil {
		return c, nil
	}
	password, err := p.password()
	switch {
	case err != nil:
		return c, err
	case strings.ContainsFunc(password, unicode.IsControl):
		return c, errors.New("the password has a control character in it: remove it")
	case c.headers.Get("Authorization") != "":
		return c, fmt.Errorf("the URL has a password, and its %s has Authorization: remove one of the two", paramHeadersFile)
	}
	scheme, token := "Bearer ", password
	if p.url.User != "" {
		scheme, token = "Basic ", basic(p.url.User, password)
	}
	c.headers.Set("Authorization", scheme+token)
	c.secrets = append(c.secrets, token, password)
	return c, nil
}

func basic(user, password string) string {
	return base64.StdEncoding.EncodeToString([]byte(user + ":" + password))
}

// add adds the fixed headers, the login and the signatures to the headers of a message.
func (c *credentials) add(h http.Header, m *outbox.Message) error {
	maps.Copy(h, c.headers)
	return c.keys.Sign(h, m.ID.String(), time.Now(), m.Payload)
}

// hide removes the secrets of the URL, the headers and the logins from a text of the receiver.
func (c *call) hide(text string) string {
	for _, secret := range append(c.url.Secrets(), c.credentials.secrets...) {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "[redacted]")
		}
	}
	return text
}
