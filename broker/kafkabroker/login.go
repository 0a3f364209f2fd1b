package kafkabroker

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/postrider/postrider/broker/internal/msk"
	"github.com/postrider/postrider/internal/proof/detour"
	"github.com/postrider/postrider/internal/transport/brokerurl"
	"github.com/postrider/postrider/internal/transport/netfault"
)

// The values of the parameter sasl for logins with tokens.
const (
	saslOAuth = "oauthbearer"
	saslMSK   = "aws-msk-iam"
)

// tokenLogin is a mechanism that knows whether a login waits for its token. Otherwise a token service
// that does not answer would look like a broker that does not.
type tokenLogin struct {
	sasl.Mechanism
	source  string
	refused func() // may be nil
	waiting atomic.Int32
}

func (l *tokenLogin) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	l.waiting.Add(1)
	defer l.waiting.Add(-1)
	return l.Mechanism.Authenticate(ctx, host)
}

// trouble returns an error while a login waits. l may be nil.
func (l *tokenLogin) trouble() error {
	if l == nil || l.waiting.Load() == 0 {
		return nil
	}
	return &netfault.NoPassword{Err: errors.New(l.source + " has not answered yet")}
}

// mechanismOf also takes the spelling of Kafka's own settings, such as AWS_MSK_IAM.
func mechanismOf(u *brokerurl.URL) string {
	return strings.ReplaceAll(strings.ToLower(u.Value(paramSASL)), "_", "-")
}

// secureOptions returns the client's options for TLS, or none without TLS.
func secureOptions(u *brokerurl.URL) ([]kgo.Opt, error) {
	switch u.Value(paramTLS) {
	case "true":
		u.TLS = true
	case "false":
	case "":
		u.TLS = u.HasTLSParameters() || mechanismOf(u) == saslOAuth || mechanismOf(u) == saslMSK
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

// loginOptions returns the client's options for SASL, or none if the URL asks for no login.
func loginOptions(u *brokerurl.URL) ([]kgo.Opt, error) {
	mechanism := mechanismOf(u)
	switch {
	case mechanism != saslOAuth && u.Value(paramOAuthURL)+u.Value(paramOAuthScope)+u.Value(paramOAuthAudience)+u.Value(paramOAuthExtensions) != "":
		return nil, errors.New("the URL's parameters that begin with oauth_ need sasl=" + saslOAuth)
	case mechanism == saslMSK && (u.User != "" || u.HasPassword()):
		return nil, errors.New("sasl=" + saslMSK + " takes no user and no password, because the credentials come from the AWS SDK")
	case mechanism == saslMSK && msk.Mechanism == nil:
		return nil, errors.New("sasl=" + saslMSK + ` needs this line in your program: import _ "github.com/postrider/postrider/broker/kafkabroker/mskiam"`)
	case mechanism == saslMSK:
		return []kgo.Opt{kgo.SASL(&tokenLogin{Mechanism: msk.Mechanism, source: "the source of AWS credentials"})}, nil
	case mechanism == saslOAuth && (u.User == "" || !u.HasPassword()):
		return nil, errors.New("sasl=" + saslOAuth + " needs the client's id as the URL's user, and its secret as the password or in password_file")
	}
	secret, err := u.Password()
	if err != nil {
		return nil, err
	}
	if u.User == "" {
		if secret != nil || mechanism != "" {
			return nil, errors.New("there is no user: write kafka://user:password@host/topic, or only the user and password_file. A login without a user is sasl=" + saslMSK)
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
	case saslOAuth:
		bearer, err := oauthBearer(u, secret)
		return []kgo.Opt{kgo.SASL(bearer)}, err
	default: // a wrong guess would look like a wrong password
		return nil, u.Wrong(paramSASL, "must be the login mechanism: plain, scram-sha-256, scram-sha-512, "+saslOAuth+" or "+saslMSK)
	}
}
