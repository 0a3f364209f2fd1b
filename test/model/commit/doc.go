// Package commit is a model of the trigger commit_order, which makes a key's messages follow their
// commits on PostgreSQL. docs/design/storage.md describes it. The tests visit every state. Each rule
// has a planted mistake, which shows that the rule is needed.
//
// # What is in it
//
// Up to three transactions enqueue messages of two keys, before or after they lock one row. They may
// roll back until their commit is in the write-ahead log. It becomes visible in a later step.
//
// A commit begins with the check: it looks for a visible message with one of its keys and a higher
// number. If there is one, it draws a new number for each of its messages of that key, and emits the
// notice, which is not transactional. Each of these is a step. The move is an UPDATE, so the stream
// has only the old numbers.
//
// One relay polls the tail, reads pages that may be full, looks for its gaps, and gives up dead ones.
// It may follow the stream at any time, and joins it as internal/postgres/poll/feed.go does. Polls go on beside
// the stream. The stream may lag or break. At a notice, the relay drops its queue and leaves.
//
// # What is checked
//
//   - If a transaction could see another's commit before its own began, or when it got the row's lock,
//     its messages are sent after the other's of the same key.
//   - A transaction's messages of one key are sent in the order of their enqueueing.
//   - No message is sent twice, or counts as sent without being sent.
//   - From every state, each committed message can be sent, all gaps can end, and the relay can join
//     the stream. That needs no rollback and no break of the stream.
//
// # What is left out
//
// There is one shard and one route. Reading and sending are one step. Leases, parked messages,
// failovers and the proof that a gap is dead are in package model. Transactions run at READ COMMITTED
// and have no savepoints. Waking is left out, because it only brings a poll forward.
package commit
