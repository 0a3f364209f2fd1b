// Package origin tells a sequence of PostgreSQL from all its copies. After a failover or a restore,
// a copy gives the same numbers to other messages.
package origin

// SQL returns an expression for the origin of a sequence, which is a bigint. sequence is an
// expression for its OID.
//
// The path of the sequence's file differs in another database, and after ALTER SEQUENCE or
// TRUNCATE … RESTART IDENTITY. The start time differs on another server.
func SQL(sequence string) string {
	return `hashtextextended(pg_relation_filepath(` + sequence + `), (date_part('epoch', pg_postmaster_start_time()) * 1000000)::bigint)`
}
