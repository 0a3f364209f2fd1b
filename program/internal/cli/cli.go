package cli

import (
	"errors"
	"io"
	"reflect"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/transport/scheme"
	"github.com/postrider/postrider/program/internal/version"
)

// cli is the command line. Settings are plain text here. The package config reads them
// together with the variables and the file, and reports all problems at once.
type cli struct {
	Init    initCommand    `cmd:"" group:"setup" help:"Create a starter configuration file."`
	Migrate migrateCommand `cmd:"" group:"setup" help:"Create, upgrade and check Postrider's tables."`
	Reshard reshardCommand `cmd:"" group:"setup" help:"Add shards, so that more relays or workers can share a route."`
	Adopt   adoptCommand   `cmd:"" group:"setup" help:"Take over an existing outbox table without application changes."`

	Relay     relayCommand     `cmd:"" group:"run" help:"Deliver committed messages to their destinations."`
	Send      sendCommand      `cmd:"" group:"run" help:"Enqueue messages from flags, a file or JSON lines."`
	Backfill  backfillCommand  `cmd:"" group:"run" help:"Send the existing rows of a captured table."`
	Dashboard dashboardCommand `cmd:"" group:"run" help:"Serve the web dashboard and its JSON API."`

	Status statusCommand `cmd:"" group:"diagnose" help:"Show current problems and the state of each route."`
	Doctor doctorCommand `cmd:"" group:"diagnose" help:"Check the database, privileges, configuration and destinations."`
	Health healthCommand `cmd:"" group:"diagnose" help:"Check whether the local relay is ready."`
	Verify verifyCommand `cmd:"" group:"diagnose" help:"Find sent messages that a consumer has not handled."`

	List  listCommand  `cmd:"" group:"inspect" help:"Search messages, or group failures by cause."`
	Show  showCommand  `cmd:"" group:"inspect" help:"Show one message and its state on each route."`
	Tail  tailCommand  `cmd:"" group:"inspect" help:"Follow new messages as they are enqueued."`
	Keys  keysCommand  `cmd:"" group:"inspect" help:"List blocked keys and the largest backlogs."`
	Audit auditCommand `cmd:"" group:"inspect" help:"Show the audit log of operator actions."`

	Retry   retryCommand   `cmd:"" group:"change" help:"Send failed messages again."`
	Release releaseCommand `cmd:"" group:"change" help:"Unblock the messages behind a failed message."`
	Discard discardCommand `cmd:"" group:"change" help:"Cancel unsent or failed messages."`
	Replay  replayCommand  `cmd:"" group:"change" help:"Resend messages that were already sent."`
	Erase   eraseCommand   `cmd:"" group:"change" help:"Permanently remove payloads and headers."`
	DLQ     dlqCommand     `cmd:"" name:"dlq" group:"change" help:"List or redrive a broker's dead letters."`

	Pause  pauseCommand  `cmd:"" group:"routes" help:"Pause delivery on a route."`
	Resume resumeCommand `cmd:"" group:"routes" help:"Resume a paused route."`
	Route  routeCommand  `cmd:"" group:"routes" help:"List or remove routes."`

	Webhook webhookCommand `cmd:"" group:"test" help:"Test a webhook receiver."`
	Prove   proveCommand   `cmd:"" group:"test" help:"Test the delivery guarantees with fault injection."`

	Help       helpCommand       `cmd:"" group:"other" help:"Show help for a command."`
	Version    versionCommand    `cmd:"" group:"other" help:"Print the version."`
	Completion completionCommand `cmd:"" group:"other" help:"Print a shell completion script."`

	ProveRelay proveRelay      `cmd:"" hidden:""`
	Worker     workerCommand   `cmd:"" hidden:""`
	Complete   completeCommand `cmd:"" hidden:""`
}

// commonFlags are the settings of every command that uses a database.
type commonFlags struct {
	Config          string  `short:"c" placeholder:"FILE" group:"connection" help:"Configuration file (default: ./postrider.yaml, if it exists)."`
	DB              *string `name:"db" aliases:"database" placeholder:"URL" group:"connection" help:"postgres://user@host:5432/name, mysql://user@host:3306/name or sqlite:PATH. Keep the password in PGPASSWORD, ~/.pgpass or MYSQL_PWD, or add the parameter login=rds-iam, azure-entra or command."`
	DBFile          *string `name:"db-file" aliases:"database-file" placeholder:"FILE" group:"connection" help:"Read the database URL from a file."`
	DatabasesFolder *string `placeholder:"DIR" group:"connection" help:"Directory with one URL file per database of a fleet. --db NAME selects one."`
	Schema          *string `placeholder:"NAME" group:"connection" help:"PostgreSQL schema of the tables (default: postrider)."`
	LogFormat       *string `placeholder:"FORMAT" group:"logging" help:"text or json (default: text)."`
	LogLevel        *string `placeholder:"LEVEL" group:"logging" help:"debug, info, warn or error (default: info)."`
}

