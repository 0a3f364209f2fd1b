package relay

import (
	"time"

	"github.com/postrider/postrider/internal/storage"
)

// Store holds the messages. Applications get one from mysqlstore.Open or sqlitestore.Open, and pass it on in
// [Config]. For PostgreSQL, pgrelay.New supplies it. Its methods are private to Postrider, and change with each release.
type Store = storage.Store

// Start says where a route begins that has no position in the store yet.
type Start = storage.Start

const (
	StartBeginning = storage.StartBeginning // with the oldest message that still exists
	StartNow       = storage.StartNow       // with the messages that commit from now on
)

// Keep means "forever" in the fields of [Retention] and in Route.InboxRetention.
const Keep time.Duration = storage.Keep

// Retention says how long messages are kept after every route has finished with them. A
// message that a route has not sent yet is never deleted. It has two fields of type time.Duration.
//
// Sent is how long a message is kept after it was due, once every route has sent it or given up on it.
// If it was sent late, the time counts from about when it was sent. An expired or discarded message is
// kept for this long after it expired or was discarded. [Keep] means forever. The shortest duration, 1 ns,
// deletes a message as soon as every route has finished with it. The default is 24 h, or a longer time that
// the relays of another route have set.
//
// Failed is how long a message is kept after it failed. It is kept at least until Sent has
// passed. A failed message that blocks its key stays until an operator acts. The default is [Keep].
type Retention = storage.Retention
