package adopt_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	judge "github.com/postrider/postrider/test/internal/debezium"
)

const jsonConverter = "org.apache.kafka.connect.json.JsonConverter"

// generator makes random options and rows for Debezium's router.
type generator struct{ *rand.Rand }

func (g generator) of(texts ...string) string { return texts[g.IntN(len(texts))] }

func routerTable() string {
	row, _ := generator{rand.New(rand.NewPCG(0, 0))}.row()
	var columns []string
	for _, c := range row {
		columns = append(columns, c.Name+" "+c.Type)
	}
	return "CREATE TABLE outbox (" + strings.Join(columns, ", ") + ")"
}

// options has one that Postrider does not support, if unusual is true.
func (g generator) options(unusual bool) map[string]string {
	o := map[string]string{}
	sometimes := func(name string, values ...string) {
		if g.IntN(2) == 0 {
			o[name] = g.of(values...)
		}
	}
	sometimes("table.field.event.id", "id", "serial", "type")
	sometimes("table.field.event.key", "id", "serial", "place", "flag", "at", "zoned")
	sometimes("table.field.event.payload", "payload", "body")
	sometimes("table.field.event.timestamp", "at")
	sometimes("table.field.event.type", "aggregatetype")
	sometimes("table.expand.json.payload", "true", "TRUE", "false")
	sometimes("table.field.additional.missing", "ignore", "error")
	sometimes("route.tombstone.on.empty.payload", "true", "false")
	sometimes("route.by.field", "type", "id")
	sometimes("route.topic.regex", `(?<routedByValue>.*)\.v\d+`, `^(?<routedByValue>[a-z]+)$`, `(?<routedByValue>order|customer|Order).*`,
		`([^.]*)\.?(?<routedByValue>.*)`, `(?<routedByValue>\w{2,5})(.+)`, `(.*)[-_.](?<routedByValue>.*)`)
	sometimes("route.topic.replacement", "shop.${routedByValue}.events", "$1-$0", "all", `a\.$12`)
	for _, name := range []string{"key.converter", "value.converter"} {
		if sometimes(name, jsonConverter); o[name] != "" {
			o[name+".schemas.enable"] = "false"
		}
	}
	if o["value.converter"] != "" && g.IntN(5) == 0 {
		o["table.field.event.payload"] = "bytes"
	}
	var placements []string
	for _, column := range []string{"type", "aggregateid", "serial", "place", "flag", "at", "zoned", "body", "missing"} {
		if g.IntN(6) == 0 && (column != "missing" || o["table.field.additional.missing"] == "ignore") {
			placements = append(placements, column+g.of(":header", ":header:same", ":envelope", ":envelope:my"+column))
		}
	}
	if g.IntN(4) == 0 {
		placements = append(placements, "place:partition")
	}
	if placements != nil {
		o["table.fields.additional.placement"] = strings.Join(placements, ",")
	}
	if unusual {
		name, value, _ := strings.Cut(g.of("route.topic.regex=(?<routedByValue>.*?)s?", "table.json.payload.null.behavior=optional_bytes", "table.field.event.key=bytes"), "=")
		o[name] = value
	}
	return o
}

// row returns a row for the router, and its values for json_populate_record. It begins with the
// columns payload and body.
func (g generator) row() (row []judge.Column, values map[string]any) {
	values = map[string]any{}
	add := func(name, kind string, nullable bool, value, stored any) {
		if stored == nil {
			stored = value
		}
		if nullable && g.IntN(6) == 0 {
			value, stored = nil, nil
		}
		row, values[name] = append(row, judge.Column{Name: name, Type: kind, Value: value}), stored
	}
	at, payload, bytes := time.UnixMicro(1.6e15+g.Int64N(1e14)).UTC(), g.object(2), []byte(g.of("", " ", "\x00\xff"))
	add("payload", "jsonb", true, payload, json.RawMessage(payload))
	add("body", "text", true, g.of(g.object(2), g.object(1), "", " \n", "{broken", "[1]", " {}", "plain é"), nil)
	add("bytes", "bytea", true, bytes, fmt.Sprintf(`\x%x`, bytes))
	add("id", "uuid", false, fmt.Sprintf("%08x-26f0-4eea-a50c-109940064b8f", g.Uint32()), nil)
	add("aggregatetype", "text", false, g.of("order", "Order", "customer.v12", "a.b-c_d", "é"), nil)
	add("aggregateid", "text", true, g.of("1", "", `a"\b`, "😀"), nil)
	add("type", "text", false, g.of("OrderCreated", "order.paid.v1"), nil)
	add("serial", "bigint", false, g.Int64(), nil)
	add("place", "integer", true, g.IntN(partitions), nil)
	add("flag", "boolean", true, g.IntN(2) == 0, nil)
	add("at", "timestamp", true, at.UnixMicro(), at)
	add("zoned", "timestamptz", true, at.Format("2006-01-02T15:04:05.000000Z"), nil)
	return row, values
}

// object returns JSON. A name mostly has values of one kind, as in real payloads.
func (g generator) object(depth int) string {
	var fields []string
	for range g.IntN(4) {
		kind := g.IntN(8)
		fields = append(fields, fmt.Sprintf(`"%c": %s`, "zqbxamdk"[kind], g.value(kind, depth)))
	}
	return "{" + strings.Join(fields, ", ") + "}"
}

func (g generator) value(kind, depth int) string {
	if g.IntN(15) == 0 {
		kind = g.IntN(8)
	}
	switch {
	case g.IntN(10) == 0:
		return "null"
	case kind == 0:
		return g.of("1", "-7", "0", "2147483647", "2147483648")
	case kind == 1:
		return g.of("1.0", "19.90", "1e3", "0.0001", "0.001", "12345678.9", "-0.5", "123456789012345678901")
	case kind == 2:
		return g.of("true", "false")
	case kind == 3 || depth == 0:
		return g.of(`""`, `"é😀"`, `"<\"\\/\n\u001f\u2028"`)
	case kind == 4:
		return g.object(depth - 1)
	}
	var elements []string
	inner := []int{4, 4, g.IntN(8)}[kind-5]
	first := g.value(inner, depth)
	for range g.IntN(4) {
		element := g.value(inner, depth)
		if strings.Contains(element, "{") { // see TestArraysOfDifferentObjects
			element = first
		}
		elements = append(elements, element)
	}
	return "[" + strings.Join(elements, ", ") + "]"
}
