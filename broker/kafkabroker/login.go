package kafkabroker

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/postrider/postrider/internal/brokerurl"
	"github.com/postrider/postrider/internal/detour"
	"github.com/postrider/postrider/internal/netfault"
)

// secureOptions returns the client's options for TLS, or none without TLS.
func secureOptions(u *brokerurl.URL) ([]kgo.Opt, error) {
	switch u.Value(paramTLS) {
	case "true":
		u.TLS = true
	case "false":
	case "":
		u.TLS = u.HasTLSParameters()
	default:
		return nil, u.Wrong(paramTLS, "is neither true nor false")
	}
	cfg, err := u.TLSConfig()
	if dial := detour.WithTLS(cfg); dial != nil {
		return []kgo.Opt{kgo.Dialer(dial)}, err
	}
	if cfg == nil {
		return nil, err
	}
	return []kgo.Opt{kgo.DialTLSConfig(cfg)}, nil
}

// loginOptions returns the client's options for SASL, or none if the URL has no user.
func loginOptions(u *brokerurl.URL) ([]kgo.Opt, error) {
	secret, err := u.Password()
	if err != nil {
		return nil, err
	}
	mechanism := strings.ToLower(u.Value(paramSASL))
	if u.User == "" {
		if secret != nil || mechanism != "" {
			return nil, errors.New("there is no user: kafka://user:password@host/topic, or kafka://user@host/topic with password_file=")
		}
		return nil, nil
	}
	password := func() (string, error) {
		text, err := secret()
		if err != nil {
			return "", &netfault.NoPassword{Err: err}
		}
		return text, nil
	}
	hashed := func(context.Context) (scram.Auth, error) {
		pass, err := password()
		return scram.Auth{User: u.User, Pass: pass}, err
	}
	switch mechanism {
	case "plain":
		return []kgo.Opt{kgo.SASL(plain.Plain(func(context.Context) (plain.Auth, error) {
			pass, err := password()
			return plain.Auth{User: u.User, Pass: pass}, err
		}))}, nil
	case "scram-sha-256":
		return []kgo.Opt{kgo.SASL(scram.Sha256(hashed))}, nil
	case "scram-sha-512":
		return []kgo.Opt{kgo.SASL(scram.Sha512(hashed))}, nil
	default: // a wrong guess would look like a wrong password
		return nil, u.Wrong(paramSASL, "must be the login mechanism: plain, scram-sha-256 or scram-sha-512")
	}
}
