// Package rabbitbroker publishes messages to RabbitMQ and consumes them from it, over AMQP
// 0-9-1.
//
// An application needs it only to consume, or to run a relay in its own process. Start with
// [OpenPublisher] and [OpenConsumer]. Pass the publisher to postrider.Topic.Publish or a
// relay.Route, and the consumer to postrider.Handler.From or inbox.Inbox.Consume:
//
//	publisher, closePublisher, err := rabbitbroker.OpenPublisher(
//		"amqp://shop@localhost/?exchange=orders&password_file=pw")
//
//	consumer, closeConsumer, err := rabbitbroker.OpenConsumer(
//		"amqp://billing@localhost/?queue=billing&password_file=pw", rabbitbroker.ConsumerConfig{})
//
// # How a message looks in RabbitMQ
//
// The body is the payload, byte for byte. Everything else is in properties and headers:
//
//	property message_id    Message.ID
//	property type          Message.Type
//	property content_type  Message.ContentType
//	property timestamp     Message.CreatedAt, in whole seconds
//	header postrider-topic Message.Topic
//	header postrider-key   Message.Key
//	header EventType       Message.Type again, since headers exchanges read only headers
//	header (names)         the headers, one each
//	header postrider-headers
//	                       all headers as one JSON object, if they do not fit
//
// Empty fields have neither a property nor a header. The message's headers go into
// postrider-headers if there are more than 1024, or if one of them has a name that
//
//   - is longer than 255 bytes
//   - RabbitMQ reads or sets, such as CC, BCC, x-death, x-delivery-count, x-delay,
//     x-first-death-… or x-opt-…
//
// All values arrive unchanged. Messages are persistent (delivery_mode 2), so they survive a
// restart in durable queues. NotBefore and Expires belong to the outbox and are not sent.
//
// A Consumer also accepts messages from other programs. If message_id is a UUID, it is the
// message's ID. Otherwise the ID is derived from message_id. Without message_id the ID is zero, and
// copies of the message cannot be recognized. The topic is the queue, and type and content_type
// keep their meaning. Each header becomes a header: bytes in base64 unless they are UTF-8, and
// tables as JSON.
//
// # Where a message goes
//
// A message goes to an exchange, with a routing key. Both may contain {topic}, {key} and
// {type}. An empty exchange is RabbitMQ's default exchange. There the routing key is the name
// of a queue.
//
// Messages are published as mandatory, so RabbitMQ returns a message that matches no queue. If the
// exchange or the routing key has a placeholder, the message fails permanently. Otherwise the route
// waits, with an alarm, until somebody binds a queue. So with a fixed routing key, a binding that
// was deleted by mistake costs only time.
//
// The package declares no exchanges, queues or bindings. docs/brokers/rabbitmq.md has the commands for
// that.
//
// RabbitMQ limits a message to max_message_size (16 MiB since version 4.0, as in the outbox;
// 128 MiB before). Headers and properties must fit into one frame (frame_max, 128 KiB). A larger
// message fails permanently. If a queue is full and rejects messages (x-overflow: reject-publish),
// the route waits until the queue accepts them. RabbitMQ does not drop duplicates; the inbox does.
//
// # Order
//
// A queue keeps the order of the messages of one Publish call, and across consecutive calls. If
// RabbitMQ refuses a message, later ones overtake it, unless the relay holds its key.
//
// One Consumer handles the messages of a key sequentially. Several consumers of one queue do not
// wait for each other. If the order matters, set x-single-active-consumer on the queue: then the
// other consumers stand by. If a connection is lost, or a consumer requeues a message, RabbitMQ
// returns the message to its original position in the queue.
//
// # Failed messages
//
// RabbitMQ cannot delay a delivery. So the Consumer holds a failed message for the retry delay.
// Meanwhile the message is unacknowledged and counts as one of Handlers.
//
// Without MaxDeliveries, the Consumer then requeues the message (basic.reject with requeue). A
// quorum queue counts this (x-delivery-count). After x-delivery-limit, it moves the message to its
// dead-letter exchange. A classic queue redelivers the message forever. Messages that no handler
// has seen are requeued with basic.nack, which does not count as a delivery since RabbitMQ 4.3.
//
// With MaxDeliveries, the Consumer retries the message itself. After the last failure it publishes
// the message to the dead-letter exchange of its own configuration. This also works with classic
// queues. It keeps the error (header postrider-error) and the queue (postrider-source).
// [DeadLetters] lists dead letters and moves them back. Without a quorum queue, a Consumer keeps
// its counts in memory, so another process starts from zero.
//
// If a message is not acknowledged within consumer_timeout (30 minutes), RabbitMQ requeues it. Some
// versions also close the channel. So the Consumer requeues a message before that. It logs a
// warning if a handler runs for that long. If the message is redelivered meanwhile, it waits for
// that handler. If the handler succeeds, the message is acknowledged and not handled again.
//
// While the handler reports an outage (see inbox.Handler), the Consumer holds its messages, which
// does not count as a delivery. After three quarters of AckTimeout they are all requeued, which
// counts as one. The Consumer receives no more messages until the handler works again.
//
// # Connections
//
// A Publisher has one connection with heartbeats, and reconnects after a failure. A Consumer has
// its own connection, and another one for dead letters. If a connection is lost, messages without a
// confirm get errors of the class outbox.ClassUnavailable, but may have arrived.
//
// # URL, credentials and TLS
//
//	amqp://user:password@host:5672/vhost?exchange=orders&routing_key={topic}.{type}
//	amqps://user@host1,host2/vhost?exchange=orders&password_file=/run/secrets/rabbit&ca_file=ca.pem
//	amqp://user@host/?queue=mail&password_file=/run/secrets/rabbit
//
// With several hosts, one that responds is used. The path is the virtual host. The default is "/".
// Write a slash in its name as %2F. All URLs accept these parameters:
//
//	password_file  a file with the password, read for each connection
//	auth           plain (user and password) or external (the certificate in cert_file;
//	               the server needs the plugin rabbitmq_auth_mechanism_ssl)
//	ca_file        certificates (PEM) that sign the server's; default: the system's
//	cert_file, key_file
//	               the client's certificate, PEM, read for each connection
//	server_name    the name in the server's certificate, if it is not the host
//	heartbeat      time between heartbeats; default: 10s
//	name           the connection's name in RabbitMQ; default: postrider
//
// Publishers also accept
//
//	exchange       the exchange
//	routing_key    the routing key; default: {topic}
//	unrouted       with dropped, a message that matches no queue counts as sent
//
// Consumers also accept queue.
//
// Without a user, the URL means RabbitMQ's user guest, who may log in only from the server's
// own machine. The user of a publisher needs the permission to write to the exchange. The user
// of a consumer needs to read from the queue, and with MaxDeliveries to write to the
// dead-letter exchange.
package rabbitbroker
