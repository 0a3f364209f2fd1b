// Package migration reads the migration files of SQLite and MySQL, and compares them with the
// version of a database's tables.
package migration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strconv"
	"strings"

	"github.com/postrider/postrider/internal/storage/outdated"
	"github.com/postrider/postrider/internal/storage/sqltx"
)

// History is all migrations, in their order. The tables have version n after the first n
// migrations. Programs of the version before keep running during a migration. The type history of
// package postgres says what a migration may do meanwhile.
type History []Step

// Step is one migration. Its SQL is in NNNN_name.sql, and in NNNN_name.shard.sql, which runs once
// for each shard. The line "-- postrider:compatible_from N" means that programs may go on if they
// know version N or a later one.
type Step struct {
	compatibleFrom int
	Name           string
	Once, PerShard string
}

var compatibleLine = regexp.MustCompile(`(?m)^-- postrider:compatible_from ([0-9]+)$`)

// Read reads the folder migrations. The numbers begin at 1 and have no gaps.
func Read(files fs.FS) (History, error) {
	entries, err := fs.ReadDir(files, "migrations")
	if err != nil {
		return nil, fmt.Errorf("read the migrations: %w", err)
	}
	var all History
	for _, e := range entries { // sorted by name
		if strings.HasSuffix(e.Name(), ".shard.sql") {
			continue
		}
		m, err := readStep(files, e.Name(), len(all)+1)
		if err != nil {
			return nil, fmt.Errorf("read migration %s: %w", e.Name(), err)
		}
		all = append(all, m)
	}
	return all, nil
}

func readStep(files fs.FS, file string, number int) (Step, error) {
	m := Step{Name: strings.TrimSuffix(file, ".sql")}
	if !strings.HasPrefix(m.Name, fmt.Sprintf("%04d_", number)) {
		return m, fmt.Errorf("number %04d is due", number)
	}
	once, err := fs.ReadFile(files, "migrations/"+file)
	if err != nil {
		return m, err
	}
	perShard, err := fs.ReadFile(files, "migrations/"+m.Name+".shard.sql")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return m, err
	}
	m.Once, m.PerShard = string(once), string(perShard)
	compatible := compatibleLine.FindStringSubmatch(m.Once)
	if compatible == nil {
		return m, errors.New("it does not say which version it is compatible_from")
	}
	if m.compatibleFrom, err = strconv.Atoi(compatible[1]); err != nil || m.compatibleFrom < 1 || m.compatibleFrom > number {
		return m, fmt.Errorf("compatible_from %s is not between 1 and its own number", compatible[1])
	}
	return m, nil
}

// CompatibleFrom returns the lowest version that a program must know to use tables of the latest
// version.
func (h History) CompatibleFrom() (from int) {
	for _, m := range h {
		from = max(from, m.compatibleFrom)
	}
	return from
}

// Script returns the SQL of the step.
func (m Step) Script(shards int) string {
	script := "-- " + m.Name + "\n" + m.Once
	for shard := range shards {
		script += strings.ReplaceAll(m.PerShard, "{shard}", strconv.Itoa(shard))
	}
	return script
}

// Script returns the result of build if tables of version from lack a migration.
func (h History) Script(from int, build func() string) (string, error) {
	switch {
	case from < 0 || from > len(h):
		return "", fmt.Errorf("from: the tables have no version %d, only 1 to %d", from, len(h))
	case from == len(h):
		return fmt.Sprintf("-- The tables have the latest version (%d): there is nothing to do.\n", from), nil
	}
	return build(), nil
}

// Version has the fields of each store's type Version, which explains them.
type Version struct {
	Have, Known, CompatibleFrom int
	Pending                     []string
	Shards                      int
}

const versionSQL = `SELECT
	coalesce((SELECT value FROM postrider_meta WHERE name = 'version'), 0),
	coalesce((SELECT value FROM postrider_meta WHERE name = 'compatible_from'), (SELECT value FROM postrider_meta WHERE name = 'version'), 0),
	coalesce((SELECT value FROM postrider_meta WHERE name = 'shards'), 0)`

// NoTables returns the Version of a database without the table postrider_meta.
func (h History) NoTables() Version { return h.complete(Version{}) }

// Version reads the table postrider_meta.
func (h History) Version(ctx context.Context, q sqltx.Querier) (Version, error) {
	var v Version
	if err := sqltx.Value(ctx, q, versionSQL, &v.Have, &v.CompatibleFrom, &v.Shards); err != nil {
		return Version{}, err
	}
	return h.complete(v), nil
}

func (h History) complete(v Version) Version {
	v.Known = len(h)
	for _, m := range h[min(v.Have, v.Known):] {
		v.Pending = append(v.Pending, m.Name)
	}
	return v
}

// Usable returns an error if this program cannot use the tables. It wraps one of the store's errors.
func (v Version) Usable(newer, noTables error) error {
	switch {
	case v.CompatibleFrom > v.Known:
		return fmt.Errorf("%w (they have version %d, this program supports %d)", newer, v.Have, v.Known)
	case len(v.Pending) > 0 && v.Have > 0:
		return &outdated.Error{Missing: v.Pending, Kind: noTables}
	case len(v.Pending) > 0:
		return fmt.Errorf("%w (missing: %v)", noTables, v.Pending)
	}
	return nil
}

// ShardsAfter returns the number of shards after a migration. wanted is 0 if the user has not chosen.
func (v Version) ShardsAfter(wanted, byDefault int) (int, error) {
	if v.Shards != 0 && wanted != 0 && wanted != v.Shards {
		return 0, fmt.Errorf("the outbox was created with %d shards, which cannot be changed to %d", v.Shards, wanted)
	}
	return cmp.Or(v.Shards, wanted, byDefault), nil
}
