package debezium

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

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
