package storage

import "errors"

// ErrHeld means that another relay holds the lease on this shard of the route.
var ErrHeld = errors.New("another relay holds this shard of the route")

// ErrFenced means that the lease is lost: another relay has taken it, perhaps after it expired,
// or an operator revoked it by erasing or discarding messages. The call changed nothing, and no
// later call on this Lease will change anything.
var ErrFenced = errors.New("the lease was lost: another relay took this shard of the route, or messages in it were erased or discarded")

// ShardError is an error about one shard of a route, from a store that is otherwise healthy. An
// operator must fix the cause. The relay logs each ShardError. It logs other errors once for
// all shards, because a store that is unavailable fails every shard.
type ShardError struct{ Err error }

func (e *ShardError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *ShardError) Unwrap() error { return e.Err }

// UnreachableError is the error of a store without a connection to its database. The relay
// logs that the database cannot be reached, and tries again.
type UnreachableError struct{ Err error }

func (e *UnreachableError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *UnreachableError) Unwrap() error { return e.Err }