func (f *commonFlags) settings() map[string]string {
	m := make(map[string]string)
	put(m, "database", f.DB)
	put(m, "database_file", f.DBFile)
	put(m, "databases_folder", f.DatabasesFolder)
	put(m, "schema", f.Schema)
	put(m, "log_format", f.LogFormat)
	put(m, "log_level", f.LogLevel)
	return m
}

func put(m map[string]string, key string, flag *string) {
	if flag != nil {
		m[key] = *flag
	}
}

// switchFlag is a setting that needs no value. Like the others, it stays text for the package config.
type switchFlag struct{ text *string }

func (*switchFlag) IsBool() bool { return true }

func (s *switchFlag) Decode(ctx *kong.DecodeContext) error {
	s.text = new("true")
	if ctx.Scan.Peek().Type == kong.FlagValueToken {
		*s.text = ctx.Scan.Pop().String()
	}
	return nil
}

// directFlags name the same database a second time, without a pooler. Some work cannot go
// through a pooler.
type directFlags struct {
	DirectDatabase     *string `placeholder:"URL" group:"connection" help:"PostgreSQL URL that bypasses the connection pooler, for streaming and migrations."`
	DirectDatabaseFile *string `placeholder:"FILE" group:"connection" help:"Read the --direct-database URL from a file."`
}

func (f *directFlags) settings(m map[string]string) {
	put(m, "direct_database", f.DirectDatabase)
	put(m, "direct_database_file", f.DirectDatabaseFile)
}

type relayFlags struct {
	To     *string `placeholder:"DESTINATION" help:"Destination for all topics, such as ${destinations}. {topic}, {key} and {type} expand per message. stdout: prints the messages. For multiple routes, use a configuration file."`
	Route  *string `placeholder:"NAME" help:"Name of the --to route. Progress is stored under this name, so keep it when you move to a configuration file (default: default)."`
	Source *string `placeholder:"SOURCE" help:"How to find new messages: wal streams PostgreSQL's write-ahead log, poll queries the tables, auto streams if possible (default: auto)."`
	Lease  *string `placeholder:"DURATION" help:"Time until another relay takes over after a crash (default: 15s)."`
	HTTP   *string `name:"http" placeholder:"ADDRESS" help:"Listen address for /healthz, /readyz, /metrics and /dashboard/, or off (default: 127.0.0.1:8080)."`

	MaxPollInterval *string `placeholder:"DURATION" help:"Longest pause between two polls after a silence, at most 1s (default: 250ms; 1s in a fleet or with notifications)."`

	ChangeRoute bool `help:"Allow changes to a route that are usually mistakes: replacing its destination with stdout:, resetting its topics with --to, or giving it the rows of another route's adopted table."`

	HomeDatabase      *string `placeholder:"NAME" group:"fleet" help:"Database that stores the fleet's membership."`
	RelaysPerDatabase *string `placeholder:"N" group:"fleet" help:"Number of relays that serve each database (default: 1)."`

	directFlags
	WALSlot        *string `name:"wal-slot" placeholder:"NAME" group:"wal" help:"Replication slot (default: postrider_DATABASE, followed by the schema's name unless that is the default)."`
	WALPublication *string `name:"wal-publication" placeholder:"NAME" group:"wal" help:"Publication of the tables (default: the schema name)."`
	WALMaxRetained *string `name:"wal-max-retained" placeholder:"SIZE" group:"wal" help:"Drop the slot when it retains more WAL than this (default: 1GiB)."`

	RetentionSent   *string `placeholder:"DURATION" group:"limits" help:"How long to keep sent messages: a duration, 0s for no longer than needed, or keep for no limit (default: 24h)."`
	RetentionFailed *string `placeholder:"DURATION" group:"limits" help:"How long to keep failed messages: a duration, or keep for no limit (default: keep)."`

	LimitsInFlightBytes    *string `placeholder:"SIZE" group:"limits" help:"Maximum size of the messages in memory (default: 64MiB)."`
	LimitsInFlightMessages *string `placeholder:"N" group:"limits" help:"Maximum number of messages in memory (default: 10000)."`
	LimitsParkedPending    *string `placeholder:"N" group:"limits" help:"Maximum number of messages postponed so that others can be sent first (default: 100000 parked, plus about 1000000 deferred)."`
	LimitsConnections      *string `placeholder:"N" group:"limits" help:"Maximum number of database connections (default: 8)."`

	LimitsServerConnections *string `placeholder:"N" group:"fleet" help:"Maximum number of connections per server for the whole fleet; 0 means up to half of max_connections (default: 0)."`

	DashboardInRelay switchFlag     `group:"dashboard" help:"Serve the dashboard if it has a login; =false disables it (default: true)."`
	Dashboard        dashboardFlags `embed:"" prefix:"dashboard-" group:"dashboard"`
}

