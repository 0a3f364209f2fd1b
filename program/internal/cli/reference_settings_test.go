package cli

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"text/template"

	"github.com/alecthomas/kong"
	"go.yaml.in/yaml/v4"
)

const (
	keysFile         = "config/reference/keys.yaml"
	settingsTemplate = "config/reference/settings.md.tmpl"
)

// keyEntry is an entry of keysFile.
type keyEntry struct{ Key, Default, Values, Description string }

func writeSettings(t *testing.T, page *markdown) {
	var tables map[string][]keyEntry
	if err := yaml.Unmarshal(readSource(t, keysFile), &tables); err != nil {
		t.Fatal(err)
	}
	global, ofRoute := keysBelow("%s"), keysBelow("routes: [{%s}]")
	flags := commandTree(onlyCommand("relay")).Children[0].Flags
	var written []keyEntry
	table := func(name string) string {
		var rows markdown
		rows.header("setting", "default", "values", "description")
		for _, e := range tables[name] {
			r, cell := row{names: []string{e.Key}}, codeList(e.Key)
			if slices.Contains(global, e.Key) {
				for _, names := range overridesOf(e.Key, flags) {
					r.names, cell = append(r.names, names...), cell+"<br>"+codeList(names...)
				}
			}
			values := valuesOf(r)
			if (values == "") == (e.Values == "") {
				t.Errorf("%s: %s needs values from either the code (%q) or this file (%q)", keysFile, e.Key, values, e.Values)
			}
			rows.row(cell, cmp.Or(e.Default, "none"), values+e.Values, e.Description)
			written = append(written, e)
		}
		return strings.TrimSpace(rows.String())
	}
	layout, err := template.New(settingsTemplate).Funcs(template.FuncMap{"table": table}).Parse(string(readSource(t, settingsTemplate)))
	if err != nil {
		t.Fatal(err)
	}
	if err := layout.Execute(page, nil); err != nil {
		t.Fatal(err)
	}
	if err := checkDescribed(slices.Concat(global, ofRoute), written); err != nil {
		t.Errorf("%s:\n%v", keysFile, err)
	}
}

// checkDescribed requires exactly one description for each key.
func checkDescribed(keys []string, entries []keyEntry) (err error) {
	missing := map[string]bool{}
	for _, key := range keys {
		missing[key] = true
	}
	for _, e := range entries {
		if !missing[e.Key] {
			err = errors.Join(err, fmt.Errorf("%s is unknown or repeated", e.Key))
		} else if e.Description != "" {
			delete(missing, e.Key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(missing)) {
		err = errors.Join(err, fmt.Errorf("%s has no description", key))
	}
	return err
}

// keysBelow returns the keys that config.Load accepts at the %s of a file, with nested keys but without
// routes. It takes them from the error about an unknown key.
func keysBelow(file string) (keys []string) {
	_, problems := loadText(fmt.Sprintf(file, strings.Repeat("x", 70)+": 1"))
	for _, p := range problems {
		list, ok := strings.CutPrefix(p.Mend, "valid here: ")
		for key := range strings.SplitSeq(list, ", ") {
			if !ok || key == "routes" {
				continue
			}
			nested := slices.Concat(keysBelow(fmt.Sprintf(file, key+": {%s}")), keysBelow(fmt.Sprintf(file, key+": [{%s}]")))
			if len(nested) == 0 {
				keys = append(keys, key)
			}
			for _, sub := range nested {
				keys = append(keys, key+"."+sub)
			}
		}
	}
	return keys
}

// overridesOf returns a list of the key's flags and a list of its variables, each only if there are any.
func overridesOf(key string, relayFlags []*kong.Flag) [][]string {
	names := []string{strings.NewReplacer(".", "-", "_", "-").Replace(key)}
	var flags, variables []string
	for _, f := range relayFlags {
		if all := append([]string{f.Name}, f.Aliases...); slices.Contains(all, names[0]) {
			names = all
			for _, name := range all {
				flags = append(flags, "--"+name)
			}
		}
	}
	for _, name := range names {
		// config.Load suggests a variable that it knows in place of a misspelled one.
		variable := "POSTRIDER_" + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
		c, problems := loadText("", variable+"X=1")
		if c != nil {
			problems = c.Warnings
		}
		if len(problems) == 1 && strings.Contains(problems[0].Mend, variable+"?") {
			variables = append(variables, variable)
		}
	}
	return slices.DeleteFunc([][]string{flags, variables}, func(list []string) bool { return list == nil })
}

// valuesOf returns the range or the choices that config.Load enforces for a key, or "".
func valuesOf(r row) string {
	file := r.file(`"${V}"`) // a variable has no YAML type
	for _, invalid := range []string{"0ns", "2000000h", "0B", "-1", strings.Repeat("x", 70)} {
		_, problems := loadText(file, "V="+invalid)
		for _, p := range problems {
			valid, ok := strings.CutPrefix(p.Mend, "use ")
			switch {
			case !ok || !strings.HasSuffix(strings.ReplaceAll(p.Setting, "[0]", ""), r.key()):
			case strings.Contains(p.What, "not one of"):
				return codeList(strings.Split(valid, " or ")...)
			case strings.Contains(p.What, "out of range"):
				low, high, _ := strings.Cut(valid, " to ")
				if _, refused := loadText(file, "V=keep"); refused == nil {
					return codeList(low) + " to " + codeList(high, "keep")
				}
				return codeList(low) + " to " + codeList(high)
			}
		}
	}
	return ""
}
