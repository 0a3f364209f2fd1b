// Package presigned checks requests that are signed in their query with AWS Signature Version 4, as
// the tokens of RDS and MSK are. It uses no code of the signers.
package presigned

import (
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"strings"
	"time"
)

// Key is a temporary access key.
type Key struct{ ID, Secret, Session string }

// Check returns nil if the key has signed a GET of / on this host, in the last 15 minutes.
func (k Key) Check(host string, query url.Values, region, service string) error {
	date := query.Get("X-Amz-Date")
	signed, err := time.Parse("20060102T150405Z", date)
	if err != nil || time.Since(signed).Abs() > 15*time.Minute {
		return fmt.Errorf("it is signed at %q", date)
	}
	scope := []string{date[:8], region, service, "aws4_request"}
	for name, want := range map[string]string{
		"X-Amz-Algorithm": "AWS4-HMAC-SHA256", "X-Amz-Credential": k.ID + "/" + strings.Join(scope, "/"),
		"X-Amz-Expires": "900", "X-Amz-SignedHeaders": "host", "X-Amz-Security-Token": k.Session,
	} {
		if got := query.Get(name); got != want {
			return fmt.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	rest := maps.Clone(query)
	rest.Del("X-Amz-Signature")
	request := fmt.Sprintf("GET\n/\n%s\nhost:%s\n\nhost\n%x", strings.ReplaceAll(rest.Encode(), "+", "%20"), host, sha256.Sum256(nil))
	key := []byte("AWS4" + k.Secret)
	for _, text := range append(scope, fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", date, strings.Join(scope, "/"), sha256.Sum256([]byte(request)))) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(text))
		key = mac.Sum(nil)
	}
	if fmt.Sprintf("%x", key) != query.Get("X-Amz-Signature") {
		return errors.New("the signature is wrong")
	}
	return nil
}
