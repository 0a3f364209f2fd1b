// Package stored defines values that are in users' databases, and that several packages write or read:
// the shard of a key, the name of a lease's owner, the marks of an erased message,
// and the key and lifetime of an inbox record.
//
// Older releases have stored them, so their forms must not change.
package stored

import (
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"
	"time"
)

// Shard returns the shard of a key. It never changes: it is the first four bytes of the key's
// SHA-256, big-endian, without the top bit, modulo the number of shards. An empty key gets a
// random shard. The SQL function shard_of computes the same.
func Shard(key string, shards int) int {
	if key == "" {
		return rand.IntN(shards)
	}
	sum := sha256.Sum256([]byte(key))
	return int(binary.BigEndian.Uint32(sum[:])&0x7fffffff) % shards
}

// Package erasure sets these marks.

// ErasedContentType is the content type of an erased message. The stores' triggers have the same text.
const ErasedContentType = "application/x.postrider.erased"

// ErasedExpires is when an erased message has expired. No clock is set back so far. Lists have no content
// type, so the microseconds tell an erased message from any other that has expired.
var ErasedExpires = time.Date(2000, time.January, 1, 0, 0, 0, 373_733_000, time.UTC)

// ErasedError replaces the errors that relays report, for a short time after an erasure. The stores have the same text.
const ErasedError = "(hidden by an erasure)"
