package webhook

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"slices"

	standard "github.com/standard-webhooks/standard-webhooks/libraries/go"
)

// With these headers a sender tests whether a receiver has the key.
// https://github.com/standard-webhooks/standard-webhooks/blob/main/spec/extensions/endpoint-verification.md
const (
	HeaderChallenge         = standard.HeaderWebhookChallenge
	HeaderChallengeResponse = standard.HeaderWebhookChallengeResponse
)

// Respond returns the response to a challenge, by the first key that can give one. An Ed25519 key
// needs the endpoint's id for that. The result is empty if no key can.
func (keys Keys) Respond(challenge string) string {
	for _, k := range keys {
		switch {
		case k.shared != nil:
			return k.shared.EndpointVerificationResponse(challenge)
		case k.endpoint != "":
			derived := mac(slices.Concat(k.public, []byte("."+k.endpoint)), "wev-v1")
			return v2a + base64.StdEncoding.EncodeToString(mac(derived, challenge))
		}
	}
	return ""
}

func mac(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)
}
