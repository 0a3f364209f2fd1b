package webhookbroker

import (
	"encoding/base64"
	"errors"
	"net/http"
	"strconv"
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
	secrets       []string     // what no error may show
}

func (p *Publisher) credentials() (c credentials, err error) {
	c.secrets = p.url.Secrets()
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
	c.authorization, c.secrets = scheme+token, append(c.secrets, token, password)
	return c, nil
}

// add adds the login and the signatures to the headers of a message.
func (c *credentials) add(h http.Header, m *outbox.Message) error {
	if c.authorization != "" {
		h.Set("Authorization", c.authorization)
	}
	if c.keys == nil {
		h.Set(webhook.HeaderID, m.ID.String())
		h.Set(webhook.HeaderTimestamp, strconv.FormatInt(time.Now().Unix(), 10))
		return nil
	}
	return c.keys.Sign(h, m.ID.String(), time.Now(), m.Payload)
}

// hide removes the secrets from a text of the receiver.
func (c *credentials) hide(text string) string {
	for _, secret := range c.secrets {
		if secret != "" {
			text = strings.ReplaceAll(text, secret, "[redacted]")
		}
	}
	return text
}
