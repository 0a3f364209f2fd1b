//go:build unix

package contract

import (
	"encoding/json"
	"slices"

	"github.com/postrider/postrider/outbox"
)

// taskPath names the only task of testdata/worker_django.py.
const taskPath = "shop.take_steps_in_task"

// isTask reports whether a handler, or the topic of its name, is a task backend.
func (db *database) isTask(name string) bool {
	return db.kind == task && !slices.Contains(db.otherKinds, name)
}

// route returns the name of a handler's route.
func (db *database) route(handler string) string {
	if db.isTask(handler) {
		return "tasks." + handler + ".default"
	}
	return handler
}

// stored returns a message as its producer would store it. A task has no key, so the key becomes
// an argument, which only names its events and effects.
func (db *database) stored(m outbox.Message) outbox.Message {
	if !db.isTask(m.Topic) {
		return m
	}
	m.Payload = must(json.Marshal(map[string]any{
		"task":   taskPath,
		"queue":  "default",
		"args":   []any{m.Key, json.RawMessage(m.Payload)},
		"kwargs": map[string]any{},
	}))
	m.Topic, m.Type, m.Key = db.route(m.Topic), taskPath, ""
	return m
}
