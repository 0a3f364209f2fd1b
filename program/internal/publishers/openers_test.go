package publishers

import (
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/transport/scheme"
)

func TestTheTablesMatch(t *testing.T) {
	var facts, opened []string
	for _, o := range openers {
		opened = append(opened, o.Scheme)
	}
	for _, f := range scheme.All {
		first := f.Schemes[0]
		facts = append(facts, first)
		if o := find(first); o.Open == nil || strings.Contains(LetterForms, first+"://") != (o.DeadLetters != nil) {
			t.Errorf("%s has no Open, or LetterForms is wrong about it", first)
		}
		if strings.Contains(TargetForms, first+":") != CanProve(first) && first != "https" { // its Target only refuses
			t.Errorf("TargetForms is wrong about %s", first)
		}
		if f.Names == nil && first != scheme.Stdout && len(f.URLs) != len(f.Schemes) {
			t.Errorf("%s needs Names, or a URL for each scheme", first)
		}
	}
	if !slices.Equal(facts, opened) {
		t.Errorf("the destinations are %q, and the openers are %q", facts, opened)
	}
}

func TestAnUnknownSchemeIsAnError(t *testing.T) {
	_, err := new(Set).Open(t.Context(), &config.Route{To: config.Destination{Scheme: "mqtt"}})
	if err == nil || err.Error() != "no publisher for mqtt://" {
		t.Error(err)
	}
}
