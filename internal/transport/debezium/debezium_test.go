package debezium

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestOptionsAreRefusedByName(t *testing.T) {
	for options, says := range map[string]string{
		`"value.converter": "io.confluent.connect.avro.AvroConverter"`: "value.converter: ",
		`"key.converter": "` + jsonConverter + `"`:                     "key.converter.schemas.enable: ",
		`"transforms": "mask", "transforms.mask.type": "Mask"`:         "transforms.mask.type: ",
		`"connector.class": "PostgresConnector"`:                       "transforms: ",
		`"transforms.outbox.tracing.operation.name": "read"`:           "transforms.outbox.tracing.operation.name: ",
		`"table.field.event.kye": "a"`:                                 "table.field.event.kye: ",
		`"table.fields.additional.placement": "type"`:                  "table.fields.additional.placement: ",
		`"table.expand.json.payload": "yes"`:                           "table.expand.json.payload: ",
		`"route.topic.regex": "(?<routedByValue>order|orders).*"`:      "route.topic.regex: ",
		`"route.topic.regex": "(?=a)"`:                                 "route.topic.regex: ",
		`"route.topic.replacement": "${other}"`:                        "route.topic.replacement: ",
		`"slot.name": "${env:SLOT}"`:                                   "slot.name: ",
		`"spec": {}`:                                                   "spec: ",
		"\n":                                                           "line 2 is not valid JSON",
	} {
		_, err := ReadConnector(`{"database.password": "hunter2", ` + options + "}")
		if err == nil || !strings.HasPrefix(err.Error(), says) || strings.Contains(err.Error(), "hunter") {
			t.Errorf("%s: %v", options, err)
		}
	}
}

func TestRouterWithAnotherName(t *testing.T) {
	c, err := ReadConnector(`{"name": "shop", "tasks": [], "config": {"transforms": " r ", "transforms.r.type": "` + router + `",
		"transforms.r.table.expand.json.payload": true, "transforms.r.route.by.field": "topic\n", "table.include.list": "public.outbox"}}`)
	if err != nil || !c.Format.Expand || c.RouteBy != "topic" {
		t.Errorf("%+v, %v", c, err)
	}
}

// Any text may be a payload, a header or a connector's file.
func FuzzText(f *testing.F) {
	for _, seed := range []string{`{"a":[{"x":1},{"y":[null,1e999]}]}`, `{"a":[{},1,{"b":[[]]}]}`, `{"a":}`, `{]`, `{"key":{"a":[1]}}`, strings.Repeat(`{"a":`, 2000)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if r, err := MakeRecord(`{"format": {"expand": true, "json_value": true}}`, []byte(text)); err != nil || !json.Valid(r.Value) {
			t.Errorf("the value is %s: %v", r.Value, err)
		}
		// These may fail, but must not panic.
		_, _ = MakeRecord(text, nil)
		_, _ = ReadConnector(text)
		_, _ = newTopic(text, text)
	})
}
