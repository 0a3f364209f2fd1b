// Package webhookbroker sends each message as a signed HTTP request, as Standard Webhooks 1.0
// describes it (https://www.standardwebhooks.com). Package httpinbox is a receiver for it.
//
// An application needs it only to run a relay in its own process. Start with [OpenPublisher], and
// pass the publisher to postrider.Topic.Publish or a relay.Route:
//
//	publisher, closePublisher, err := webhookbroker.OpenPublisher(
//		"https://shop.example/hooks#secret_file=hook.key")
//
// # URL
//
// The path and the query belong to the receiver. Postrider's parameters are in the fragment, after
// the #, and are not sent:
//
//	https://shop.example/hooks/{topic}?tenant=north#secret_file=/run/secrets/hook&max_calls=4
//
// {topic}, {key} and {type} in the path are replaced by the message's values, percent-encoded. The
// parameters are:
//
//	secret_file     a file with the signing keys, one per line; read for each call
//	signed=false    sends without signatures, instead of secret_file
//	allow           non-public addresses and ranges that may be called, separated by commas
//	timeout         how long to wait for a response, even beyond a relay's lease; default: 15s
//	max_calls       how many requests one URL gets at a time; default: 16
//	password_file   the Basic password if the URL has a user, otherwise a Bearer token
//	headers_file    a file with fixed headers, one "Name: value" per line; read for each call
//	endpoint_id     Ed25519 keys also sign in the version v2a, for the receiver with this id
//	proxy           http://HOST:PORT of a proxy for all requests
//	proxy_login_file
//	                a file with user:password for the proxy
//	renegotiate     true lets the receiver renegotiate TLS 1.2, and turns HTTP/2 off
//	ca_file, server_name, cert_file, key_file
//	                for TLS, as with the other brokers
//
// # Request
//
// The method is POST. The body is the payload, byte for byte. The headers are:
//
//	webhook-id          Message.ID, the same in each attempt
//	webhook-timestamp   the time of this attempt
//	webhook-signature   one signature for each key, of the id, the timestamp and the body
//	Content-Type        Message.ContentType
//	postrider-topic     Message.Topic
//	postrider-key       Message.Key
//	EventType           Message.Type
//	postrider-headers   Message.Headers, as one JSON object
//	traceparent         the message's header of that name, repeated
//
// If a field has characters that HTTP would change, its value is in base64, and "-base64" is added
// to the name.
//
// # Response
//
//	2xx                           sent
//	410                           permanent, and the URL is stopped: see Publisher.Reopen
//	postrider-snooze: SECONDS     outbox.Snooze, with any other status
//	413, 414, 431                 permanent
//	any other with Retry-After    unavailable; the URL gets no request for that time, at most an hour
//	429, 503, 521-523, 525-530    unavailable
//	407                           unavailable, with an alarm
//	408, 502, 504, 520, 524       outbox.Ambiguous, as is a closed connection
//	3xx, 401, 403                 outbox.Ambiguous, with an alarm; a redirect is never followed
//	404, 405                      the same, or retryable if the path depends on the message
//	any other                     retryable, or permanent with the header postrider-error: permanent
//
// After a 429, a relay also lowers its rate for that URL.
//
// # Addresses
//
// A Publisher connects only to public addresses, unless Allow names others. It checks the address
// that it is about to dial, not an earlier DNS result. It ignores HTTP_PROXY and HTTPS_PROXY. With
// the parameter proxy it checks the proxy's address, and the receiver's only if the URL has an
// address or localhost as its host. The proxy itself must refuse other host names that resolve to
// private addresses.
package webhookbroker