func (f *relayFlags) settings(m map[string]string) {
	put(m, "to", f.To)
	put(m, "route", f.Route)
	put(m, "source", f.Source)
	put(m, "max_poll_interval", f.MaxPollInterval)
	put(m, "lease", f.Lease)
	put(m, "http", f.HTTP)
	put(m, "home_database", f.HomeDatabase)
	put(m, "relays_per_database", f.RelaysPerDatabase)
	f.directFlags.settings(m)
	put(m, "wal.slot", f.WALSlot)
	put(m, "wal.publication", f.WALPublication)
	put(m, "wal.max_retained", f.WALMaxRetained)
	put(m, "retention.sent", f.RetentionSent)
	put(m, "retention.failed", f.RetentionFailed)
	put(m, "limits.in_flight_bytes", f.LimitsInFlightBytes)
	put(m, "limits.in_flight_messages", f.LimitsInFlightMessages)
	put(m, "limits.parked_pending", f.LimitsParkedPending)
	put(m, "limits.connections", f.LimitsConnections)
	put(m, "limits.server_connections", f.LimitsServerConnections)
	put(m, "dashboard.in_relay", f.DashboardInRelay.text)
	f.Dashboard.settings(m)
}

// load reads the settings. more contains flags that only some commands have. It may be nil.
func load(p *process, common *commonFlags, more interface{ settings(map[string]string) }, need config.Input) (*config.Config, error) {
	need.File, need.Environ, need.Flags = common.Config, p.Environ, common.settings()
	if more != nil {
		more.settings(need.Flags)
	}
	return config.Load(need)
}

func options(p *process, exit func(int)) []kong.Option {
	return []kong.Option{
		kong.Name("postrider"),
		kong.Description(about),
		kong.Writers(p.Stdout, p.Stderr),
		kong.Exit(exit),
		kong.TypeMapper(reflect.TypeFor[time.Duration](), kong.MapperFunc(decodeDuration)),
		kong.NamedMapper("filled", kong.MapperFunc(decodeFilled)),
		kong.Vars{"destinations": scheme.Examples()},
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, FlagsLast: true, WrapUpperBound: 100}),
		kong.ExplicitGroups(helpGroups),
		kong.Help(printHelp),
	}
}

// onlyCommand leaves all other commands out of the grammar, if word is a command. To build them
// takes a third of the program's start. Hidden commands get the whole grammar, because one of them
// completes the others.
func onlyCommand(word string) kong.Option {
	var others []string
	found := false
	for command := range reflect.TypeFor[cli]().Fields() {
		if _, hidden := command.Tag.Lookup("hidden"); !hidden && strings.ToLower(command.Name) == word {
			found = true
		} else {
			others = append(others, command.Name)
		}
	}
	if !found {
		return kong.IgnoreFields()
	}
	return kong.IgnoreFields(`^cli\.(` + strings.Join(others, "|") + `)$`)
}

func printLines(w io.Writer, lines ...string) error {
	for _, l := range lines {
		if _, err := io.WriteString(w, l+"\n"); err != nil {
			return err
		}
	}
	return nil
}

type versionCommand struct{}

func (versionCommand) Run(p *process) error {
	return printLines(p.Stdout, "postrider "+version.Describe())
}

// decodeFilled reads a filter that must not be empty. An empty one comes from a variable that is not
// set, and would select all messages.
func decodeFilled(ctx *kong.DecodeContext, target reflect.Value) error {
	token, err := ctx.Scan.PopValue("string")
	if err != nil {
		return err
	}
	if token.String() == "" {
		return errors.New("it is empty: give a value, or leave the flag out")
	}
	target.SetString(token.String())
	return nil
}
