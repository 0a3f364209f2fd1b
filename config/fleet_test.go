package config_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/config"
)

const fleetFile = `
databases: {shop: "postgres://u:hunter2@h/shop", billing: "${BILLING}"}
home_database: shop
routes: [{name: r, topics: [t], to: "sqs://q"}]
`

// loadFleet loads the file beside a folder with the files. In the file, FOLDER stands for its path.
func loadFleet(t *testing.T, in config.Input, file string, files map[string]string) (*config.Config, error) {
	dir := t.TempDir()
	in.File, in.Database, in.Environ = filepath.Join(dir, ".settings"), true, []string{"BILLING=postgres://h/billing\n"}
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(".settings", strings.ReplaceAll(file, "FOLDER", dir))
	for name, text := range files {
		write(name, text)
	}
	return config.Load(in)
}

var asRelay = config.Input{Fleet: true, Routes: true}

func TestFleetFromFileAndFolder(t *testing.T) {
	c, err := loadFleet(t, asRelay, fleetFile+"databases_folder: FOLDER\nlimits: {connections: 3}", map[string]string{
		"mail": "\uFEFFpostgres://h/mail\r\n", "utf16": "\xff\xfep\x00o\x00s\x00t\x00g\x00r\x00e\x00s\x00:\x00/\x00/\x00h\x00/\x00u\x00",
		"broken": "postgres://u:hunter2/x@h/d", "shop": "postgres://h/other", "a b": "postgres://h/d",
	})
	if err != nil {
		t.Fatal(err)
	}
	f := c.Fleet
	if !slices.Equal(f.Names(), []string{"billing", "broken", "mail", "shop", "utf16"}) || f.Databases["broken"].Kind != "" || f.Home != "shop" || f.RelaysPerDatabase != 1 {
		t.Errorf("the fleet is %+v", f)
	}
	for name, want := range map[string]string{"billing": "/billing", "mail": "/mail", "shop": "/shop", "utf16": "/u"} {
		if got := f.Databases[name].String(); !strings.HasSuffix(got, want) {
			t.Errorf("%s is %s", name, got)
		}
	}
	if len(c.Warnings) != 3 || slices.ContainsFunc(c.Warnings, func(p config.Problem) bool { return strings.Contains(p.String(), "hunter2") }) {
		t.Errorf("want three warnings without the secret: %v", c.Warnings)
	}
	if c.Source != config.SourcePoll || c.Limits.Connections != 3 || c.Limits.InFlightBytes != config.DefaultFleetInFlightBytes {
		t.Errorf("source %s, limits %+v", c.Source, c.Limits)
	}
	if got := c.ForDatabase("mail", f.Databases["mail"]).Command("status"); !strings.HasSuffix(got, ".settings --db mail") {
		t.Errorf("the command is %q", got)
	}
}

func TestFleetValuesFromOutside(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "shop"), []byte("postgres://h/shop"), 0o600); err != nil {
		t.Fatal(err)
	}
	clean := map[string]string{"databases_folder": dir, "home_database": "shop", "relays_per_database": "2"}
	for key := range clean {
		for dirt, cause := range map[string]string{" \t%s ": "", "%s\r\n": "", "\uFEFF%s\u00a0": "", `"%s"`: "quotation marks"} {
			flags := maps.Clone(clean)
			flags[key] = fmt.Sprintf(dirt, flags[key])
			c, err := config.Load(config.Input{Fleet: true, Flags: flags})
			if cause != "" && !strings.Contains(fmt.Sprint(err), cause) || cause == "" && (err != nil || c.Fleet.Home != "shop" || c.Fleet.RelaysPerDatabase != 2) {
				t.Errorf("%s=%q: %v", key, flags[key], err)
			}
		}
	}
}

func TestCommandsChooseADatabaseOfTheFleet(t *testing.T) {
	for db, want := range map[string]string{"billing": "/billing", "postgres://h/third": "/third"} {
		c, err := loadFleet(t, config.Input{Flags: map[string]string{"database": db}}, fleetFile, nil)
		if err != nil || c.Fleet != nil || !strings.HasSuffix(c.Database.String(), want) {
			t.Errorf("--db %s: %+v, %v", db, c, err)
		}
	}
}

func TestBrokenFileOfHomeStopsNoOtherDatabase(t *testing.T) {
	const file = "{databases_folder: FOLDER, home_database: shop, routes: [{name: r, topics: [t], to: 'sqs://q'}]}"
	files := map[string]string{"shop": "nonsense", "mail": "postgres://h/mail"}
	for db, in := range map[string]config.Input{"the fleet": asRelay, "mail": {Flags: map[string]string{"database": "mail"}}} {
		if c, err := loadFleet(t, in, file, files); err != nil || c.Source != config.SourcePoll {
			t.Errorf("%s: %v", db, err)
		}
	}
	if _, err := loadFleet(t, config.Input{Flags: map[string]string{"database": "shop"}}, file, files); !strings.Contains(fmt.Sprint(err), "shop: is not the URL of a database") {
		t.Errorf("the error does not name the file and its mistake: %v", err)
	}
}

func TestMistakesOfAFleet(t *testing.T) {
	without := func(text string) string { return strings.Replace(fleetFile, text, "", 1) }
	for _, c := range []struct {
		in         config.Input
		file, want string
	}{
		{config.Input{}, fleetFile, "add --db NAME: choose one of billing, shop"},
		{config.Input{Flags: map[string]string{"database": "shob"}}, fleetFile, "choose one of billing, shop"},
		{asRelay, without("home_database: shop"), "home_database: is missing"},
		{asRelay, without(`shop: "postgres://u:hunter2@h/shop", `), "no database has this name"},
		{asRelay, fleetFile + "database: postgres://h/d", "keep one of the two"},
		{asRelay, fleetFile + "source: wal", "a fleet only polls"},
		{asRelay, fleetFile + "direct_database: postgres://h/d", "works only with one database"},
		{asRelay, fleetFile + "relays_per_database: 0", "relays_per_database"},
		{asRelay, fleetFile + "databases_folder: FOLDER/none", "name a folder that can be read"},
		{asRelay, "databases: [postgres://u:hunter2@h/d]", "must be a mapping"},
		{asRelay, `databases: {"postgres://u:hunter2@h/d": shop}`, "not a name"},
		{asRelay, "databases: {a: postgres://h/a, a: postgres://h/b}", "another database has this name"},
		{asRelay, "databases: {a: postgres://h/a, b: postgres://h/a}", "has the same URL as a"},
		{asRelay, "databases: {a: sqlite:a.db}", "only with PostgreSQL"},
		{asRelay, "database: postgres://h/d\nhome_database: d", "need several databases"},
	} {
		if _, err := loadFleet(t, c.in, c.file, nil); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s\ngives %v, want %q and no secret", c.file, err, c.want)
		}
	}
}
