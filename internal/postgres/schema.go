package postgres

import (
	"fmt"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/pgreplication"
)

// DefaultSchema is the schema of the tables, unless a setting names another one.
const DefaultSchema = "postrider"

// Schema is the name of the schema that holds the tables. The name is case-sensitive. The zero
// value means DefaultSchema.
type Schema string

// Name returns the schema's name. For the zero value it returns DefaultSchema.
func (s Schema) Name() string {
	if s == "" {
		return DefaultSchema
	}
	return string(s)
}

// Validate returns an error if the name is not a valid schema name.
func (s Schema) Validate() error {
	name := s.Name()
	switch {
	case len(name) > 63:
		return fmt.Errorf("schema name %q has %d bytes: PostgreSQL allows at most 63", name, len(name))
	case strings.HasPrefix(name, "pg_"):
		return fmt.Errorf("schema name %q: names that begin with pg_ are reserved for PostgreSQL", name)
	case !utf8.ValidString(name) || strings.ContainsRune(name, 0):
		return fmt.Errorf("schema name %q is not valid text", name)
	}
	return nil
}

// Quoted returns the schema's name as an SQL identifier.
func (s Schema) Quoted() string { return pgx.Identifier{s.Name()}.Sanitize() }

// Table returns the name of a table or function of the schema as an SQL identifier.
func (s Schema) Table(name string) string { return pgx.Identifier{s.Name(), name}.Sanitize() }

// LogName returns the name of a shard's message table.
func LogName(shard int) string { return fmt.Sprintf("log_%d", shard) }

// Log returns the name of a shard's message table as an SQL identifier.
func (s Schema) Log(shard int) string { return s.Table(LogName(shard)) }

// LogSequence returns the name of the sequence that numbers a shard's messages, as an SQL
// identifier.
func (s Schema) LogSequence(shard int) string { return s.Table(LogName(shard) + "_seq") }

// SQL fills in a statement: {s} becomes the schema.
func (s Schema) SQL(statement string) string {
	return strings.ReplaceAll(statement, "{s}", s.Quoted())
}

// LogSQL expands the placeholders in a statement on one shard's message table. {s} becomes the
// schema, {log} the table and {seq} its sequence. {logname} and {seqname} become the names of the
// last two as SQL literals. {shard} becomes the shard's number, and {origin} an expression for
// Cursor.Origin.
func (s Schema) LogSQL(statement string, shard int) string {
	// Building a strings.Replacer would cost more than sending the statement.
	var filled strings.Builder
	filled.Grow(2 * len(statement))
	for part := range strings.SplitAfterSeq(statement, "}") {
		at := max(strings.LastIndexByte(part, '{'), 0)
		filled.WriteString(part[:at])
		filled.WriteString(s.fill(part[at:], shard))
	}
	return filled.String()
}

// fill returns the value of a placeholder of LogSQL. It returns any other text as it is.
func (s Schema) fill(text string, shard int) string {
	switch text {
	case "{s}":
		return s.Quoted()
	case "{log}":
		return s.Log(shard)
	case "{seq}":
		return s.LogSequence(shard)
	case "{logname}":
		return s.logLiteral(shard)
	case "{seqname}":
		return s.sequenceLiteral(shard)
	case "{shard}":
		return strconv.Itoa(shard)
	case "{origin}":
		return pgreplication.OriginSQL(s.sequenceLiteral(shard) + "::regclass")
	}
	return text
}

// shardsUpTo returns the numbers of n shards, from 0.
func shardsUpTo(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

func quoteLiteral(text string) string { return strings.ReplaceAll(text, "'", "''") }
