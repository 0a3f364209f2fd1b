// Package pacing decides when the relay may make its next call. RateLimit enforces a configured rate,
// Pace finds the rate of a destination that answers "too many requests", and StoreBackoff spaces the
// requests to a store that fails.
package pacing
