// Package migration reads the migration files of SQLite and MySQL, and compares them with the
// version of a database's tables.
package migration

import (
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strconv"
	"strings"
)

// History is all migrations, in their order. The tables have version n after the first n
// migrations. Programs of the version before keep running during a migration. The type history of
// package pgstore says what a migration may do meanwhile.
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
