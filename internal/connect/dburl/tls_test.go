package dburl

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"testing"
)

func TestTheCommonNameCountsOnlyWithoutDNSNames(t *testing.T) {
	for _, c := range []struct {
		commonName string
		dnsNames   []string
		host       string
		accepted   bool
	}{
		{"db.example", nil, "db.example", true},
		{"db.example", nil, "other.example", false},
		{"db.example", []string{"other.example"}, "db.example", false},
		{"127.0.0.1", nil, "127.0.0.1", false},
		{"", nil, "db.example", false},
	} {
		leaf := x509.Certificate{Subject: pkix.Name{CommonName: c.commonName}, DNSNames: c.dnsNames}
		if err := verifyName(leaf, c.host); (err == nil) != c.accepted {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
