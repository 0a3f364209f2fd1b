package kafkabroker

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/postrider/postrider/internal/connect/login"
	"github.com/postrider/postrider/internal/connect/netconn"
	"github.com/postrider/postrider/internal/transport/brokerurl"
	"github.com/postrider/postrider/internal/transport/msk"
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
	return &netconn.NoPassword{Err: errors.New(l.source + " has not answered yet")}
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
	if dial := netconn.DetourWithTLS(cfg); dial != nil {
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
			return "", &netconn.NoPassword{Err: err}
		}
		return text, nil
	}
	hashed := func(context.Context) (scram.Auth, error) {
		pass, err := password()
		return scram.Auth{User: u.User, Pass: pass}, err
	}
	switch mechanism {
	case "plain":
		if !u.TLS && u.Value(paramTLS) == "" {
			return nil, errors.New("sasl=plain sends the password in clear text without TLS: add tls=true, or tls=false if the connection needs no TLS from the URL")
		}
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

// extension is the form that RFC 7628 gives to a key and its value, without control characters.
var extension = regexp.MustCompile(`^([A-Za-z]+)=([ -~]+)$`)

// oauthBearer logs in with tokens of the client credentials grant. The URL's user is the client's id.
func oauthBearer(u *brokerurl.URL, secret func() (string, error)) (*tokenLogin, error) {
	endpoint := u.Value(paramOAuthURL)
	at, err := url.Parse(endpoint)
	if err != nil || at.Host == "" || at.User != nil || at.Scheme != "https" && (at.Scheme != "http" || !login.IsLocal(at.Hostname())) {
		return nil, errors.New("sasl=" + saslOAuth + " needs " + paramOAuthURL + ", the token endpoint of the identity provider. It must begin with https:// and have no user")
	}
	extensions := map[string]string{}
	for pair := range strings.FieldsFuncSeq(u.Value(paramOAuthExtensions), func(r rune) bool { return r == ',' }) {
		found := extension.FindStringSubmatch(strings.TrimSpace(pair))
		if found == nil || found[1] == "auth" {
			return nil, errors.New("the URL's " + paramOAuthExtensions + " must be a list such as logicalCluster=lkc-123,identityPoolId=pool-456")
		}
		extensions[found[1]] = found[2]
	}
	params := url.Values{}
	if audience := u.Value(paramOAuthAudience); audience != "" {
		params.Set("audience", audience) // https://auth0.com/docs/tokens/guides/get-access-tokens
	}
	tokens := login.NewCache(func(ctx context.Context) (string, time.Time, error) {
		clientSecret, err := secret()
		if err != nil {
			return "", time.Time{}, err
		}
		return askForToken(ctx, &clientcredentials.Config{ClientID: u.User, ClientSecret: clientSecret, TokenURL: endpoint, Scopes: strings.Fields(u.Value(paramOAuthScope)), EndpointParams: params})
	})
	bearer := oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		token, err := tokens.Get(ctx)
		return oauth.Auth{Token: token, Extensions: extensions}, err
	})
	return &tokenLogin{Mechanism: bearer, source: paramOAuthURL, refused: tokens.Refused}, nil
}

func askForToken(ctx context.Context, c *clientcredentials.Config) (string, time.Time, error) {
	// Each request has a connection of its own, so one that hangs does not delay the next. A
	// redirect would take the secret to another address.
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true}
	client := &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	asked := time.Now()
	token, err := c.Token(context.WithValue(ctx, oauth2.HTTPClient, client))
	if refusal, ok := errors.AsType[*oauth2.RetrieveError](err); ok { // its own text quotes the body
		why := refusal.ErrorCode + " " + refusal.ErrorDescription
		if c.ClientSecret != "" {
			why = strings.ReplaceAll(why, c.ClientSecret, "…")
		}
		return "", time.Time{}, fmt.Errorf("%s answers %s %s: check the client's id and secret, %s and %s", paramOAuthURL, refusal.Response.Status, why, paramOAuthScope, paramOAuthAudience)
	}
	if err != nil {
		return "", time.Time{}, fmt.Errorf("ask %s: %w", paramOAuthURL, err)
	}
	if token.Expiry.IsZero() {
		return token.AccessToken, time.Time{}, nil
	}
	return token.AccessToken, token.Expiry.Add(-time.Since(asked)), nil // the library counts from the end of the request
}
