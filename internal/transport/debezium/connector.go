package debezium

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/postgres/pgreplication"
	"github.com/postrider/postrider/internal/text/clean"
)

// Connector holds the options of a connector that decide what its records look like.
type Connector struct {
	// These are names of columns. Timestamp may be empty.
	ID, Key, Payload, Type, Timestamp, RouteBy string

	Placements    []Placement
	IgnoreMissing bool // a placement may name a column that does not exist
	Topic         Topic
	Format        Format
	// Assumed names the converters that the connector leaves to the settings of its worker.
	Assumed []string

	Slot, Publication string
}

// Placement is an entry of table.fields.additional.placement.
type Placement struct {
	Column, Name string
	Place        string // header, envelope or partition
}

const (
	router          = "io.debezium.transforms.outbox.EventRouter"
	stringConverter = "org.apache.kafka.connect.storage.StringConverter"
	jsonConverter   = "org.apache.kafka.connect.json.JsonConverter"
)

var binaryConverters = []string{
	"io.debezium.converters.BinaryDataConverter", "io.debezium.converters.ByteArrayConverter", "io.debezium.converters.ByteBufferConverter",
	"org.apache.kafka.connect.converters.ByteArrayConverter",
}

// changesRecords has the beginnings of options that change records. Such an option is refused
// unless ReadConnector uses it.
var changesRecords = []string{
	"table.field", "table.expand.", "table.json.", "route.", "tracing.", "column.mask.", "column.truncate.", "converters", "post.processors",
	"producer.override.partitioner.",
}

// ReadConnector reads a connector's JSON, as Kafka Connect takes and returns it. The options may
// be in the field config. Those of the router need no prefix. The error names each option that is
// not supported. It shows no other option, because these contain passwords.
func ReadConnector(text string) (*Connector, error) {
	o, err := readOptions(text)
	if err != nil {
		return nil, err
	}
	server := o.fromServer()
	o.findRouter()
	c := &Connector{
		ID:            o.take("table.field.event.id", "id"),
		Key:           o.take("table.field.event.key", o.take("table.field.event.payload.id", "aggregateid")),
		Payload:       o.take("table.field.event.payload", "payload"),
		Type:          o.take("table.field.event.type", "type"),
		Timestamp:     o.take("table.field.event.timestamp", ""),
		RouteBy:       o.take("route.by.field", "aggregatetype"),
		Placements:    o.placements(),
		IgnoreMissing: o.oneOf("table.field.additional.missing", "error", "ignore") == "ignore",
		Slot:          o.take("slot.name", "debezium"),
		Publication:   o.take("publication.name", "dbz_publication"),
	}
	c.Format = Format{
		Expand:    o.oneOf("table.expand.json.payload", "false", "true") == "true",
		Tombstone: o.oneOf("route.tombstone.on.empty.payload", "false", "true") == "true",
		Envelope:  slices.ContainsFunc(c.Placements, func(p Placement) bool { return p.Place == "envelope" }),
		JSONKey:   o.isJSON(c, "key.converter"),
		JSONValue: o.isJSON(c, "value.converter", binaryConverters...),
	}
	if c.Format.JSONHeaders = server && o.values["header.converter"] == jsonConverter; c.Format.JSONHeaders {
		o.isJSON(c, "header.converter")
	}
	c.Topic, err = newTopic(o.take("route.topic.regex", "(?<routedByValue>.*)"), o.take("route.topic.replacement", "outbox.event.${routedByValue}"))
	if !pgreplication.IsSlotName(c.Slot) {
		o.refuse("slot.name", "%q is not the name of a slot, which has up to 63 lower case letters, digits and _", c.Slot)
	}
	o.checkRest()
	return c, errors.Join(append(o.errs, err)...)
}

// options are the options that were not used yet.
type options struct {
	values map[string]string
	prefix string // of the router's options
	errs   []error
}

func readOptions(text string) (*options, error) {
	var file map[string]any
	if err := json.Unmarshal([]byte(text), &file); err != nil {
		if bad, ok := errors.AsType[*json.SyntaxError](err); ok {
			return nil, fmt.Errorf("line %d is not valid JSON", 1+strings.Count(text[:bad.Offset], "\n"))
		}
		return nil, errors.New("it is not a JSON object")
	}
	if inner, ok := file["config"].(map[string]any); ok {
		file = inner
	}
	o := &options{values: map[string]string{}, prefix: "transforms.outbox."}
	for _, name := range slices.Sorted(maps.Keys(file)) {
		switch value := file[name].(type) {
		case nil:
		case map[string]any, []any:
			o.refuse(name, `the value is not text: the options must be at the top, or in "config"`)
		default:
			o.values[clean.Trim(name)] = clean.Trim(fmt.Sprint(value))
		}
	}
	return o, nil
}

func (o *options) refuse(name, format string, args ...any) {
	o.errs = append(o.errs, fmt.Errorf("%s: %s", name, fmt.Sprintf(format, args...)))
}

