// Package pgreplication has facts about replication in PostgreSQL: how to tell a sequence from its
// copies, which names a slot may have, and what the setting wal_level means for a stream.
package pgreplication

import "regexp"

// OriginSQL returns an expression for the origin of a sequence, which is a bigint. sequence is an
// expression for its OID.
//
// The origin tells the sequence from all its copies. After a failover or a restore, a copy gives the
// same numbers to other messages.
//
// The path of the sequence's file differs in another database, and after ALTER SEQUENCE or
// TRUNCATE … RESTART IDENTITY. The start time differs on another server.
func OriginSQL(sequence string) string {
	return `hashtextextended(pg_relation_filepath(` + sequence + `), (date_part('epoch', pg_postmaster_start_time()) * 1000000)::bigint)`
}

var slotName = regexp.MustCompile(`^[a-z0-9_]{1,63}$`)

// IsSlotName reports whether PostgreSQL accepts the name for a slot (PostgreSQL documentation,
// "Querying and Manipulating Replication Slots").
func IsSlotName(name string) bool { return slotName.MatchString(name) }

// decodesOnDemand is the first server_version_num that can decode with the level replica. Such a
// server decodes as long as it has a logical slot (PostgreSQL 19 documentation, "Logical Decoding
// Concepts"). Relays stream only with the level logical.
const decodesOnDemand = 190000

// MayDecodeSQL is true if the server could have a stream, now or without a restart.
const MayDecodeSQL = `(current_setting('wal_level') = 'logical' OR current_setting('server_version_num')::int >= 190000)`

// DescribeLevel names a level other than logical, for a message that says why relays do not stream.
// version is the setting server_version_num.
func DescribeLevel(level string, version int) string {
	if level == "replica" && version >= decodesOnDemand {
		return "replica (this server can decode with that, but Postrider's optional streaming needs logical)"
	}
	return level
}
