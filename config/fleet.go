package config

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/syntax"
)

// Default limits in a fleet. They are lower because they apply to each database.
const (
	DefaultFleetInFlightBytes    = ByteSize(8 << 20)
	defaultFleetInFlightMessages = 2000
	DefaultFleetConnections      = 4
)

// Fleet describes relays that divide several databases among them.
type Fleet struct {
	// Databases are the databases by name. The Kind of a database is empty if its file in the folder
	// cannot be used. Config.Warnings then has the reason.
	Databases map[string]Database
	// Home is the name of the database that holds the list of the fleet's running relays. It may
	// be empty if Input.Routes is false.
	Home string
	// RelaysPerDatabase is how many relays work on each database. The default is 1.
	RelaysPerDatabase int
}

// Names returns the names of the databases in order.
func (f *Fleet) Names() []string { return slices.Sorted(maps.Keys(f.Databases)) }

// ForDatabase returns the settings for one database of the fleet. Its connections do not reload
// the file with the database's URL: the fleet does that itself, and keeps the last URL while the
// file is invalid. Applications do not need it.
func (c *Config) ForDatabase(name string, d Database) *Config {
	one := *c
	d.again = nil
	one.Fleet, one.InFleet, one.Database = nil, true, d
	one.Given.Database += " --db " + cmdline.Quote(name)
	return &one
}

// fleet reads the settings databases and databases_folder. It returns nil if there is neither.
func (l *loader) fleet() *Fleet {
	f := &Fleet{Databases: map[string]Database{}, RelaysPerDatabase: 1}
	l.members = map[string]string{}
	before := len(l.problems)
	if l.named != nil {
		l.namedDatabases(f)
	}
	folder, hasFolder := l.pick("databases_folder")
	if hasFolder {
		l.databasesFolder(f, folder)
	}
	relays, hasRelays := l.pick("relays_per_database")
	if hasRelays {
		f.RelaysPerDatabase = l.int(relays, 1, 1, 64)
	}
	home, hasHome := l.pick("home_database")
	if hasHome {
		f.Home = l.str(home.needed(), "", "the name of one of the databases")
	}
	isFleet, fine := l.named != nil || hasFolder, len(l.problems) == before && !l.unread
	switch _, listed := f.Databases[f.Home]; {
	case isFleet && fine && hasHome && !listed:
		l.bad(home, "no database has this name", f.choices())
	case !isFleet && fine && l.in.Routes && (hasHome || f.RelaysPerDatabase > 1):
		l.problems.add(origin{}, "", "home_database and relays_per_database need several databases", "set databases or databases_folder, or remove them")
	}
	if !isFleet {
		return nil
	}
	return f
}

// choices returns advice with some names.
func (f *Fleet) choices() string {
	const most = 10
	switch names := f.Names(); {
	case len(names) == 0:
		return "add a database first"
	case len(names) > most:
		return fmt.Sprintf("choose one of %s, and %d more", strings.Join(names[:most], ", "), len(names)-most)
	default:
		return "choose one of " + strings.Join(names, ", ")
	}
}

func (l *loader) namedDatabases(f *Fleet) {
	m := resolve(l.named)
	if m.Kind != yaml.MappingNode || len(m.Content) == 0 {
		l.problems.add(l.tree.at(l.named), "databases", "must be a mapping from names to URLs", `write lines such as "shop: postgres://user@host/shop" under it`)
		return
	}
	for i := 0; i+1 < len(m.Content); i += 2 {
		name := resolve(m.Content[i]).Value
		if !syntax.IsRouteName(name) { // it is not shown, because it may be a URL
			l.problems.add(l.tree.at(m.Content[i]), "databases", "has a key that is not a name", syntax.RouteNameAdvice)
			continue
		}
		v := l.tree.scalar(m.Content[i+1], "databases."+name)
		if !l.usable(v.needed(), "text", databaseForms, "!!str") {
			continue
		}
		d, what, mend := l.parseMember(f, name, v.exact)
		if what != "" {
			l.bad(v, what, mend)
			continue
		}
		f.Databases[name] = d
	}
}

