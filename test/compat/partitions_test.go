package compat

import (
	"testing"
)

// The migration records the partitions that an earlier release has captured.
func TestAPartitionOfAReleasedCaptureIsRestored(t *testing.T) {
	only(t, seventh, func(t *testing.T, version, kind string) {
		db := released(t, version, kind)
		handle := connect(t, db)
		column(t, handle, `CREATE TABLE visits (id int PRIMARY KEY) PARTITION BY RANGE (id)`)
		column(t, handle, `CREATE TABLE visits_rest PARTITION OF visits DEFAULT`)
		column(t, handle, `SELECT postrider.capture('visits', 'visits', '{}')`)
		succeed(t, db, "migrate", "up")

		column(t, handle, `DROP TABLE visits_rest`)
		column(t, handle, `CREATE TABLE visits_rest PARTITION OF visits DEFAULT`)
		printed(t, db, `ERROR: .*captured table public.visits has the partition \S*visits_rest, which was restored`)
	}, "postgres")
}
