// Package webhook holds what the sender and the receiver of webhooks share: the keys and
// signatures of Standard Webhooks 1.0, and the headers that carry a message.
// https://github.com/standard-webhooks/standard-webhooks/blob/main/spec/standard-webhooks.md
package webhook

import (
	"cmp"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	standard "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/postrider/postrider/internal/clean"
)

// The headers of Standard Webhooks.
const (
	HeaderID        = standard.HeaderWebhookID
	HeaderTimestamp = standard.HeaderWebhookTimestamp
	HeaderSignature = standard.HeaderWebhookSignature
)

const (
	sharedPrefix, privatePrefix, publicPrefix = "whsec_", "whsk_", "whpk_"
	// ed25519Version begins a signature that is made with a private key.
	ed25519Version = "v1a,"
	// shortestSecret is in bytes. The specification asks for 24, but some services give out 16.
	shortestSecret = 16
	// mostSignatures bounds the work for a request of a stranger.
	mostSignatures = 10
)

// NewSecretCommand is a shell command that creates a file with a new key.
const NewSecretCommand = `(umask 077; echo "whsec_$(openssl rand -base64 32)" > FILE)`

// key is a shared secret, or one half of a pair of Ed25519 keys.
type key struct {
	shared  *standard.Webhook
	private ed25519.PrivateKey
	public  ed25519.PublicKey
}

// Keys are all keys that are in use. During a rotation there are two.
type Keys []key

// Source says where the keys are. It is safe for concurrent use.
type Source struct {
	Secrets []string
	File    string // one key in each line
	Signs   bool   // a public key is of no use
}

var lineEnds = strings.NewReplacer("\r\n", "\n", "\r", "\n")

// Keys returns the keys. It reads the file each time, so a rotation needs no restart. No error
// contains a key.
func (s Source) Keys() (Keys, error) {
	lines, where := s.Secrets, "secret "
	if s.File != "" {
		if len(s.Secrets) > 0 {
			return nil, errors.New("there are secrets and a file with secrets: give only one of them")
		}
		if strings.HasPrefix(s.File, sharedPrefix) || strings.HasPrefix(s.File, privatePrefix) { // the next error would show it
			return nil, errors.New("a key stands where the name of a file belongs: put the key into a file; for a file of that name write ./ before it")
		}
		text, err := clean.ReadText(s.File)
		if err != nil {
			return nil, fmt.Errorf("the file with the keys cannot be read: %w", err)
		}
		lines, where = strings.Split(lineEnds.Replace(text), "\n"), s.File+", line "
	}
	var keys Keys
	for i, line := range lines {
		if line = clean.Trim(line); line == "" || line[0] == '#' {
			continue
		}
		k, err := parseKey(line, s.Signs)
		if err != nil {
			return nil, fmt.Errorf("%s%d %w", where, i+1, err)
		}
		keys = append(keys, k)
	}
	switch {
	case len(keys) == 0:
		return nil, fmt.Errorf("there is no key for signatures: create one with %s", strings.Replace(NewSecretCommand, "FILE", cmp.Or(s.File, "FILE"), 1))
	case len(keys) > mostSignatures:
		return nil, fmt.Errorf("there are %d keys, and at most %d are allowed: remove the old ones", len(keys), mostSignatures)
	}
	return keys, nil
}

// parseKey reads one key. Its error continues the name of the key's place.
func parseKey(text string, signs bool) (key, error) {
	if what, mend := clean.Fault(text); what != "" {
		return key{}, fmt.Errorf("%s: %s", what, mend)
	}
	prefix := sharedPrefix // the libraries of the specification also take a secret without it
	for _, p := range []string{privatePrefix, publicPrefix} {
		if strings.HasPrefix(text, p) {
			prefix = p
		}
	}
	raw, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.TrimPrefix(text, prefix), "="))
	switch {
	case err != nil:
		return key{}, errors.New("is not a key: write whsec_, whsk_ or whpk_, and then the key in base64")
	case prefix == sharedPrefix && len(raw) < shortestSecret:
		return key{}, fmt.Errorf("has only %d bytes: use a secret of 24 to 64 bytes", len(raw))
	case prefix == sharedPrefix:
		shared, err := standard.NewWebhookRaw(raw)
		return key{shared: shared}, err
	case prefix == publicPrefix && signs:
		return key{}, errors.New("is a public key, which cannot sign: give the private key (whsk_) to the sender")
	case prefix == publicPrefix && len(raw) == ed25519.PublicKeySize:
		return key{public: raw}, nil
	case prefix == privatePrefix && (len(raw) == ed25519.SeedSize || len(raw) == ed25519.PrivateKeySize):
		private := ed25519.NewKeyFromSeed(raw[:ed25519.SeedSize])
		return key{private: private, public: private.Public().(ed25519.PublicKey)}, nil
	}
	return key{}, fmt.Errorf("has %d bytes, so it is no Ed25519 key: give the 32 bytes of the key itself, not PEM or DER", len(raw))
}

// Sign sets the headers of Standard Webhooks: the id, the time, and one signature for each key.
func (keys Keys) Sign(h http.Header, id string, at time.Time, body []byte) error {
	signatures := make([]string, len(keys))
	for i, k := range keys {
		if k.shared == nil {
			signatures[i] = ed25519Version + base64.StdEncoding.EncodeToString(ed25519.Sign(k.private, signed(id, at, body)))
			continue
		}
		var err error
		if signatures[i], err = k.shared.Sign(id, at, body); err != nil {
			return err
		}
	}
	h.Set(HeaderID, id)
	h.Set(HeaderTimestamp, strconv.FormatInt(at.Unix(), 10))
	if len(keys) > 0 {
		h.Set(HeaderSignature, strings.Join(signatures, " "))
	}
	return nil
}

// Time returns the time at which a request says that it was signed. It returns an error if a
// header of the signature is missing.
func Time(h http.Header) (time.Time, error) {
	for _, name := range []string{HeaderID, HeaderTimestamp, HeaderSignature} {
		if h.Get(name) == "" {
			return time.Time{}, fmt.Errorf("the header %s is missing", name)
		}
	}
	// The signed text joins its parts with full stops. With one in the id, the parts could be shifted.
	if strings.Contains(h.Get(HeaderID), ".") {
		return time.Time{}, fmt.Errorf("the header %s contains a full stop", HeaderID)
	}
	seconds, err := strconv.ParseInt(h.Get(HeaderTimestamp), 10, 40)
	if err != nil {
		return time.Time{}, fmt.Errorf("the header %s is not a number of seconds since 1970", HeaderTimestamp)
	}
	return time.Unix(seconds, 0), nil
}

// Verify reports whether one of the keys has signed the request. It does not judge the time.
func (keys Keys) Verify(h http.Header, body []byte) bool {
	at, err := Time(h)
	signatures := strings.Fields(h.Get(HeaderSignature))
	if err != nil || len(signatures) > mostSignatures {
		return false
	}
	return slices.ContainsFunc(keys, func(k key) bool {
		if k.shared != nil {
			return k.shared.VerifyIgnoringTimestamp(body, h) == nil
		}
		return slices.ContainsFunc(signatures, func(signature string) bool {
			text, ok := strings.CutPrefix(signature, ed25519Version)
			raw, err := base64.StdEncoding.DecodeString(text)
			return ok && err == nil && ed25519.Verify(k.public, signed(h.Get(HeaderID), at, body), raw)
		})
	})
}

// signed returns the bytes that a signature covers.
func signed(id string, at time.Time, body []byte) []byte {
	return append(fmt.Appendf(nil, "%s.%d.", id, at.Unix()), body...)
}
