package postgres

import (
	_ "embed" // for roles.sql
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"text/template"

	"github.com/jackc/pgx/v5"
)

//go:embed roles.sql
var rolesText string

// Roles are the names of the roles that Postrider uses on a schema. An empty name selects the
// default.
type Roles struct {
	Owner    string // owns the schema and migrates it; default postrider_owner
	Writer   string // enqueues; default postrider_writer
	Relay    string // publishes; default postrider_relay
	Viewer   string // reads; default postrider_viewer
	Operator string // reads, and changes messages and routes; default postrider_operator
	Consumer string // records what it has handled; default postrider_consumer
}

// list returns all names, with the defaults filled in. The owner comes first.
func (r Roles) list() []string {
	names := []string{r.Owner, r.Writer, r.Relay, r.Viewer, r.Operator, r.Consumer}
	for i, kind := range []string{"owner", "writer", "relay", "viewer", "operator", "consumer"} {
		if names[i] == "" {
			names[i] = "postrider_" + kind
		}
	}
	return names
}

// unsafeInScript reports whether a name could end a comment or a quoted part of the script.
func unsafeInScript(name string) bool {
	return strings.ContainsAny(name, "\r\n") || strings.Contains(name, "$roles$")
}

func (r Roles) validate() error {
	var errs []error
	names := r.list()
	for i, name := range names {
		switch {
		case Schema(name).Validate() != nil || unsafeInScript(name) || name == "public" || name == "none":
			errs = append(errs, fmt.Errorf("%q cannot be the name of a role", name))
		case slices.Index(names, name) < i:
			errs = append(errs, fmt.Errorf("two roles have the name %q", name))
		}
	}
	return errors.Join(errs...)
}

// RolesScript returns the SQL that creates the roles. pgstore.RolesScript documents it.
func RolesScript(opts Options, roles Roles) (string, error) {
	errs := []error{opts.validate(), roles.validate()}
	if name := opts.Schema.Name(); name == "public" || unsafeInScript(name) {
		errs = append(errs, fmt.Errorf("schema %q: roles need a schema that has nothing but the outbox", name))
	}
	if err := errors.Join(errs...); err != nil {
		return "", err
	}
	shards, err := opts.shards(0)
	if err != nil {
		return "", err
	}
	var logs, sequences, quoted, literals []string
	for shard := range shards {
		logs = append(logs, opts.Schema.Quoted()+fmt.Sprintf(".log_%d", shard))
		sequences = append(sequences, opts.Schema.Quoted()+fmt.Sprintf(".log_%d_seq", shard))
	}
	for _, name := range roles.list() {
		quoted = append(quoted, pgx.Identifier{name}.Sanitize())
		literals = append(literals, "'"+quoteLiteral(name)+"'")
	}
	h, err := knownMigrations()
	if err != nil {
		return "", err
	}
	functions, err := h.functions(opts.Schema, shards)
	if err != nil {
		return "", err
	}
	signatures := slices.Sorted(maps.Keys(functions))
	// named returns our functions with these names, for a GRANT.
	named := func(names string) string {
		var list []string
		for _, signature := range signatures {
			if slices.Contains(strings.Fields(names), functions[signature].name) {
				list = append(list, opts.Schema.Quoted()+"."+signature)
			}
		}
		return strings.Join(list, ",\n\t")
	}
	relations, _ := expectedObjects(shards)
	relations = append(relations, "meta", "audit_id_seq")
	var tables []string
	for _, name := range relations {
		if !strings.HasSuffix(name, "_seq") && name != "capture_last" && name != "wake_budget" {
			tables = append(tables, opts.Schema.Quoted()+"."+name)
		}
	}
	t, err := parseTemplate("roles.sql", rolesText, template.FuncMap{"functions": named})
	if err != nil {
		return "", err
	}
	return fillTemplate(t, map[string]any{
		"Begin": opts.begin(), "End": opts.end(), "Schema": opts.Schema.Quoted(), "SchemaLiteral": quoteLiteral(opts.Schema.Quoted()),
		"KeyType": quoteLiteral(opts.Schema.Quoted() + "." + FirstCountType(shards)), "LaterCounts": laterCountsSQL, "IsAdded": isAddedSQL,
		"Logs": logs, "LogList": strings.Join(logs, ", "), "SequenceList": strings.Join(sequences, ", "),
		"Relations": "'" + strings.Join(relations, "', '") + "'", "Functions": "'" + strings.Join(signatures, "',\n\t\t'") + "'", "Latest": len(h), "TableList": strings.Join(tables, ", "),
		"Literals": literals, "All": strings.Join(quoted[1:], ", "), "AllLiteral": quoteLiteral(strings.Join(quoted[1:], ", ")),
		"Owner": quoted[0], "Writer": quoted[1], "Relay": quoted[2], "Viewer": quoted[3], "Operator": quoted[4], "Consumer": quoted[5],
	})
}
