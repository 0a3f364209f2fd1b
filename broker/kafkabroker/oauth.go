package kafkabroker

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/postrider/postrider/internal/login"
	"github.com/postrider/postrider/internal/transport/brokerurl"
)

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
