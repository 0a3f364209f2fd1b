// Package shardkey maps keys to shards.
package shardkey

import (
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"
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
