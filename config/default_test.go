package config

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var advisedValue = regexp.MustCompile(`^write ([^ ,]+)(, or off)?(, or remove it for the default)?$`)

// If the advice for a setting without a value names one value, that is the setting's default.
func TestAdviceNamesTheDefault(t *testing.T) {
	const route = "routes: [{name: a, topics: [a], to: 'sqs://a', "
	type place struct{ form, key string } // %s in form stands for the key and its value, or for nothing
	var places []place
	add := func(form, key string) { places = append(places, place{form, key}) }
	for _, key := range scalars {
		for _, before := range []string{"", "databases: {a: 'postgres://h/a'}\n"} {
			if section, sub, ok := strings.Cut(key, "."); ok {
				add(before+section+": {%s}", sub)
			} else {
				add(before+"%s", key)
			}
		}
	}
	for _, key := range []string{"inbox_retention", "rate", "concurrency", "publish_timeout"} {
		add("lease: 1m\n"+route+"%s}]", key)
	}
	for _, key := range []string{"max_attempts", "initial", "factor", "max", "jitter"} {
		add(route+"retry: {%s}}]", key)
	}
	add(route+"retry: {initial: 1h, %s}}]", "max")
	add(route+"large_payloads: {to: 's3://bucket/p', %s}}]", "above")
	add(route+"large_payloads: {to: 's3://bucket/p', %s}}]", "keep")

	checked := 0
	for _, at := range places {
		read := func(setting string) (*Config, error) {
			return Load(Input{Fleet: true, ReadFile: files(map[string]string{DefaultFile: fmt.Sprintf(at.form, setting)})})
		}
		for _, nothing := range []string{"", "null", "''", "[]"} {
			_, err := read(at.key + ": " + nothing)
			wrong, ok := errors.AsType[*Error](err)
			if !ok {
				continue // an empty list
			}
			for _, p := range wrong.Problems {
				advice := advisedValue.FindStringSubmatch(p.Mend)
				if advice == nil {
					continue
				}
				checked++
				want, _ := read("")
				got, err := read(at.key + ": " + advice[1])
				if err != nil {
					t.Errorf("%s leads to %v", p, err)
					continue
				}
				got.HTTPSet, got.RetentionSet, got.ParkedPendingSet, got.MaxPollIntervalSet, got.Warnings = false, false, false, false, nil
				for i := range got.Routes {
					got.Routes[i].MaxAttemptsSet, got.Routes[i].RetrySet = false, want.Routes[i].RetrySet
				}
				if diff := cmp.Diff(want, got, cmp.Exporter(func(reflect.Type) bool { return true })); diff != "" {
					t.Errorf("%s is not the default in %q (-default +advised):\n%s", p, at.form, diff)
				}
			}
		}
	}
	if checked < 100 {
		t.Errorf("only %d pieces of advice were checked", checked)
	}
}

func TestAdviceForASettingWithoutADefault(t *testing.T) {
	for _, text := range []string{"database:", "databases: {a: }", "home_database:", "routes: [{name: , topics: [~], to: , large_payloads: {to: }}]"} {
		_, err := Load(Input{ReadFile: files(map[string]string{DefaultFile: text})})
		if err == nil || !strings.Contains(err.Error(), "has no value") || strings.Contains(err.Error(), "default") {
			t.Errorf("%s: %v", text, err)
		}
	}
}
