package webhookbroker

import (
	"encoding/base64"
	"errors"
	"net/http"
	"strings"
	"time"
	"unicode"

	"github.com/postrider/postrider/internal/webhook"
	"github.com/postrider/postrider/outbox"
)

// credentials are the secrets as they are at the time of one call.
type credentials struct {
	keys          webhook.Keys // nil: there are no signatures
	authorization string       // the header's value; may be empty
	secrets       []string     // of the login; no error may show them
}

func (p *Publisher) credentials() (c credentials, err error) {
	if !p.cfg.Unsigned {
		if c.keys, err = p.keys.Keys(); err != nil {
			return c, err
		}
	}
	if p.password == nil {
		return c, nil
	}
	password, err := p.password()
	if err != nil {
		return c, err
	}
	if strings.ContainsFunc(password, unicode.IsControl) {
		return c, errors.New("the password has a control character in it: remove it")
	}
	scheme, token := "Bearer ", password
	if p.url.User != "" {
		scheme, token = "Basic ", base64.StdEncoding.EncodeToString([]byte(p.url.User+":"+password))
	}
	c.authorization, c.secrets = scheme+token, []string{token, password}
	return c, nil
}

// add adds the login and the signatures to the headers of a message.
func (c *credentials) add(h http.Header, m *outbox.Message) error {
	if c.authorization != "" {
		h.Set("Authorization", c.authorization)
	}
	return c.keys.Sign(h, m.ID.String(), time.Now(), m.Payload)
}

// hide removes the secrets of the URL and of the login from a text of the receiver.
func (c *call) hide(text string) string {
	for _, secret := range append(c.url.Secrets(), c.credentials.secrets...) {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "[redacted]")
		}
	}
	return text
}
