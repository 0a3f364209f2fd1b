package schedules

import (
	"encoding/json"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/outbox"
)

// Header marks a run. Its value is the message's own ID, so a message with copied headers is no run.
const Header = "postrider-run"

// Run is one time of a schedule.
type Run struct {
	ID          uuid.UUID
	Topic, Type string
	At          time.Time // a whole second
	// Local is the time as the clock of its zone shows it; see cron.Schedule.Local. Follows is that of the run before.
	Local, Follows string
}

// RunOf returns the run of a schedule at a time, without Local. All relays of a database give it the same ID, also after a
// failover.
func RunOf(row *Row, eventType string, at time.Time) Run {
	id := uuid.NewSHA1(row.ID, []byte(stamp(at)+row.Database))
	return Run{ID: id, Topic: row.Topic, Type: eventType, At: at, Follows: row.LastLocal}
}

// Message returns the message of the run. Its key is the topic, so runs do not overlap.
func (r Run) Message() outbox.Message {
	return outbox.Message{
		ID: r.ID, Topic: r.Topic, Key: r.Topic, Type: r.Type,
		Payload:     []byte(`{"at":"` + stamp(r.At) + `"}`),
		ContentType: outbox.DefaultContentType,
		Headers:     map[string]string{Header: r.ID.String()},
	}
}

func stamp(at time.Time) string { return at.UTC().Format(time.RFC3339) }

// IsRun reports whether a schedule has enqueued the message.
func IsRun(m *outbox.Message) bool {
	return m.Key == m.Topic && m.Headers[Header] == m.ID.String()
}

// TimeOf returns the time of a run. It returns false for any other message.
func TimeOf(m *outbox.Message) (at time.Time, ok bool) {
	if !IsRun(m) {
		return time.Time{}, false
	}
	var payload struct {
		At time.Time `json:"at"`
	}
	err := json.Unmarshal(m.Payload, &payload)
	return payload.At, err == nil && !payload.At.IsZero()
}
