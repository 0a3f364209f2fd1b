// Package config reads the relay's settings from command-line flags, POSTRIDER_* environment
// variables and a YAML file. A flag overrides a variable, and a variable overrides the file.
//
// An application needs it only to embed the full relay with
// [github.com/postrider/postrider/program]: call [Load] with an [Input], and pass the resulting
// [Config] to program.Run. To configure a relay in Go instead, use [relay.Config].
// docs/reference/settings.md describes every setting.
//
// The package validates all settings together and reports all problems at once. Each [Problem]
// says where it is and how to fix it. Neither a problem nor a printed Config shows a password.
package config

import (
	"time"

	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/relay"
)

// Defaults of settings for which the package relay has none.
const (
	DefaultFile        = "postrider.yaml" // read from the working directory, if it exists
	DefaultSchema      = "postrider"
	defaultHTTP        = "127.0.0.1:8080"
	defaultConnections = 8
	defaultMaxRetained = ByteSize(1 << 30)
)

// Config contains all settings. It is complete and valid.
type Config struct {
	// File is the YAML file that was read. It is empty if none was.
	File string
	// Database is the database with the messages.
	Database Database
	// Fleet has the databases if there are several. Database is then empty. Fleet is nil unless
	// Input.Fleet is true.
	Fleet *Fleet
	// InFleet means that these are the settings for one database of a fleet. Applications do not need it.
	InFleet bool
	// DirectDatabase is the same database, reached without a connection pooler. Migrations
	// and the stream of the write-ahead log use it, because they need a connection of their
	// own. Its Kind is empty if the setting is missing.
	DirectDatabase Database
	// Schema is the PostgreSQL schema of Postrider's tables. The default is DefaultSchema.
	Schema string
	// Source says how the relay learns of committed rows: SourceAuto, SourceWAL (only with
	// PostgreSQL) or SourcePoll. The default is SourceAuto.
	Source string
	// WAL configures the stream of the write-ahead log.
	WAL WAL
	// Lease is the lease duration: how long another relay waits before it takes over from a relay
	// that has crashed. The default is 15 s.
	Lease time.Duration
	// MaxPollInterval is the longest pause between two polls; see relay.Config. The default is 250 ms,
	// and 1 s in a fleet.
	MaxPollInterval time.Duration
	// MaxPollIntervalSet means that the operator has set it. The default does not apply while notifications
	// wake the relay.
	MaxPollIntervalSet bool
	// HTTP is the address on which the relay serves health and metrics. It is empty if the
	// relay must not listen. The default is 127.0.0.1:8080.
	HTTP string
	// HTTPSet means that the operator has set the address. In that case it is an error if
	// the relay cannot listen there.
	HTTPSet bool
	// Retention says when the relay deletes old messages.
	Retention relay.Retention
	// RetentionSet means that the operator has set retention.sent. If it is unset, a longer retention of
	// another route's relays applies.
	RetentionSet bool
	// ParkedPendingSet means that the operator has set limits.parked_pending. It then also limits deferred messages.
	ParkedPendingSet bool
	Limits           Limits
	Log              Log
	Dashboard        Dashboard
	// Routes are the routes in the order of the file. They can only be empty if
	// Input.Routes is false.
	Routes []Route
	// Schedules are the schedules in the order of the file, one for each topic. In a fleet, each database gets their runs.
	Schedules []relay.Schedule
	// Warnings are problems that do not stop anything. An example is a variable whose name
	// is nearly that of a setting.
	Warnings []Problem
	// Given are the flags from which the settings were read.
	Given Given
}

// Limits are the limits of one relay process.
type Limits struct {
	InFlightBytes    ByteSize // bytes of the messages in flight
	InFlightMessages int      // number of messages in flight
	ParkedPending    int      // messages set aside so that others can pass
	Connections      int      // connections to the database

	// ServerConnections is a fleet's budget for each PostgreSQL server. With 0 it follows the server's
	// max_connections.
	ServerConnections int
}

// WAL says how the relay learns of messages from PostgreSQL's write-ahead log.
type WAL struct {
	Slot        string   // replication slot; empty: a name made of the database and the schema
	Publication string   // publication; empty: a name made of the schema
	MaxRetained ByteSize // bytes of the log that the server may keep for the slot
}

// Log says how to log.
type Log struct {
	Format string // "text" or "json"
	Level  string // "debug", "info", "warn" or "error"
}

