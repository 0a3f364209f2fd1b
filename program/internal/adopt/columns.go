package adopt

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/adopted"
	"github.com/postrider/postrider/outbox"
)

// layoutSQL has the parts of the script that depend on the table's columns. The expressions use
// the row r. None of them may fail, because that would fail the application's INSERT.
type layoutSQL struct {
	ID, Topic, Key, Type, Payload, ContentType, Headers string

	NotBefore string   // may be empty
	Renewed   string   // the condition on OLD and NEW for an UPDATE that asks to send the row; may be empty
	Status    string   // the status column as text; may be empty
	State     string   // 'pending', 'sent', 'failed' or 'other'
	Problems  []string // WHEN clauses, each with the reason for which a row is refused
	Parses    []string // the types of the columns that the function json has to read
	Mark      []string // the statements of the function mark
	IDColumn  string
}

// fromColumns plans the layout that --map and the names of the columns describe.
func (p *Plan) fromColumns(ctx context.Context, tx pgx.Tx, o Options) error {
	m, err := parseMapping(p.table, o.Map, p.previous)
	if err != nil {
		return err
	}
	p.mapping = m
	if err := p.checkFramework(m); err != nil {
		return err
	}
	for _, name := range []string{"id", "payload"} {
		if m[name].none() {
			return p.askForColumn(ctx, tx, name)
		}
	}
	if m["topic"].none() {
		m["topic"] = source{constant: p.table.bare, guessed: true}
		if i := slices.IndexFunc(p.table.columns, func(c *column) bool { return c.named(placeName) }); i >= 0 {
			p.note("All messages get the same topic, but column %s may hold the destination of each row. To use a column, add --map topic=COLUMN.", p.table.columns[i].Name)
		}
	}
	p.Topic = m["topic"].constant
	if err := p.chooseKey(ctx, tx); err != nil {
		return err
	}
	if topic := m["topic"]; topic.unquoted {
		p.note("There is no column %s, so that name is used as the topic of all messages.", topic.constant)
	}
	for _, name := range []string{"id", "topic", "key", "type", "payload", "headers"} {
		if len(m[name].constant) > outbox.MaxTopic {
			return refuse("use a shorter value", "--map %s: the constant has more than %d bytes", name, outbox.MaxTopic)
		}
		p.part(name, m[name])
	}
	p.setID(m["id"].column)
	p.setPayload(m["payload"])
	if err := p.decodePayload(m); err != nil {
		return err
	}
	p.sql.Topic, p.sql.Key, p.sql.Type = p.text(m["topic"]), p.text(m["key"]), p.text(m["type"])
	if s := m["content_type"]; !s.none() {
		p.part("content_type", s)
		p.sql.ContentType = fmt.Sprintf("coalesce(%s, %s)", p.text(s), p.sql.ContentType)
	}
	if err := p.decideRiskyParts(ctx, tx); err != nil {
		return err
	}
	if err := p.planZone(ctx, tx, m); err != nil {
		return err
	}
	if s := m["not_before"]; !s.none() {
		p.part("not_before", s)
		p.refuseRow(s.column.sql()+" > '2200-01-01'", aboutColumn(s.column.Name)+"is after the year 2200")
		p.sql.NotBefore = fmt.Sprintf("CASE WHEN %[1]s > '2200-01-01' THEN NULL WHEN %[2]s > now() THEN %[2]s END", s.column.sql(), instant(s.column, p.zone))
	}
	p.setHeaders(m)
	if err := p.notePrefixedColumns(ctx, tx); err != nil {
		return err
	}
	if err := p.checkKey(ctx, tx, m); err != nil {
		return err
	}
	return p.planStatus(ctx, tx, m)
}

func (p *Plan) setID(c *column) {
	p.id, p.sql.IDColumn, p.sql.ID = c, c.quoted(), c.sql()
	if !c.is("uuid") {
		p.sql.ID, p.Salted = p.messageID(p.Object("salt")+"()", c.sql()+"::text"), true
	}
}

// messageID returns the id that the function read gives a row, whose own id is given as text. It is
// a hash, unless the text is a UUID. ids.go explains both.
func (p *Plan) messageID(salt, text string) string {
	hash := hashSQL(salt, text)
	if !p.id.is(textTypes...) {
		return hash
	}
	return fmt.Sprintf(`CASE WHEN %[1]s COLLATE "C" ~* '^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$' THEN %[1]s::uuid ELSE %s END`, text, hash)
}

func (p *Plan) setPayload(s source) {
	p.sql.Payload, p.sql.ContentType = "convert_to("+p.text(s)+", 'UTF8')", literal(outbox.DefaultContentType)
	switch {
	case len(s.path) > 0:
		p.refuseRow(p.json(s)+" IS NULL", "there is no "+s.String())
		if !s.column.is("jsonb") { // the function json would drop the character
			p.refuseRow("position("+literal(`\u0000`)+" IN "+s.column.escaped()+") > 0", aboutColumn(s.column.Name)+"has a NUL character")
		}
	case s.column.is("bytea"):
		p.sql.Payload, p.sql.ContentType = s.column.sql(), "'application/octet-stream'"
	}
}