// findRouter sets the prefix. It refuses all other transformations.
func (o *options) findRouter() {
	routers := 0
	for _, name := range list(o.take("transforms", "")) {
		if prefix := "transforms." + name + "."; o.values[prefix+"type"] == router {
			if routers++; routers == 2 {
				o.refuse("transforms", "there are several routers: make a copy of the file that lists only the one for this table")
			}
			o.prefix = prefix
		} else {
			o.refuse(prefix+"type", "the only transformation that is supported is %s", router)
		}
	}
	if o.values["connector.class"] != "" && o.values[o.prefix+"type"] != router {
		o.refuse("transforms", "the connector does not use %s", router)
	}
}

// take returns the value of an option, and removes the option.
func (o *options) take(name, fallback string) string {
	for _, name := range []string{name, o.prefix + name} {
		if value, ok := o.values[name]; ok {
			fallback = value
			delete(o.values, name)
		}
	}
	return fallback
}

// oneOf takes an option that must have one of the values. The first one is the default.
func (o *options) oneOf(name string, values ...string) string {
	given := o.take(name, values[0])
	i := slices.IndexFunc(values, func(v string) bool { return strings.EqualFold(v, given) })
	if i < 0 {
		o.refuse(name, "%q is not supported, only %s", given, strings.Join(values, " or "))
	}
	return values[max(i, 0)]
}

// isJSON takes the options of a converter, and reports whether it is the JsonConverter.
func (o *options) isJSON(c *Connector, name string, more ...string) bool {
	if o.values[name] == "" {
		c.Assumed = append(c.Assumed, name)
	}
	o.oneOf(name+".encoding", "UTF-8", "UTF8")
	is := o.oneOf(name, append([]string{stringConverter, jsonConverter}, more...)...) == jsonConverter
	if is && !strings.EqualFold(o.take(name+".schemas.enable", "true"), "false") {
		o.refuse(name+".schemas.enable", "records that contain their schema are not supported, only false: set it to false in the connector first")
	}
	return is
}

func (o *options) placements() (all []Placement) {
	const name = "table.fields.additional.placement"
	for _, entry := range list(o.take(name, "")) {
		column, rest, _ := strings.Cut(entry, ":")
		place, alias, renamed := strings.Cut(rest, ":")
		if !renamed {
			alias = column
		}
		place = strings.ToLower(place)
		if alias == "" || strings.Contains(alias, ":") || !slices.Contains([]string{"header", "envelope", "partition"}, place) {
			o.refuse(name, "%q is not COLUMN:header, COLUMN:envelope or COLUMN:partition, with an optional :NAME", entry)
		}
		all = append(all, Placement{Column: column, Place: place, Name: alias})
	}
	return all
}

// checkRest accepts the options that make no difference, and refuses those that do.
func (o *options) checkRest() {
	o.oneOf("table.json.payload.null.behavior", "ignore")
	o.oneOf("table.json.payload.empty.array.behavior", "ignore")
	o.oneOf("header.converter", "org.apache.kafka.connect.storage.SimpleHeaderConverter", stringConverter)
	o.oneOf("time.precision.mode", "adaptive", "adaptive_time_microseconds")
	o.oneOf("binary.handling.mode", "bytes")
	// A predicate keeps the records of other tables away from the router. The version is a part of
	// the schema, which no record contains. An UPDATE is never published.
	for _, name := range []string{"type", "predicate", "negate", "table.field.event.schema.version", "table.op.invalid.behavior"} {
		o.take(name, "")
	}
	for _, name := range slices.Sorted(maps.Keys(o.values)) {
		if begins := func(with string) bool { return strings.HasPrefix(name, with) }; begins(o.prefix) || slices.ContainsFunc(changesRecords, begins) {
			o.refuse(name, "this option is not supported")
		}
	}
}

// list returns the entries between commas.
func list(text string) (entries []string) {
	for entry := range strings.SplitSeq(text, ",") {
		if entry = clean.Trim(entry); entry != "" {
			entries = append(entries, entry)
		}
	}
	return entries
}

// serverFormats are the converters of Debezium Server's formats.
var serverFormats = map[string]string{"json": jsonConverter, "jsonbytearray": jsonConverter, "simplestring": stringConverter, "binary": binaryConverters[0]}

// unescapeDollar undoes the two ways to keep Debezium Server from expanding ${routedByValue}.
var unescapeDollar = strings.NewReplacer("$${", "${", `\${`, "${")

// fromServer gives the options of Debezium Server the names that they have in Kafka Connect. It
// reports whether the file is one of that server.
func (o *options) fromServer() bool {
	given := o.values
	if !slices.ContainsFunc(slices.Collect(maps.Keys(given)), func(name string) bool { return strings.HasPrefix(name, "debezium.") }) {
		return false
	}
	o.values = map[string]string{}
	rename := func(from, to string) {
		for name, value := range given {
			if rest, ok := strings.CutPrefix(name, from); ok {
				o.values[to+rest] = unescapeDollar.Replace(value)
			}
		}
	}
	rename("debezium.source.", "")
	rename("debezium.transforms", "transforms")
	rename("debezium.predicates", "predicates")
	for _, part := range []string{"key", "value", "header"} {
		name, converter := "debezium.format."+part, part+".converter"
		rename("debezium.format.", converter+".")
		rename(name+".", converter+".")
		format := serverFormats[cmp.Or(given[name], "json")]
		if o.values[converter] = cmp.Or(given[name+".class"], format); o.values[converter] == "" {
			o.refuse(name, "only json, jsonbytearray, simplestring and binary are supported")
		}
	}
	return true
}
