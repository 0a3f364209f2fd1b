// Package kafkabroker publishes messages to Apache Kafka and consumes them from it.
//
// An application needs it only to consume, or to run a relay in its own process. Start with
// [OpenPublisher] and [OpenConsumer]. Pass the publisher to postrider.Topic.Publish or a
// relay.Route, and the consumer to postrider.Handler.From or inbox.Inbox.Consume:
//
//	publisher, closePublisher, err := kafkabroker.OpenPublisher("kafka://localhost:9092/orders")
//
//	consumer, closeConsumer, err := kafkabroker.OpenConsumer(
//		"kafka://localhost:9092/orders?group=billing", kafkabroker.ConsumerConfig{})
//
// # How a message looks in Kafka
//
// The record's value is the payload, byte for byte. An empty payload is an empty value. It is
// null only with PublisherConfig.Tombstones. The record's key is Message.Key in UTF-8, or
// null if Message.Key is empty; see also PublisherConfig.BinaryKeys. Everything else is in headers:
//
//	postrider-id        Message.ID
//	postrider-topic     Message.Topic
//	EventType           Message.Type
//	content-type        Message.ContentType
//	(header names)      the headers, one each
//	postrider-headers   all headers as one JSON object, if one of them has no name
//	                    or the name of one of the above
//
// Empty fields have no header. The record's timestamp is the time of publishing. NotBefore,
// Expires and CreatedAt belong to the outbox and are not sent.
//
// A table that `postrider adopt` has taken over from Debezium is the exception. Its messages have
// the header postrider-debezium, and their records are those that Debezium would make.
//
// # Order
//
// Messages with the same key go to the same partition of a topic. The partition is chosen with the
// hash (Murmur2) that Kafka's own clients use. If the topic's number of partitions is increased,
// keys move to other partitions. Then the order of a key holds only within each partition. Messages
// without a key are spread over all partitions. The Consumer handles the messages of a key
// sequentially.
//
// # Durability and duplicates
//
// Kafka acknowledges a message once all in-sync replicas have it. The topic's min.insync.replicas
// is the minimum number of those.
//
// The producer is idempotent: if the client sends a record again after a connection broke,
// Kafka stores it once. If a Publish gave up because its context ended, Kafka may still store
// its records. If the message is then published again, it is there twice. An old record never
// appears behind later ones of its partition. The client begins a new producer epoch whenever
// it gives up, and the broker refuses records of the old epoch.
//
// # Messages that Kafka refuses
//
// A topic limits the size of a record batch (max.message.bytes, a little over 1 MB by default).
// A larger message fails permanently. Other messages of its batch do not fail: the Publisher
// splits a refused batch into halves and sends them again, until it has found the message that
// causes the error.
//
// The Publisher creates no topics. If a topic is missing, the messages wait and an alarm is raised.
// If a placeholder ({topic}, {key} or {type}) produced the name of the topic, the message fails
// instead.
//
// A topic also refuses records whose timestamp is too far ahead (message.timestamp.after.max.ms, an
// hour by default since Kafka 4). The timestamp is the time of publishing. So if a topic refuses
// all of them, the clock of the machine is wrong: the messages wait, and an alarm is raised.
//
// # Dead letters
//
// Kafka has no dead letters. The Consumer publishes a message to another topic (<topic>.dlq) if
// it cannot be decoded, if its handler returned a permanent error, or if it failed
// MaxDeliveries times. The dead letter is the original record with the headers postrider-error,
// postrider-source-topic, postrider-source-partition, postrider-source-offset and
// postrider-deliveries. The topic must exist, and must accept slightly larger records than the
// original topic. Until it does, the message stays where it is, and the Consumer logs an alarm.
//
// # Connections and permissions
//
// A Publisher uses the caller's client, which reconnects by itself. A Consumer creates its own
// client from the given options, since each member of a group needs its own client. OpenPublisher
// and OpenConsumer create the client from a URL:
//
//	kafka://user:password@host:9092,host2:9092/topic?tls=true&sasl=scram-sha-512
//
// OpenPublisher lists the other authentication methods: OAuth, and IAM on Amazon MSK.
//
// A publisher needs WRITE and DESCRIBE on the topics. Before Kafka 2.8 it also needs
// IDEMPOTENT_WRITE on the cluster. A consumer needs READ and DESCRIBE on its topics, READ on
// the group, and WRITE on the dead-letter topics.
//
// # Fencing
//
// A relay may lose its lease without knowing it, because it was paused or its packets were
// late. With every broker, such a relay may still store the messages that it had in flight.
// With a transactional id, Kafka refuses them: see Publisher.Fence. The relay then publishes
// each batch in a transaction. A shard has one transaction at a time.
//
// Consumers must read only committed records (isolation.level=read_committed), as a Consumer does.
// Other consumers also see the refused records. If a relay leaves a transaction open, consumers
// wait until the next owner of its shard publishes, for at most 40 seconds. The end of a
// transaction uses up an offset, so tools that subtract offsets count one or more records too many.
//
// Fencing also needs WRITE on the transactional ids that begin with the configured one, and
// Kafka 2.5 or newer.
//
// # Tests
//
// The tests run on Apache Kafka 4.3, with one node and with three. Injected errors come from kfake,
// the in-memory broker of the client library.
package kafkabroker
