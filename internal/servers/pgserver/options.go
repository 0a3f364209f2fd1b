// Package pgserver runs real PostgreSQL servers for tests, benchmarks, demos and
// `postrider prove`.
//
// Start finds the server programs of this machine, makes a cluster in a folder of
// its own, runs it on a free loopback port under an unprivileged user, and checks
// that the server which answers is the one it started. A server can be stopped,
// crashed and started again on the same port with the same data, and it does not
// outlive the process that started it, however that process ends.
//
// If the programs are missing, Start installs Debian's package when it runs as root
// on Debian. Otherwise its error says what to install.
package pgserver

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"
)

// Version18 is the major version that Start takes from conda-forge if a test asks for it and
// the machine does not have it.
const Version18 = "18"

// Version14 is the oldest version that Postrider supports. Start gets it like Version18.
const Version14 = "14"

// EnvVersion names the variable with the major version of the servers that
// tests start: 18 for Version18. Unset: the newest of this machine.
const EnvVersion = "POSTRIDER_TEST_PG_VERSION"

// EnvURL names the variable with the URL of a server for tests. Its role must be a
// superuser.
const EnvURL = "POSTRIDER_TEST_POSTGRES"

// VersionForTests is what EnvVersion says, for Options.Version.
func VersionForTests() string { return os.Getenv(EnvVersion) }

// Options say how a server runs. The zero value is a throw-away server.
type Options struct {
	// Version is the major version of the server programs, such as "15".
	// Default: that of the cluster in Dir, or else the newest of this machine.
	// Start takes Version14 and Version18 from conda-forge if they are missing. Any other
	// version must be installed.
	Version string

	// Dir is the folder of the server; it is created if missing and kept. A cluster
	// that an earlier server left in it is used again, by programs of the cluster's
	// own version. Default: a temporary folder, removed by Close, or when the
	// process ends.
	Dir string

	// Settings are given to the server on its command line, over the defaults:
	// wal_level=logical, shared_preload_libraries=plpgsql,
	// and fsync as PostgreSQL has it (on). The time zone is the machine's unless set here.
	// The address, the port and the data folder cannot be set.
	Settings map[string]string

	// LogTo is the file that the server's log is appended to. Default: Dir/server.log.
	LogTo string

	// Fresh makes the cluster by initdb instead of copying the machine's template.
	// Copies share one system identifier; a test that tells two servers apart by
	// it needs fresh ones. It takes seconds instead of tenths of one.
	Fresh bool
}

const (
	superuser = "postgres"

	// startTimeout bounds one start besides the caller's context. Recovery after a
	// crash of a busy server is the slowest part of one.
	startTimeout = 2 * time.Minute

	// portTries bounds how often a start that lost its port to somebody else is
	// repeated: with another port for a new server, with the same for a restart.
	portTries = 8
)

// defaults are the settings that Options.Settings may override.
var defaults = map[string]string{
	"wal_level":       "logical",
	"log_line_prefix": "%m [%p] %q%a@%d ",
	// Otherwise each session loads it anew, which is a quarter of what a short session costs.
	"shared_preload_libraries": "plpgsql",
}

// ErrNotInstalled says how to get the server programs.
var ErrNotInstalled = errors.New("the programs initdb and postgres are missing: install the PostgreSQL server, " +
	"with apt-get install postgresql, brew install postgresql, or your system's package")

// StartForTests starts a server that many tests share. It has room for their
// connections and their relays' slots. It does not wait for the disk, because nobody
// crashes it.
func StartForTests(ctx context.Context) (*Server, error) {
	s, err := Start(ctx, Options{Version: VersionForTests(), Settings: map[string]string{
		"max_connections":       "500",
		"max_wal_senders":       "200",
		"max_replication_slots": "200",
		"fsync":                 "off",
		"full_page_writes":      "off",
	}})
	if err != nil {
		return nil, fmt.Errorf("%w; or set %s to the URL of a running server, with a superuser", err, EnvURL)
	}
	if err := s.SpeedUpLogins(ctx); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}
