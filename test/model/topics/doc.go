// Package topics is a model of how a route changes its topics while relays come and go.
// internal/storage/coverage describes the protocol. The tests visit every state. Each rule has a
// planted mistake, which shows that the rule is needed.
//
// # What is in it
//
// There is one cursor. Up to three messages of one key get their numbers, and commit in any order.
// Two relays with different topics subscribe, take the lease, read, park, publish and settle.
// A subscription may expire at any moment, and a lease may be taken from its holder.
// Legacy relays, which predate subscriptions, overwrite the cursor's topics and skip all others.
// A second route may have sent every message.
//
// # What is checked
//
//   - Retention deletes no unsent message that the route owes, and none that no route has sent.
//     A message that is done and cannot be deleted counts as reported. A message is owed if its
//     topic was subscribed at its insert, or was in an up-to-date lease at its commit.
//   - A message that is listed as sent was published.
//   - A message is not overtaken if its topic has been subscribed since its commit, unless a
//     legacy relay has run.
//   - Only legacy relays publish a topic that they lack.
//   - A message whose subscription has expired stops blocking its key.
//
// # What is left out
//
// Rollbacks, broker errors and failovers are in package model. Operators, the retention of legacy
// relays and the assignment of shards to relays are not modelled.
package topics
