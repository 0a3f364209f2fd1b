// Package spill knows which messages a relay has spilled from memory, and decides which to spill or bring back.
//
// A hot key, a busy tenant, a burst of refused messages or a slow destination would in the end take all
// the memory for messages in flight. The route would stop reading, and the others would get nothing. So each
// key and flow that moves slowly keeps its fair share, and the rest is evicted:
//
//   - Most messages are deferred. They stay unsettled in their lease, which writes nothing.
//   - The others are parked in the store.
//
// A Record has the messages of one lease, and Capacity limits the spilled messages of a route. Plan makes the
// decisions. Memory is measured in slots: a message takes one, and a large one takes several.
//
// The package does no I/O, reads no clock, starts no goroutine and has no lock.
package spill
