package config

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/internal/transport/brokerurl"
)

// Given contains the flags that were passed to [Load], quoted for a shell and without
// passwords. Each string of flags is empty or begins with a space. [Config.Command] uses them.
// Applications do not need it.
type Given struct {
	Database string // the settings file, the database and the schema, which every command but health takes
	Direct   string // direct_database
	Relay    string // all other flags, except those for logging

	// Program, Migrate and Work are the commands of a wrapper that has started postrider, such as Django's
	// manage.py. Program replaces the word "postrider", Migrate creates the tables, and Work starts a
	// worker. Usually all are empty.
	Program, Migrate, Work string
}

// Command returns a postrider command line that uses the same settings, for display to operators. words
// are the subcommand and its arguments, such as "list --state failed", optionally followed by "    # "
// and a comment. The result includes the flags that were passed to Load, so that it can be run as
// printed. Environment variables and ./postrider.yaml apply to it anyway.
//
// If a flag contains a password, the result names the environment variable with the same value, such as
// --db "$DATABASE_URL". If there is none, the result has the placeholder PASSWORD.
//
// If a wrapper such as Django's manage.py has started postrider, the result is a command of that
// wrapper.
//
// Applications do not need it.
func (c *Config) Command(words string) string {
	words, comment, found := strings.Cut(words, phrase.ShellComment)
	if found {
		comment = phrase.ShellComment + comment
	}
	if before, operands, found := strings.Cut(words, " -- "); found { // flags must precede them
		words, comment = before, " -- "+operands+comment
	}
	program := cmp.Or(c.Given.Program, "postrider")
	command := program + " " + words + c.Given.Database
	name, _, _ := strings.Cut(words, " ")
	switch {
	case name == "relay" || name == "doctor":
		command += c.Given.Direct + c.Given.Relay
	case name == "health": // it uses no database, and may run on another machine
		command = program + " " + words
	case words == "migrate up":
		command += c.Given.Direct
	}
	if c.Given.Database+c.Given.Direct != "" { // the caller's own commands would ignore these flags
		return command + comment
	}
	switch {
	case words == "migrate up" && comment == "" && c.Given.Migrate != "":
		return c.Given.Migrate + phrase.ShellComment + "if that changes nothing: " + command
	case name == "relay" && len(c.Routes) == 0 && c.Given.Work != "":
		return c.Given.Work + phrase.ShellComment + "or, for a broker: " + command
	}
	return command + comment
}

// remember stores the flags for Command.
func (l *loader) remember(c *Config) {
	by := cmdline.CallerFrom(l.in.Environ)
	c.Given.Program, c.Given.Migrate, c.Given.Work = by.Program, by.Migrate, by.Work
	if file := clean.Trim(l.in.File); file != "" {
		c.Given.Database = " --config " + cmdline.Quote(file)
	}
	add := func(to *string, keys ...string) {
		for _, key := range keys {
			if text, ok := l.in.Flags[key]; ok {
				*to += " " + flagName(key) + " " + l.typed(text)
			}
		}
	}
	add(&c.Given.Database, "databases_folder", "database", "database_file", "schema")
	add(&c.Given.Direct, "direct_database", "direct_database_file")
	add(&c.Given.Relay, "to", "route")
	for _, key := range scalars {
		if text, ok := l.in.Flags[key]; ok && strings.HasPrefix(key, "dashboard.") {
			if l.in.Section == "" { // otherwise they are not a relay's. A switch takes its value only after "="
				c.Given.Relay += " " + flagName(key) + "=" + l.typed(text)
			}
		} else if !slices.Contains([]string{"databases_folder", "database", "database_file", "schema", "direct_database", "direct_database_file", "log_format", "log_level"}, key) {
			add(&c.Given.Relay, key)
		}
	}
}

// typed returns the value of a flag for a shell, without a password.
func (l *loader) typed(text string) string {
	text = clean.Trim(text)
	hidden := hidePassword(text)
	if hidden == text {
		return cmdline.Quote(text)
	}
	for _, name := range slices.Sorted(maps.Keys(l.env)) {
		if clean.Trim(l.env[name]) == text && name != "_" && variableName(name) {
			return `"$` + name + `"`
		}
	}
	return cmdline.Quote(hidden)
}

// hidePassword replaces the passwords in a URL by the word PASSWORD. A password that is not
// encoded can contain any character, so all text up to the last @ is the login.
func hidePassword(text string) string {
	const password = "PASSWORD"
	if brokerurl.IsWebhook(text) {
		return brokerurl.SecretPair.ReplaceAllStringFunc(brokerurl.TypedWebhook(text, password), func(pair string) string {
			if name, _, _ := strings.Cut(pair, "="); !strings.HasSuffix(name, "file") && !strings.Contains(pair, password) {
				return brokerurl.SecretPair.ReplaceAllString(pair, "${1}"+password) // a parameter that does not exist
			}
			return pair
		})
	}
	scheme, rest, found := strings.Cut(mysqlurl.FromDSN(text), "://")
	if !found {
		return text
	}
	if at := strings.LastIndex(rest, "@"); at >= 0 {
		user, _, both := strings.Cut(rest[:at], ":")
		switch {
		case both && user != "" && !brokerurl.IsUserName(user):
			rest = "USER:" + password + rest[at:]
		case both:
			rest = user + ":" + password + rest[at:]
		case brokerurl.MayBeSecret(scheme, user, rest):
			rest = password + rest[at:]
		}
	}
	rest, query, found := strings.Cut(rest, "?")
	if !found {
		return scheme + "://" + rest
	}
	pairs := strings.Split(query, "&")
	for i, pair := range pairs {
		name, value, _ := strings.Cut(pair, "=")
		if value != "" && brokerurl.SecretPair.MatchString(pair) && !strings.HasSuffix(name, "file") {
			pairs[i] = name + "=" + password
		}
	}
	return scheme + "://" + rest + "?" + strings.Join(pairs, "&")
}
