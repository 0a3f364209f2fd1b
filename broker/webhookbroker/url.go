package webhookbroker

import (
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/transport/brokerurl"
)

// Parameters of a URL.
const (
	paramSecretFile  = "secret_file"
	paramSigned      = "signed"
	paramAllow       = "allow"
	paramTimeout     = "timeout"
	paramMaxCalls    = "max_calls"
	paramHeadersFile = "headers_file"
	paramProxy       = "proxy"
	paramProxyLogin  = "proxy_login_file"
	paramRenegotiate = "renegotiate"
	paramEndpointID  = "endpoint_id"
)

// OpenPublisher creates a Publisher from a URL. The package comment describes the URL. The returned
// function closes the connections. OpenPublisher does not connect.
func OpenPublisher(text string) (*Publisher, func() error, error) {
	p, err := NewPublisher(PublisherConfig{URL: text})
	if err != nil {
		return nil, nil, err
	}
	return p, p.Close, nil
}

// readURL parses the URL, and adds its parameters to the configuration. The result is nil if the
// URL cannot be read at all.
func (cfg *PublisherConfig) readURL() (*brokerurl.Webhook, error) {
	w, err := brokerurl.ParseWebhook(cfg.URL, paramSecretFile, paramSigned, paramAllow, paramTimeout, paramMaxCalls,
		paramHeadersFile, paramProxy, paramProxyLogin, paramRenegotiate, paramEndpointID)
	if err != nil {
		return nil, err
	}
	if name := w.ParameterInQuery(paramSecretFile, paramHeadersFile, paramProxyLogin); name != "" {
		return nil, fmt.Errorf("the URL's %s would be sent to the receiver: write # instead of ? before Postrider's parameters", name)
	}
	signed := !cfg.Unsigned
	errs := []error{
		w.Fill(paramSecretFile, &cfg.SecretFile),
		brokerurl.Read(w.URL, paramSigned, "true or false", strconv.ParseBool, &signed),
		brokerurl.Read(w.URL, paramAllow, "a list of addresses and ranges, such as 127.0.0.1,10.0.0.0/8", parseRanges, &cfg.Allow),
		brokerurl.Read(w.URL, paramTimeout, "a time such as 15s", brokerurl.Duration, &cfg.Timeout),
		brokerurl.Read(w.URL, paramMaxCalls, "a number above 0", brokerurl.Count, &cfg.MaxCalls),
	}
	cfg.Unsigned = !signed
	if cfg.TLS == nil {
		cfg.TLS, err = w.TLSConfig()
		errs = append(errs, err)
	} else if !w.TLS {
		errs = append(errs, errors.New("TLS: the configuration's TLS needs https://: change the URL, or leave TLS nil"))
	} else if w.HasTLSParameters() {
		errs = append(errs, errors.New("TLS: the URL has parameters for it, and the configuration has its own"))
	}
	return w, errors.Join(errs...)
}

// parseRanges parses addresses and ranges with commas between them.
func parseRanges(text string) (ranges []netip.Prefix, err error) {
	for item := range strings.SplitSeq(text, ",") {
		item = clean.Trim(item)
		if address, err := netip.ParseAddr(strings.Trim(item, "[]")); err == nil {
			address = address.Unmap()
			ranges = append(ranges, netip.PrefixFrom(address, address.BitLen()))
			continue
		}
		r, err := netip.ParsePrefix(item)
		if err != nil {
			return nil, err
		}
		ranges = append(ranges, r)
	}
	return ranges, nil
}