// databasesFolder reads one URL from each file. A wrong file is only a warning, because one team's
// mistake must not stop the other databases.
func (l *loader) databasesFolder(f *Fleet, v value) {
	folder := l.str(v, "", "the path of a folder with one file for each database")
	if folder == "" {
		return
	}
	entries, err := os.ReadDir(folder)
	if err != nil {
		l.bad(v, quote(v.shown)+": "+reason(err), "name a folder that can be read")
		return
	}
	for _, entry := range entries {
		name, path := entry.Name(), filepath.Join(folder, entry.Name())
		if info, err := os.Stat(path); strings.HasPrefix(name, ".") || err == nil && !info.Mode().IsRegular() {
			continue // Kubernetes keeps its own folders beside the files of a Secret
		}
		if !syntax.IsRouteName(name) {
			l.odd.add(v.at, v.setting, "the file "+quote(name)+" is left out because of its name", syntax.RouteNameAdvice)
			continue
		}
		d, what, mend := l.databaseFile(f, name, path)
		if what != "" {
			l.odd.add(origin{file: path}, "", what, mend)
		}
		if _, taken := f.Databases[name]; !taken {
			f.Databases[name] = d
		}
	}
}

func (l *loader) databaseFile(f *Fleet, name, path string) (d Database, what, mend string) {
	again := func() (string, error) { return l.in.readSecret(path) }
	text, err := again()
	if err != nil {
		return d, fileTrouble(err), "write only the URL into it"
	}
	if d, what, mend = l.parseMember(f, name, text); what == "" {
		if what = foreignLogin(d); what != "" {
			return Database{}, what, "choose another login, or name this database under databases in the configuration file"
		}
		d.again = &again
	}
	return d, what, mend
}

// parseMember reads the URL of a database that is about to be added.
func (l *loader) parseMember(f *Fleet, name, text string) (d Database, what, mend string) {
	if _, taken := f.Databases[name]; taken {
		return d, "another database has this name", "remove one of the two"
	}
	if d, what, mend = parseDatabase(text); what == "" && d.Kind != Postgres {
		return Database{}, "a fleet works only with PostgreSQL", "run a relay of its own for each MySQL database or SQLite file"
	}
	if what == "" {
		if other, taken := l.members[d.URL.Reveal()]; taken {
			return Database{}, "has the same URL as " + other, "remove one of the two"
		}
		l.members[d.URL.Reveal()] = name
	}
	return d, what, strings.Replace(mend, databaseForms, postgresForm, 1)
}

// chooseDatabase decides whether a command works on the fleet or on one database.
func (l *loader) chooseDatabase(c *Config, f *Fleet) {
	if v, ok := l.pick("database"); ok && syntax.IsRouteName(v.text) {
		d, listed := f.Databases[v.text]
		if !listed {
			l.bad(v, "no database has this name", f.choices())
		} else if d.Kind == "" {
			l.bad(v, "its file in databases_folder cannot be used", "correct the file")
			l.problems = append(l.problems, l.odd...) // they say why
		}
		c.Database, c.Source = d, SourcePoll // as in the fleet, so that doctor does not ask for streaming
		return
	}
	var found bool
	switch c.Database, found = l.database("database"); {
	case found && l.in.Routes && l.in.Fleet:
		l.problems.add(origin{}, "database", "is set together with databases or databases_folder", "keep one of the two")
	case found:
	case l.in.Fleet:
		c.Fleet = f
		l.checkFleet(c)
	case l.in.Database:
		l.problems.add(origin{}, "", "the configuration has several databases, and this command needs one", "add --db NAME: "+f.choices())
	}
}

// checkFleet refuses the settings that a fleet cannot follow, and lowers the default limits.
func (l *loader) checkFleet(c *Config) {
	if _, ok := l.pick("home_database"); !ok && l.in.Routes {
		l.problems.add(origin{}, "home_database", "is missing: one database must hold the list of the fleet's relays", c.Fleet.choices())
	}
	if v, ok := l.pick("source"); ok && strings.EqualFold(v.text, SourceWAL) {
		l.bad(v, "a fleet only polls, because each stream would decode the write-ahead log of the whole server", "remove the setting")
	}
	c.Source = SourcePoll
	c.Limits.InFlightBytes, c.Limits.InFlightMessages, c.Limits.Connections = DefaultFleetInFlightBytes, defaultFleetInFlightMessages, DefaultFleetConnections
}
