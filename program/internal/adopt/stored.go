package adopt

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/db/adopted"
	"github.com/postrider/postrider/internal/transport/debezium"
)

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
