// Package redisbroker publishes messages to Redis streams and consumes them from there. It
// needs Redis 7.0 or newer.
//
// An application needs it only to consume, or to run a relay in its own process. Start with
// [OpenPublisher] and [OpenConsumer]. Pass the publisher to postrider.Topic.Publish or a
// relay.Route, and the consumer to postrider.Handler.From or inbox.Inbox.Consume:
//
//	publisher, closePublisher, err := redisbroker.OpenPublisher("redis://localhost:6379?stream=orders")
//
//	consumer, closeConsumer, err := redisbroker.OpenConsumer(
//		"redis://localhost:6379?stream=orders&group=billing", redisbroker.ConsumerConfig{})
//
// # How a message looks in Redis
//
// A message is one entry of a stream, with these fields:
//
//	postrider-id        Message.ID
//	postrider-topic     Message.Topic
//	postrider-key       Message.Key
//	EventType           Message.Type
//	content-type        Message.ContentType
//	(header names)      the headers, one field each
//	postrider-headers   all headers as one JSON object, if one of them has no name or the
//	                    name of another field
//	payload             Message.Payload, byte for byte
//
// An empty value has no field, except the payload. Redis stores any bytes, so every value arrives
// unchanged. NotBefore, Expires and CreatedAt belong to the outbox and are not sent. A Consumer
// also accepts entries that other programs added. It derives their message ID from the entry's id.
//
// # Where a message goes
//
// A message goes to a stream. The configured name may contain {topic}, {key} and {type}. Braces
// have no other meaning there, so the name cannot have a hash tag.
//
// If the stream does not exist, Redis creates it. This loses nothing: a group that is created later
// starts at the oldest entry. But nobody notices a mistyped name, or a stream that was deleted by
// mistake. Set MustExist to get an error instead.
//
// Redis accepts values up to proto-max-bulk-len (512 MiB by default). A larger message fails
// permanently.
//
// # What can be lost
//
// Redis acknowledges a message once it is in memory. The server's settings decide how much a
// crash of the server loses:
//
//   - with appendonly yes and appendfsync always: nothing
//   - with appendonly yes and appendfsync everysec, the default of appendonly: the last
//     second
//   - without appendonly: everything since the last snapshot
//
// Replicas receive a message after the acknowledgement. A failover loses the acknowledged messages
// that the new primary did not have yet. WaitReplicas makes this less likely: the Publisher waits
// until replicas have the message in memory. It does not rule it out, since Redis may choose
// another replica.
//
// If too few replicas have a message in time, its error has the class outbox.ClassUnavailable and
// it is resent, though it is in the stream. Redis does not remove duplicates: a message that is
// sent again is in the stream twice. The inbox makes its effect happen once.
//
// # Trimming
//
// A stream grows until somebody trims it. With MaxLen or MaxAge, Redis trims it whenever a
// message is added. It does so approximately, in whole nodes of about a hundred entries (the ~
// of XADD).
//
// Redis also drops entries that a group has not read yet. A consumer that is too far behind
// never gets them, and nothing reports this. If a dropped entry was delivered before and is due
// to be handled again, the Consumer logs it and skips it.
//
// So keep several times as many entries as may arrive during the longest outage of a consumer.
// Or let a single group delete the entries that it has handled (ConsumerConfig.Delete). Watch
// the group's lag (XINFO GROUPS).
//
// If maxmemory is reached and Redis may evict nothing, messages wait until there is room, and an
// alarm is raised. With a policy other than noeviction, Redis may drop whole streams.
//
// # Order
//
// A stream keeps the order of the messages of one Publish call, and across consecutive calls. One
// Consumer handles the messages of a key sequentially, in that order. Several consumers of a group
// do not wait for each other.
//
// If a consumer crashes, its messages are redelivered after ClaimTimeout, behind messages that
// others received meanwhile. If a consumer shuts down, it releases its messages, and they are
// redelivered first.
//
// # Groups, failed messages, dead letters
//
// If a group does not exist, Consume creates it, starting at the oldest entry. This also happens
// after the group or its stream was deleted: every entry in the stream is then redelivered. Redis
// counts deliveries, so the count continues with another consumer.
//
// After a message's last failure, the Consumer adds it to the dead-letter stream and then
// acknowledges it. If the consumer crashes in between, the dead letter is there twice. The default
// name is the stream's name with the suffix ":dead". The entry keeps its fields and gets
// postrider-error, postrider-source (the stream), postrider-source-id, postrider-group and
// postrider-deliveries. [DeadLetters] lists the dead letters, and redrives them to their original
// stream.
//
// # Connections
//
// The caller provides the client: redis.NewClient for one server, NewFailoverClient for a
// primary behind sentinels, NewClusterClient for a cluster. PublisherConfig.Client says which
// settings the client needs. In a cluster, a stream is in one slot, and each message goes to
// the node that has its stream. The dead letters may be on another node.
//
// go-redis logs failed connections to standard error. To stop this, call logging.Disable of its
// package logging.
//
// OpenPublisher and OpenConsumer create a client for one server from a URL:
//
//	redis://user:password@host:6379/0?stream=orders&maxlen=1000000
//	rediss://user@host/?stream=orders.{type}&password_file=/run/secrets/redis&ca_file=ca.pem
//	redis://user@host/?stream=orders&group=mail&password_file=/run/secrets/redis
//
// The path is the number of the database. A password without a user is the password of Redis's
// default user. All URLs accept these parameters:
//
//	stream         the stream
//	password_file  a file with the password, read for each connection
//	ca_file        certificates (PEM) that sign the server's; default: the system's
//	cert_file, key_file
//	               the client's certificate, PEM, read for each connection
//	server_name    the name in the server's certificate, if it is not the host
//
// Publishers also accept maxlen (entries), maxage (such as 72h), must_exist=true, wait_replicas and
// wait_timeout. Consumers also accept group and dead_letters.
//
// # Permissions
//
// Every user needs SELECT for a database other than 0. The user of a publisher needs XADD on
// its streams, and WAIT with wait_replicas. The user of a consumer needs
//
//   - on its stream: XREADGROUP, XACK, XCLAIM, XAUTOCLAIM, XPENDING and XRANGE
//   - on its stream, to create the group and to delete old consumers: XGROUP, XINFO, EVAL
//     and EVALSHA
//   - on the dead-letter stream: XADD
//   - with Delete: XDEL, MULTI and EXEC
//
// For example:
//
//	ACL SETUSER relay on >… ~orders +xadd
//	ACL SETUSER mail on >… ~orders ~orders:dead +@stream +eval +evalsha +multi +exec
package redisbroker
