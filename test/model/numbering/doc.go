// Package numbering is a model of the storage protocol of MySQL and MariaDB, where messages get
// their numbers after their commit. docs/design/mysql.md describes the protocol. The tests visit
// every state. Each rule has a planted mistake, which shows that the rule is needed.
//
// # What is in it
//
// Three producers enqueue one message each. They commit, roll back or stay open. Message 2 has
// the key of message 1, and is enqueued after that transaction has ended.
//
// A sequencer lists a batch, locks the counter, and commits the move. It may fail or freeze in between.
// A survey finds arrivals that later lists may skip.
// A relay loads the position, publishes and settles. Somebody may set the counter back.
//
// At any moment a copy of the database is taken, without its open transactions. The old server goes
// on, and what it commits from then on is lost. In a failover, each statement may reach either
// server until the old one stops. In a crash, the copy is the disk: it answers only afterwards.
//
// # What is checked
//
//   - Only committed messages are published, and those of a key first arrive in their order.
//   - No server gives a number twice.
//   - A message that counts as sent was published.
//   - From every state, each message of the surviving server can still be sent and settled.
//     That needs no step of a producer or of a frozen sequencer.
//
// # What is left out
//
// There is one shard and one route. Tokens, parked messages and the broker's errors are in package
// model. Here every relay may act as if it had the lease, which allows more than tokens do.
package numbering
