// Package split is a model of "postrider reshard", which splits a shard into a parent and a child
// while writers go on. The tests visit every state. Each rule has a planted mistake, which shows
// that the rule is needed.
//
// # What is in it
//
// One key stays in the parent, and one moves to the child. Each has a writer, whose transactions
// insert one message each, and commit or roll back. A writer may use the old shard count forever.
// An insert locks its table and draws a number. Then the parent's trigger, forward_message, takes
// the gate in shared mode, reads the shard count, and forwards the row if its key has moved.
//
// The split first commits the trigger. Then it stops the relays, and does the rest in one
// transaction. Any number of times, it reads the tail while no writer holds the parent, and moves
// the rows up to that watermark. Then it takes the gate exclusively, moves the remaining rows, gives
// the child the parent's tail and cursor, and commits the new count. It may crash at any point.
//
// One route reads each shard as docs/design/storage.md describes. It does not wait for a missing
// number up to the last watermark, which the split records as final.
//
// # What is checked
//
//   - No message is sent twice or counts as sent without being sent.
//   - The messages of a key are in one shard, and are sent in their order.
//   - No shard has two rows with one number.
//   - From every state, the split can end and every committed message can be sent. That needs no
//     rollback and no crash, so there is no deadlock. It also holds if a crashed split is abandoned.
//
// # What is left out
//
// Sending and settling are one step. Leases, parked messages, failovers and the proof that a gap is
// dead are in package model. Locks have no queues, and no transaction has several messages.
// The trigger reads the latest committed count, which a query at REPEATABLE READ would not.
package split