func (p *Plan) decodePayload(m mapping) error {
	how := strings.ToLower(m["decode"].constant)
	if !m.gives("decode") && m["payload"].column.is("oid") {
		how = "large_object"
		m["decode"] = source{constant: how, guessed: true}
	}
	switch how {
	case "":
	case "large_object":
		object := largeObject(p.text(m["payload"])) + " AND pg_has_role(lomowner, 'USAGE')"
		p.part("decode", how)
		p.refuseRow("NOT EXISTS (SELECT "+object+")", "the payload is not the number of a large object whose owner's privileges the trigger has")
		p.sql.Payload = fmt.Sprintf("(SELECT lo_get(oid, 0, %d) %s)", outbox.MaxPayload+1, object)
	case "base64":
		text := "(" + p.text(m["payload"]) + ")"
		valid := fmt.Sprintf("(%[1]s ~ '^[A-Za-z0-9+/]*={0,2}$' AND length(%[1]s) %% 4 = 0)", text)
		p.part("decode", how)
		p.refuseRow("NOT "+valid, "the payload is not base64")
		p.sql.Payload = fmt.Sprintf("CASE WHEN %s THEN decode(%s, 'base64') END", valid, text)
	default:
		return refuse("use base64 or large_object", "--map decode: unknown encoding %q", how)
	}
	return nil
}

// largeObject returns FROM and WHERE for the large object whose number is a text.
func largeObject(text string) string {
	return fmt.Sprintf("FROM pg_largeobject_metadata WHERE oid = CASE WHEN (%[1]s) ~ '^[0-9]{1,10}$' THEN least((%[1]s)::int8, 4294967295)::oid END", text)
}

func (p *Plan) setHeaders(m mapping) {
	var objects []string
	if s := m["headers"]; !s.none() {
		value := p.json(s)
		p.refuseRow("jsonb_typeof("+value+") NOT IN ('object', 'null') AND "+value+" <> '[]'", "the headers are not a JSON object") // PHP writes no headers as []
		objects = append(objects, fmt.Sprintf("CASE WHEN jsonb_typeof(%[1]s) = 'object' THEN %[2]s(%[1]s) ELSE '{}' END", value, p.Object("headers")))
	}
	for _, part := range slices.Sorted(maps.Keys(m)) {
		if name, ok := strings.CutPrefix(part, headerPart); ok && !m[part].none() {
			p.part(part, m[part])
			objects = append(objects, fmt.Sprintf("jsonb_strip_nulls(jsonb_build_object(%s, %s))", literal(name), p.text(m[part])))
		}
	}
	if !p.id.is("uuid") {
		objects = append(objects, fmt.Sprintf("jsonb_build_object('%s', %s::text)", adopted.IDHeader, p.id.sql()))
	}
	p.sql.Headers = "(" + cmp.Or(strings.Join(objects, " || "), "NULL") + ")::json"
}

// text returns a source as text. No setting of the session changes it.
func (p *Plan) text(s source) string {
	switch {
	case s.column == nil:
		return literal(s.constant)
	case len(s.path) > 0:
		return p.json(s) + " #>> '{}'"
	case s.column.is("bytea"):
		return p.Object("utf8") + "(" + s.column.sql() + ")"
	case s.column.is(slices.Concat(idTypes, jsonTypes, []string{"enum", "bool"})...):
		return s.column.sql() + "::text"
	}
	return p.Object("text") + "(" + s.column.sql() + ")"
}

// json returns a source as jsonb.
func (p *Plan) json(s source) string {
	value := s.column.sql()
	if !s.column.is("jsonb") {
		kind := "text"
		if s.column.is("bytea") {
			kind = "bytea"
		}
		if !slices.Contains(p.sql.Parses, kind) {
			p.sql.Parses = append(p.sql.Parses, kind)
		}
		given := value + "::" + kind
		value = p.Object("json") + "(" + given + ")"
		p.refuseRow(given+" <> '' AND "+value+" IS NULL", aboutColumn(s.column.Name)+"is not valid JSON")
	}
	for _, name := range s.path {
		value += " -> " + literal(name)
	}
	return value
}

// readsVirtualColumn reports whether a message depends on a virtual generated column. Such a column
// is NULL in a trigger's row, so the trigger has to compute it:
// https://www.postgresql.org/docs/18/trigger-definition.html
func (p *Plan) readsVirtualColumn() bool {
	s := p.sql
	read := strings.Join(append([]string{s.ID, s.Topic, s.Key, s.Type, s.Payload, s.ContentType, s.Headers, s.NotBefore, s.State}, s.Problems...), " ")
	return slices.ContainsFunc(p.table.columns, func(c *column) bool { return c.Virtual && strings.Contains(read, c.sql()) })
}
