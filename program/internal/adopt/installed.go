package adopt

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/internal/transport/debezium"
)

// installed holds the operands of an adopted table's functions, as PostgreSQL prints them. Unlike the
// record, the functions describe the mapping in every release, and follow renamed columns.
type installed struct {
	fields  map[string]operands // of the function read, by the names in messageFields
	mark    operands            // nil if there is no function mark
	deletes bool
}

// messageFields names the fields of the type message.
var messageFields = []string{"id", "topic", "key", "type", "payload", "content_type", "headers", "not_before", "status", "state", "problem"}

// operand is a column or a string literal in an expression.
type operand struct {
	reference
	prefix string // the SQL between the previous operand and this one
}

type operands []operand

const (
	identifierPattern = `"(?:[^"]|"")*"|\w+`

	functionBodiesSQL = `SELECT pg_get_function_sqlbody($1::text::regproc), coalesce(pg_get_function_sqlbody(to_regproc($2)), '')`
)

var (
	// sqlToken matches a column of the parameter r, a column that is set to the current time, a string
	// literal, any other quoted name, or punctuation. In a subquery, r has the function's name before it.
	sqlToken = regexp.MustCompile(`\((?:"?\w+"?\.)?"?r"?\)\.(` + identifierPattern + `)|(` + identifierPattern + `) = \(*"?now"?\(\)|'(?:[^']|'')*'|"(?:[^"]|"")*"|[][(),]`)

	deleteStatement = regexp.MustCompile(`^BEGIN ATOMIC\s+DELETE`)
)

// readInstalled reads only the catalog. The function read must exist.
func readInstalled(ctx context.Context, db adopted.Querier, record *adopted.Table) (*installed, error) {
	var read, mark string
	if err := db.QueryRow(ctx, functionBodiesSQL, record.Object("read"), record.Object("mark")).Scan(&read, &mark); err != nil {
		return nil, fmt.Errorf("read the mapping of %s: %w", record.Source, err)
	}
	fields := parseOperands(read)
	if len(fields) != len(messageFields) {
		return nil, refuse("run --undo, then adopt the table again", "cannot read the mapping of %s, because function %s was modified", record.Source, record.Object("read"))
	}
	in := &installed{fields: map[string]operands{}, mark: slices.Concat(parseOperands(mark)...), deletes: deleteStatement.MatchString(mark)}
	for i, name := range messageFields {
		in.fields[name] = fields[i]
	}
	return in, nil
}

// rename replaces the names of columns.
func (in *installed) rename(names map[string]string) {
	for _, list := range slices.AppendSeq([]operands{in.mark}, maps.Values(in.fields)) {
		for i, o := range list {
			list[i].Column = cmp.Or(names[o.Column], o.Column)
		}
	}
}

// parseOperands returns the operands of each expression in the outermost parentheses.
func parseOperands(sql string) (fields []operands) {
	var field operands
	depth, end := 0, 0
	for _, at := range sqlToken.FindAllStringSubmatchIndex(sql, -1) {
		token, prefix := sql[at[0]:at[1]], strings.ReplaceAll(sql[end:at[0]], `"`, "")
		switch from, to := max(at[2], at[4]), max(at[3], at[5]); {
		case from >= 0:
			field, end = append(field, operand{reference{Column: unquote(sql[from:to])}, prefix}), at[1]
		case token[0] == '\'' && strings.HasSuffix(prefix, " -> ") && field != nil:
			last := &field[len(field)-1]
			last.Path, end = append(last.Path, unquote(token)), at[1]
		case token[0] == '\'':
			field, end = append(field, operand{reference{Constant: unquote(token)}, prefix}), at[1]
		case token == "(" || token == "[":
			depth++
		case token == ")" || token == "]":
			depth--
		case token == "," && depth == 1:
			fields, field, end = append(fields, field), nil, at[1]
		}
	}
	return append(fields, field)
}

// unquote returns the text of an SQL identifier or string literal.
func unquote(token string) string {
	if quote := token[:1]; quote == `"` || quote == "'" {
		return strings.ReplaceAll(token[1:len(token)-1], quote+quote, quote)
	}
	return token
}

// at returns the zero value if there are too few operands.
func (list operands) at(i int) reference {
	if i < len(list) {
		return list[i].reference
	}
	return reference{}
}

func (list operands) columns() operands {
	return slices.DeleteFunc(slices.Clone(list), func(o operand) bool { return o.Column == "" })
}

// literalsAfter returns the string literals that directly follow a keyword.
func (list operands) literalsAfter(keyword string) operands {
	return slices.DeleteFunc(slices.Clone(list), func(o operand) bool { return o.Column != "" || !strings.HasSuffix(o.prefix, keyword+" ") })
}

func (in *installed) isDebeziums() bool {
	return in.fields["headers"].at(0).Constant == debezium.Header
}

