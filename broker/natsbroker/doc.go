// Package natsbroker publishes messages to NATS JetStream and consumes them from there.
//
// An application needs it only to consume, or to run a relay in its own process. Start with
// [OpenPublisher] and [OpenConsumer]. Pass the publisher to postrider.Topic.Publish or a
// relay.Route, and the consumer to postrider.Handler.From or inbox.Inbox.Consume:
//
//	publisher, closePublisher, err := natsbroker.OpenPublisher("nats://localhost:4222/orders")
//
//	consumer, closeConsumer, err := natsbroker.OpenConsumer(
//		"nats://localhost:4222/orders?stream=ORDERS&group=billing", natsbroker.ConsumerConfig{})
//
// # How a message looks in NATS
//
// The payload is the message's payload, byte for byte. Everything else is in headers:
//
//	postrider-id        Message.ID
//	postrider-topic     Message.Topic
//	postrider-key       Message.Key
//	EventType           Message.Type
//	content-type        Message.ContentType
//	(header names)      the headers, one each
//	postrider-headers   all headers as one JSON object, if they do not fit
//	Nats-Msg-Id         Message.ID, the number of the replay if it is one, and a hash of the subject
//
// Empty fields have no header. A NATS header is one line. So a field with a line break, or with
// a space at its beginning or end, is encoded in base64, and its header's name ends in -base64.
//
// The message's headers go into postrider-headers if one of them does not fit. A header does
// not fit if its value has a line break or a space at an end, or if its name
//
//   - contains a space, a character beyond ASCII or one of "()/,:;<=>?@[\]{}
//   - means something to NATS
//   - is in the table above
//
// NotBefore, Expires and CreatedAt belong to the outbox and are not sent. A Consumer also accepts
// messages that other programs published.
//
// # Where a message goes
//
// A message goes to a subject. The configured subject may contain {topic}, {key} and {type}.
// Dots in their values separate parts of the subject, like other dots.
//
// A stream must match the subject; the Publisher creates no streams. If none matches, the messages
// wait and an alarm is raised. If a placeholder ({topic}, {key} or {type}) produced the name of the
// subject, the message fails instead. With PublisherConfig.Stream, that stream must match every
// message. While it does not exist, all messages wait.
//
// The server limits a message with its headers to max_payload (1 MiB by default). A stream
// limits it to max_msg_size. The headers may have 64 KiB. A larger message fails permanently.
//
// If a stream is full and discards new messages (discard new), messages wait and an alarm is
// raised. If it discards old messages, it drops them, whether a consumer has read them or not.
//
// # Lost messages and duplicates
//
// JetStream acknowledges a message once a majority of the replicas of the stream have it. The
// replicas write it to disk up to sync_interval later (2 minutes by default). So a stream with one
// replica survives a crash of the server. If the machine loses power, the messages of that interval
// are lost.
//
// If it is unknown whether a message arrived, the relay sends it again. The stream drops the
// duplicate if the first one arrived on the same subject within the duplicate window (2 minutes by
// default). Make the window as long as a relay may need to recover. In any case, the inbox makes
// the effect happen once.
//
// # Order
//
// A stream keeps the order of the messages of one Publish call, and across consecutive calls. One
// Consumer handles the messages of a key sequentially, in that order. Several Consumers of a group
// do not wait for each other.
//
// If a Consumer crashes or loses its connection, its messages are redelivered after ClaimTimeout,
// after messages that arrived meanwhile. If a Consumer shuts down, it releases its messages, and
// they are redelivered first.
//
// # Groups, failed messages, dead letters
//
// A group is a durable pull consumer of the stream. If it does not exist, Consume creates it,
// starting at the oldest message. This also happens after it was deleted: every message in the
// stream is then redelivered. A Consumer keeps a failed message and retries it later. The following
// messages of the key wait.
//
// JetStream has no dead letters. After a message's last failure, the Consumer publishes it to
// another subject ("dead." followed by the stream's name) and then acknowledges it. It adds the
// headers postrider-error, postrider-source, postrider-source-subject, postrider-source-sequence,
// postrider-group and postrider-deliveries. A stream must match that subject. Until one does, the
// message stays in its stream. To retry a dead letter, publish it to its original subject.
//
// # Connections
//
// A Publisher has one connection, and so does each call of Consume. The client reconnects after
// a failure. Meanwhile nothing is buffered to be sent later. OpenPublisher and OpenConsumer
// take a URL:
//
//	nats://user:password@host:4222,host2:4222/orders.{type}?stream=ORDERS
//	tls://user@host/orders?password_file=/run/secrets/nats&ca_file=ca.pem
//	nats://host/orders.*?stream=ORDERS&group=mail&creds_file=/run/secrets/mail.creds
//
// The path is the subject. For a consumer it may contain * and >, or be empty. A password without a
// user is a token. All URLs accept these parameters:
//
//	stream         the stream
//	password_file  a file with the password or the token, read for each connection
//	creds_file     a file with the user's JWT and seed, read for each connection
//	nkey_file      a file with the seed of the user's NKey
//	ca_file        certificates (PEM) that sign the server's; default: the system's
//	cert_file, key_file
//	               the client's certificate, PEM, read for each connection
//	server_name    the name in the server's certificate, if it is not the host
//
// Consumers also accept group and dead_letters.
//
// # Permissions
//
// The user of a publisher must be allowed to
//
//   - publish to its subjects
//   - publish to $JS.API.STREAM.NAMES, which distinguishes a missing stream from one without a
//     leader
//   - subscribe to _INBOX.>
//   - optionally, publish to $JS.API.STREAM.INFO.* and $JS.API.CONSUMER.LIST.*: then Check also
//     warns of a stream that drops messages because no consumer matches them
//
// The user of a consumer must be allowed to subscribe to _INBOX.>, to publish to its dead-letter
// subject, and to publish to these subjects, where S is the stream and G the group:
//
//	$JS.API.STREAM.INFO.S
//	$JS.API.CONSUMER.INFO.S.G
//	$JS.API.CONSUMER.CREATE.S.G  and below, unless somebody else creates the consumer
//	$JS.API.CONSUMER.MSG.NEXT.S.G
//	$JS.ACK.S.G.>                and $JS.ACK.*.*.S.G.> if js_ack_fc_v2 is on
//
// With the permissions for Publisher.Check, a consumer also notices a stream that would drop its
// dead letters. The message then stays in its own stream.
package natsbroker