// Route sends the messages of some topics to one destination.
type Route struct {
	// Name must stay the same, because the route's position is stored under it.
	Name string
	// Topics are patterns, as topics.Matcher accepts them.
	Topics    []string
	To        Destination
	Start     string // "beginning", "now", or empty for the default of relay.Route.Start
	Continue  string // the route whose position a new route takes over; empty: none
	Order     string // "key" or "none"
	Encoding  string // "raw" or "base64"
	OnFailure string // "release" or "hold"
	Retry     Retry
	// MaxAttemptsSet means that the operator has set retry.max_attempts. Attempts then count at once after HTTP 401 or 403.
	MaxAttemptsSet bool
	// RetrySet means that the operator has set any retry setting. Otherwise a message whose failure would block its key
	// gets more attempts than Retry says; see relay.RetryPolicy.
	RetrySet bool
	// TenantHeader names the header that identifies a message's tenant. Tenants take turns. It may
	// be empty.
	TenantHeader string
	// FairQueue makes the tenant the message group on a standard SQS queue or SNS topic.
	FairQueue bool
	// InboxRetention is how long the route's consumers keep their inbox records; see relay.Route.
	InboxRetention time.Duration
	Rate           float64 // maximum messages per second; 0: no limit
	TotalRate      float64 // the same for all relays together
	Concurrency    int     // maximum Publish calls at the same time
	// PublishTimeout is the maximum duration of one call. The default is half of the lease. For a
	// webhook it is 0, which means no limit: the URL has a timeout of its own.
	PublishTimeout time.Duration
	// Receipts stores the destination and the broker's ID of each sent message.
	Receipts bool
	// DeletePrinted lets retention delete the messages that only this stdout: route matches.
	DeletePrinted bool
	// Format is "cloudevents", or empty if messages are sent as they were enqueued. ContentMode and
	// SourceURI belong to CloudEvents. ContentMode is "binary", "structured", or empty for the
	// transport's default.
	Format, ContentMode, SourceURI string
	// JSONData and DataRef are the fields of these names in cloudevents.Config.
	JSONData, DataRef bool
	// LargePayloads says which payloads go to S3.
	LargePayloads LargePayloads
	// Consumers are the route's consumers whose inboxes Postrider may read.
	Consumers []Consumer
	// At is the location of the route's definition, for error messages.
	At string
}

// Retry says how often and when the relay retries a rejected message.
type Retry struct {
	MaxAttempts int           // all attempts, the first one included
	Initial     time.Duration // wait after the first attempt
	Factor      float64       // multiplies each further wait; at least 1
	Max         time.Duration // the longest wait
	Jitter      float64       // the fraction by which a wait may randomly differ, 0 to 1
}

// Input is everything from which Load reads settings. With the zero value Load reads only
// ./postrider.yaml, if it exists.
type Input struct {
	// File is the YAML file. The default is the file named by the variable
	// POSTRIDER_CONFIG, or else ./postrider.yaml if it exists.
	File string
	// Flags contains the given flags by setting, such as "lease", "database_file",
	// "limits.in_flight_bytes" or "to". An unknown key is an error.
	Flags map[string]string
	// Section is a section of the file whose flags lack the section's name, such as --http for
	// "dashboard.http". Error messages use it. The default is none.
	Section string
	// Environ contains variables as "NAME=value", like the result of os.Environ.
	Environ []string
	// ReadFile reads the YAML file and the files with secrets. The default is nil: Load
	// reads them from the disk.
	ReadFile func(name string) ([]byte, error)
	// Generated means that a program has written the file, so odd characters in its topics are no typing mistakes.
	Generated bool
	// Database makes the database setting required.
	Database bool
	// Fleet means that the caller can work on several databases. Otherwise the setting database
	// must select one of them, by its name.
	Fleet bool
	// Routes makes at least one route required.
	Routes bool
	// CheckRoute is called for each route whose destination has a valid form. Load reports
	// every line of its error as a problem. CheckRoute may already create the route's
	// publisher. The default is nil: there is no further check.
	CheckRoute func(*Route) error
	// KeepRefused keeps the routes that CheckRoute rejects, if there is no other problem. The
	// default is false: such a route is reported as a problem.
	KeepRefused bool
}

func (in *Input) readFile(name string) ([]byte, error) {
	if in.ReadFile == nil {
		return clean.ReadFile(name)
	}
	data, err := in.ReadFile(name)
	if err == nil && len(data) > clean.MaxFile {
		return nil, clean.ErrTooLarge
	}
	return data, err
}
