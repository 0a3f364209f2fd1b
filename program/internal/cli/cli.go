package cli

import (
	"errors"
	"io"
	"reflect"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/internal/transport/scheme"
	"github.com/postrider/postrider/program/internal/version"
)

// cli is the command line. Settings are plain text here. The package config reads them
// together with the variables and the file, and reports all problems at once.
type cli struct {
	Init       initCommand       `cmd:"" help:"Write a short settings file to start with."`
	Relay      relayCommand      `cmd:"" help:"Send messages after their transactions commit, until you stop it."`
	Migrate    migrateCommand    `cmd:"" help:"Create, update and check Postrider's tables."`
	Send       sendCommand       `cmd:"" help:"Enqueue messages from flags, a file or JSON lines."`
	Adopt      adoptCommand      `cmd:"" help:"Take over the outbox table that you already have, without changing the application."`
	Status     statusCommand     `cmd:"" help:"Show what is wrong, and the state of each route."`
	Dashboard  dashboardCommand  `cmd:"" help:"Serve web pages that show what is wrong, and let you act."`
	Doctor     doctorCommand     `cmd:"" help:"Check the server, the role, the settings and the destinations, and show how to fix problems."`
	List       listCommand       `cmd:"" help:"List messages by route, state, topic, key, time and error, or group failures by cause."`
	Tail       tailCommand       `cmd:"" help:"Show new messages as they are enqueued."`
	Keys       keysCommand       `cmd:"" help:"List the keys whose messages wait for an earlier one."`
	Show       showCommand       `cmd:"" help:"Show everything about one message."`
	Verify     verifyCommand     `cmd:"" help:"Find messages that were sent, but that a consumer has never handled."`
	Retry      retryCommand      `cmd:"" help:"Send failed messages again."`
	Release    releaseCommand    `cmd:"" help:"Send the messages that a failed message of their key blocks."`
	Discard    discardCommand    `cmd:"" help:"Give up messages that wait or have failed."`
	Replay     replayCommand     `cmd:"" help:"Send messages again that were already sent."`
	Erase      eraseCommand      `cmd:"" help:"Remove the payloads and headers of messages for good."`
	Pause      pauseCommand      `cmd:"" help:"Pause a route until you resume it."`
	Resume     resumeCommand     `cmd:"" help:"Resume a paused route."`
	Route      routeCommand      `cmd:"" help:"List routes, or remove one."`
	Audit      auditCommand      `cmd:"" help:"List what operators did."`
	DLQ        dlqCommand        `cmd:"" name:"dlq" help:"List a broker's dead letters, or move them back to their queues."`
	Webhook    webhookCommand    `cmd:"" help:"Send one signed message to a webhook."`
	Prove      proveCommand      `cmd:"" help:"Test Postrider's promises under faults, on your own servers or without any."`
	Health     healthCommand     `cmd:"" help:"Ask the relay on this machine whether it can send messages."`
	Help       helpCommand       `cmd:"" help:"Show the help of a command."`
	Version    versionCommand    `cmd:"" help:"Print the version."`
	Completion completionCommand `cmd:"" help:"Print a script that lets your shell complete commands and flags."`

	ProveRelay proveRelay      `cmd:"" hidden:""`
	Complete   completeCommand `cmd:"" hidden:""`
}

// commonFlags are the settings of every command that uses a database.
type commonFlags struct {
	Config          string  `short:"c" placeholder:"FILE" help:"YAML file with the settings (./postrider.yaml, if it exists)."`
	DB              *string `name:"db" aliases:"database" placeholder:"URL" help:"postgres://user@host:5432/name, mysql://user@host:3306/name or sqlite:PATH. Give the password in PGPASSWORD, ~/.pgpass or MYSQL_PWD instead, or add login=rds-iam, azure-entra or command to its parameters."`
	DBFile          *string `name:"db-file" aliases:"database-file" placeholder:"FILE" help:"File with the database's URL."`
	DatabasesFolder *string `placeholder:"FOLDER" help:"Folder with one file for each database of a fleet. --db NAME chooses one of them."`
	Schema          *string `placeholder:"NAME" help:"PostgreSQL schema of the tables (postrider)."`
	LogFormat       *string `placeholder:"FORMAT" help:"text or json (text)."`
	LogLevel        *string `placeholder:"LEVEL" help:"debug, info, warn or error (info)."`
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
	DirectDatabase     *string `placeholder:"URL" help:"URL of the same PostgreSQL database without the pooler. Streaming and migrations use it."`
	DirectDatabaseFile *string `placeholder:"FILE" help:"File with the URL of --direct-database."`
}

