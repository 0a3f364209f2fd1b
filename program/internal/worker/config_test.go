package worker

import (
	"slices"
	"testing"
)

// A producer in the same program uses the same string, so no character of it is a typing mistake.
func TestTopicsFromCodeKeepUnusualCharacters(t *testing.T) {
	topics := []string{"prix\u00a0net", "ใบ\u200bสั่ง", "“quoted”"}
	s := start{Type: "start", Owner: "one", DatabaseURL: "sqlite:shop.db", Handlers: []handler{{Name: "billing", Topics: topics}}}
	c, err := s.config(nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := c.Routes[0].Topics; !slices.Equal(got, topics) {
		t.Errorf("the topics are %q", got)
	}
}