// mapping is the inverse of fromColumns. It omits the parts that the functions do not show.
func (in *installed) mapping() map[string]reference {
	m := map[string]reference{"decode": {}, "content_type": {}, "headers": {}}
	for _, name := range []string{"id", "payload", "not_before", "status"} {
		m[name] = in.fields[name].columns().at(0)
	}
	for _, name := range []string{"topic", "key", "type"} {
		m[name] = in.fields[name].at(0)
	}
	for _, o := range in.fields["payload"] {
		if strings.Contains(o.prefix, "lo_get(") {
			m["decode"] = reference{Constant: "large_object"}
		} else if o.Constant == "base64" {
			m["decode"] = o.reference
		}
	}
	if types := in.fields["content_type"]; len(types) > 1 { // the last one is the default
		m["content_type"] = types.at(0)
	}
	for i, o := range in.fields["headers"] {
		if strings.Contains(o.prefix, "jsonb_typeof(") {
			m["headers"] = o.reference
		} else if strings.Contains(o.prefix, "jsonb_strip_nulls(") {
			m[headerPart+o.Constant] = in.fields["headers"].at(i + 1)
		}
	}
	state := in.fields["state"]
	m["abandoned_at"] = state.columns().at(1)
	m["zone"] = slices.Concat(in.fields["not_before"], in.mark).literalsAfter("AT TIME ZONE").at(0)
	if m["status"].Column == "" {
		m["sent_at"] = state.columns().at(0)
		return m
	}
	for i, name := range states {
		m[name] = state.literalsAfter("WHEN").at(i)
	}
	if in.mark != nil {
		m["sent_at"] = in.mark.columns().at(0)
	}
	return m
}

// storedOptions are in the record, so that a repair needs no flags even if the functions are lost.
// Later versions must be able to read them.
type storedOptions struct {
	Map        []string            `json:"map,omitempty"`
	Connector  *debezium.Connector `json:"connector,omitempty"`
	DeleteSent bool                `json:"delete_sent,omitempty"`
	// Mapping has every part, including the guessed and the empty ones. Records of 0.3.0 lack it.
	Mapping map[string]reference `json:"mapping,omitempty"`
	// Unconfirmed lists the parts that 0.3.0 chose by a risky name, until --map names them.
	Unconfirmed []string `json:"unconfirmed,omitempty"`
}

// reference is a source that identifies its column by name.
type reference struct {
	Column   string   `json:"column,omitempty"`
	Path     []string `json:"path,omitempty"`
	Constant string   `json:"constant,omitempty"`
}

func (r reference) String() string {
	if r.Column == "" {
		return "'" + r.Constant + "'"
	}
	return source{column: &column{Name: r.Column}, path: r.Path}.String()
}

func (s source) reference() reference {
	if s.column == nil {
		return reference{Constant: s.constant}
	}
	return reference{Column: s.column.Name, Path: s.path}
}

func readStored(record *adopted.Table) (s storedOptions, err error) {
	if record.Options != nil {
		if err := json.Unmarshal(record.Options, &s); err != nil {
			return s, fmt.Errorf("read the options of route %s: %w", record.Route, err)
		}
	}
	return s, nil
}

// store puts the options and the resulting mapping into the record.
func (p *Plan) store(o Options) (err error) {
	s := storedOptions{Map: o.Map, Connector: p.connector, DeleteSent: o.DeleteSent, Mapping: map[string]reference{}}
	if old := p.previous; old != nil && old.Map != nil {
		s.Map = old.Map
	}
	if p.previous != nil {
		s.Unconfirmed = slices.DeleteFunc(slices.Clone(p.previous.Unconfirmed), func(name string) bool { return hasEntry(o.Map, name) })
	}
	if p.mapping != nil {
		for _, part := range parts {
			s.Mapping[part.name] = reference{}
		}
		for name, from := range p.mapping {
			s.Mapping[name] = from.reference()
		}
		for state, value := range p.values {
			s.Mapping[state] = reference{Constant: value}
		}
		if s.Mapping["zone"] = (reference{Constant: p.zone}); p.zeroTime {
			s.Mapping["pending"] = reference{Constant: "zero"}
		}
	}
	p.Options, err = json.Marshal(s)
	return err
}

func hasEntry(lists []string, name string) bool {
	return regexp.MustCompile(`(?i),\s*` + regexp.QuoteMeta(name) + `\s*=`).MatchString("," + strings.Join(lists, ","))
}

// restore fills the parts that m leaves open from the stored mapping, or else from the stored flags.
// A column may have been dropped if it was guessed, or if it is sent_at.
func (s *storedOptions) restore(t *Table, m mapping) error {
	newStatus := m.gives("status") && s.Mapping != nil && m["status"].reference().Column != s.Mapping["status"].Column
	open := func(name string) bool {
		_, set := m[name]
		return !set && (!newStatus || !slices.Contains(states, name))
	}
	for _, name := range slices.Sorted(maps.Keys(s.Mapping)) {
		r := s.Mapping[name]
		switch c := t.column(r.Column); {
		case !open(name):
		case r.Column == "" || c != nil && partNamed(name).takes(c):
			m[name] = source{column: c, path: r.Path, constant: r.Constant}
		case name == "sent_at":
			m[name] = source{}
		}
	}
	return eachEntry(s.Map, func(name, value string) error {
		if !open(name) {
			return nil
		}
		if err := m.set(t, name, value); name != "sent_at" || err == nil {
			return err
		}
		m[name] = source{}
		return nil
	})
}