func (f *directFlags) settings(m map[string]string) {
	put(m, "direct_database", f.DirectDatabase)
	put(m, "direct_database_file", f.DirectDatabaseFile)
}

type relayFlags struct {
	To     *string `placeholder:"DESTINATION" help:"Destination for all topics, such as ${destinations}; {topic}, {key} and {type} are replaced with those of the message. With stdout: the relay prints the messages. For several routes use a settings file."`
	Route  *string `placeholder:"NAME" help:"Name of the route for --to (default). The route's position belongs to this name: keep the name if you write a settings file later."`
	Source *string `placeholder:"SOURCE" help:"How to find new messages: auto, wal (stream PostgreSQL's write-ahead log) or poll (auto: stream if possible, otherwise poll)."`
	Lease  *string `placeholder:"DURATION" help:"How long after a relay's crash another one takes over (15s)."`
	HTTP   *string `name:"http" placeholder:"ADDRESS" help:"Where to serve /healthz, /readyz, /metrics and /dashboard/, or off (127.0.0.1:8080)."`

	ChangeRoute bool `help:"Start even if stdout: takes over a route that sends elsewhere, or if --to adds topics to a stored route or ends its on_failure: hold."`

	HomeDatabase      *string `placeholder:"NAME" help:"Which database of a fleet holds the roster of its relays."`
	RelaysPerDatabase *string `placeholder:"N" help:"How many relays of a fleet work on each database (1)."`

	directFlags
	WALSlot        *string `name:"wal-slot" placeholder:"NAME" help:"Replication slot (postrider_ and the database's name)."`
	WALPublication *string `name:"wal-publication" placeholder:"NAME" help:"Publication of the tables (the schema's name)."`
	WALMaxRetained *string `name:"wal-max-retained" placeholder:"SIZE" help:"How much write-ahead log the server may keep for the slot. Above this the relay drops the slot (1GiB)."`

	RetentionSent   *string `placeholder:"DURATION" help:"How long to keep sent messages: a time such as 24h, 0s for no longer than needed, or keep for ever (24h)."`
	RetentionFailed *string `placeholder:"DURATION" help:"How long to keep failed messages, or keep for ever (keep)."`

	LimitsInFlightBytes    *string `placeholder:"SIZE" help:"Maximum size of the messages in memory (64MiB)."`
	LimitsInFlightMessages *string `placeholder:"N" help:"Maximum number of messages in memory (10000)."`
	LimitsParkedPending    *string `placeholder:"N" help:"Maximum number of messages that the relay sets aside so that others can pass (100000 parked, and about 1000000 deferred)."`
	LimitsConnections      *string `placeholder:"N" help:"Maximum number of connections to the database (8)."`

	LimitsServerConnections *string `placeholder:"N" help:"Maximum number of connections that all relays of a fleet together have on one server, or 0 for at most half of its max_connections (0)."`

	DashboardInRelay switchFlag     `help:"Serve the dashboard. Add =false to switch it off (true)."`
	Dashboard        dashboardFlags `embed:"" prefix:"dashboard-"`
}

func (f *relayFlags) settings(m map[string]string) {
	put(m, "to", f.To)
	put(m, "route", f.Route)
	put(m, "source", f.Source)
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

const about = `Sends the messages that applications enqueue in their own database transactions.

For a first trial, run "postrider init". It prints the next commands.

First create the tables, then run as many relays as you like:

  postrider migrate up --db postgres://shop@db.example/shop
  postrider relay --db postgres://shop@db.example/shop --to sqs://orders --route orders

If something is wrong:

  postrider status
  postrider doctor

You can give a setting as a flag, as a variable or in the settings file: --log-level, POSTRIDER_LOG_LEVEL or log_level. A flag wins over a variable, and a variable over the file. Only --config, --to and --route are not allowed in the file.

Exit codes: 0 success, 1 a problem or failure, 2 wrong command line or settings, 3 cannot connect to the database, 4 stopped, and some messages may be sent again.`

func options(p *process, exit func(int)) []kong.Option {
	return []kong.Option{
		kong.Name("postrider"),
		kong.Description(about),
		kong.Writers(p.Stdout, p.Stderr),
		kong.Exit(exit),
		kong.NamedMapper("filled", kong.MapperFunc(decodeFilled)),
		kong.Vars{"destinations": scheme.Examples()},
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, WrapUpperBound: 100}),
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
