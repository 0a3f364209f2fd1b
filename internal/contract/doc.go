// Package contract names what our packages expect of each other beyond the public API: optional
// interfaces, context values and error marks. It is outside the compatibility promise.
//
// relay, inbox and all adapters import it. So it imports only outbox, uuid, and two packages that word errors. A type
// parameter stands for a type that it cannot import. What only PostgreSQL's packages expect of a pool is in package postgres.
//
// # Optional interfaces
//
// An implementation asserts them at compile time. Otherwise a changed signature would silently turn
// the feature off.
//
// The relay finds those of an outbox.Publisher through Unwrap, with wrap.As. For
// the others only the outermost value counts. One more, overview.Fleet, is declared beside the types
// of the dashboard that it returns.
//
// # Context values
//
// A handler's call has one, the Call. A wrapper must pass on the context that it was given, or one derived
// from it.
package contract
