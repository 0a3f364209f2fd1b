package cli_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/postrider/postrider/outbox"
)

func TestDoctorFindsPayloadsThatDriversSpoiled(t *testing.T) {
	onBoth(t, func(t *testing.T, db string) {
		s := openShop(t, db)
		long := strings.Repeat(canary, 20000/len(canary))
		for topic, payloads := range map[string][]string{
			"good":   {``, `null`, `{"a":[1]}`, `"12"`, `"{a"`, `{"a":"` + long + `"}`, `"` + long + `"`},
			"broken": {`{"1","` + canary + `"}`, `[object Object]`, "\"\xff\"", `{"1","` + long + `"}`},
			"twice":  {`"{\"a\":\"` + canary + `\"}"`, `"[1]"`, `"{\"a\":\"` + long + `\"}"`},
		} {
			for _, payload := range payloads {
				s.put(outbox.Message{Topic: topic, Payload: []byte(payload)}, outbox.Message{Topic: "text", Payload: []byte(payload), ContentType: "application/jsonl"})
			}
		}
		s.put(outbox.Message{Topic: "event", Payload: []byte("x"), ContentType: "application/cloudevents+json; charset=utf-8"})

		d := diagnose(t, db)
		d.want(t, "payloads", "warning", "5 recent messages with a JSON content type, but a payload that is not valid JSON (topics: broken, event)")
		r := d.want(t, "payloads", "warning", "3 recent messages with JSON that was encoded twice, which makes it a string (topics: twice)")
		if strings.Contains(fmt.Sprint(d), canary) || d.find("payloads", "", "good") != nil || d.find("payloads", "", "text") != nil {
			t.Errorf("%+v", d)
		}
		if shown := s.run(strings.Fields(r.Mend[0])[1:3]...); !strings.Contains(shown, "twice") {
			t.Errorf("%s shows %s", r.Mend[0], shown)
		}

		// It reads only the newest messages.
		newer := make([]outbox.Message, 1000)
		for i := range newer {
			newer[i] = outbox.Message{Topic: "good", Key: "k", Payload: []byte("{}")}
		}
		s.put(append([]outbox.Message{{Topic: "old", Key: "k", Payload: []byte("x")}}, newer...)...)
		if r := diagnose(t, db).find("payloads", "", "old"); r != nil {
			t.Errorf("%+v", r)
		}
	})
}
