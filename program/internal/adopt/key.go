package adopt

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/text/shellword"
)

// chooseKey replaces a guessed key column that is always empty with one that has values.
func (p *Plan) chooseKey(ctx context.Context, tx pgx.Tx) error {
	key := p.mapping["key"]
	if !key.guessed || key.column == nil || len(key.path) > 0 {
		return nil
	}
	candidates := []*column{key.column}
	for _, name := range partNamed("key").usual {
		if c := p.table.like(name); c != nil && c != key.column {
			candidates = append(candidates, c)
		}
	}
	for _, c := range p.table.columns {
		if c.likeKey() && c != key.column {
			candidates = append(candidates, c)
		}
	}
	var rows, filled int
	for _, c := range candidates {
		if err := tx.QueryRow(ctx, fmt.Sprintf("SELECT count(*), count(nullif(%s, '')) FROM %s AS r", c.escaped(), p.sample)).Scan(&rows, &filled); err != nil {
			return err
		}
		if filled == 0 {
			continue
		}
		if c != key.column {
			p.mapping["key"] = source{column: c, guessed: true}
			p.note("Column %s is the key, because column %s is empty in all sampled rows.", c.Name, key.column.Name)
		}
		return nil
	}
	if rows > 0 {
		p.note("Column %s is empty in all sampled rows. Messages without a key are sent in no particular order. To use another key, add %s", key.column.Name, p.suggestKeys(nil))
	} else if len(candidates) > 1 {
		p.note("No row shows whether the application fills column %s. If it does not, add --map %s", key.column.Name, shellword.Quote("key="+candidates[1].Name))
	}
	return nil
}

// checkKey notes if messages would have no key, and suggests some.
func (p *Plan) checkKey(ctx context.Context, tx pgx.Tx, m mapping) error {
	key := m["key"]
	document := key.column
	if key.none() {
		document = m["payload"].column
	} else if len(key.path) == 0 {
		return nil
	}
	fields, err := p.sampleFields(ctx, tx, document)
	if err != nil {
		return err
	}
	switch wanted := document.Name + "." + strings.Join(key.path, "."); {
	case key.none():
		p.note("The messages have no key, so they are sent in no particular order. To keep an order, name a key: %s", p.suggestKeys(fields))
	case len(fields) > 0 && !slices.Contains(fields, wanted):
		p.note("The first rows have no field %s. Such rows have no key, and are sent in no particular order. Perhaps you mean: %s", wanted, p.suggestKeys(fields))
	}
	return nil
}

// sampleFields returns the fields of the JSON in the first rows, as --map names them.
func (p *Plan) sampleFields(ctx context.Context, tx pgx.Tx, c *column) ([]string, error) {
	documents, err := texts(ctx, tx, fmt.Sprintf("SELECT coalesce(left(%s, 100000), '') FROM %s AS r LIMIT 100", c.escaped(), p.Source))
	found := map[string]bool{}
	var add func(name string, value any)
	add = func(name string, value any) {
		switch value := value.(type) {
		case string, float64:
			found[name] = true
		case map[string]any:
			for field, inner := range value {
				add(name+"."+field, inner)
			}
		}
	}
	for _, text := range documents {
		var object map[string]any
		if json.Unmarshal([]byte(text), &object) == nil {
			add(c.Name, object)
		}
	}
	return slices.Sorted(maps.Keys(found)), err
}

// suggestKeys returns flags for the first columns and fields that look like ids.
func (p *Plan) suggestKeys(fields []string) string {
	var names, flags []string
	for _, c := range p.table.columns {
		if c != p.mapping["id"].column && c.is(idTypes...) && !c.Unique { // a unique key orders nothing
			names = append(names, c.Name)
		}
	}
	names = slices.DeleteFunc(append(names, fields...), func(name string) bool { return !strings.HasSuffix(strings.ToLower(name), "id") })
	if len(names) == 0 {
		names = slices.Concat(fields, []string{"COLUMN", "COLUMN.FIELD"})
	}
	for _, name := range names[:min(len(names), 4)] {
		flags = append(flags, "--map "+shellword.Quote("key="+name))
	}
	return strings.Join(flags, " or ")
}
