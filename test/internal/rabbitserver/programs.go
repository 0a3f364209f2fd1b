package rabbitserver

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"

	"github.com/postrider/postrider/internal/servers/installer"
)

// Version is a version of RabbitMQ that tests run on.
type Version string

const (
	// Latest comes from conda-forge, with its own Erlang. It needs micromamba.
	Latest Version = "4.2.5"
	// Debian is the version of Debian's package (3.10 in Debian 12).
	Debian Version = "Debian"
)

// ErrMissing means that this machine does not have the version that was asked for, and cannot get
// it.
var ErrMissing = errors.New("this version of RabbitMQ is missing")

// debianProgram is not the one in PATH, which wants to be root, or the same user.
const debianProgram = "/usr/lib/rabbitmq/bin/rabbitmq-server"

// programs are those of a version.
type programs struct {
	version Version
	server  string
	path    string // PATH for the server
}

// Install installs a version if it is missing. Start does that too.
func Install(ctx context.Context, version Version) error {
	_, err := find(ctx, version)
	return err
}

// find returns the programs of a version, and installs them if necessary. Without a version it
// returns the latest that the machine can have.
func find(ctx context.Context, version Version) (programs, error) {
	look := map[Version]func(context.Context) (programs, error){Latest: findLatest, Debian: findDebian}[version]
	if look != nil {
		p, err := look(ctx)
		if err != nil {
			err = fmt.Errorf("%w: %s: %w", ErrMissing, version, err)
		}
		return p, err
	}
	p, err := findLatest(ctx)
	if errors.Is(err, exec.ErrNotFound) { // micromamba
		return findDebian(ctx)
	}
	return p, err
}

func findLatest(ctx context.Context) (programs, error) {
	dir, err := installer.CondaForge(ctx, "rabbitmq-server="+string(Latest))
	return programs{
		version: Latest,
		server:  filepath.Join(dir, "lib/rabbitmq/sbin/rabbitmq-server"),
		path:    filepath.Join(dir, "bin") + string(os.PathListSeparator) + os.Getenv("PATH"),
	}, err
}

func findDebian(ctx context.Context) (programs, error) {
	look := func() string {
		if _, err := os.Stat(debianProgram); err != nil {
			return ""
		}
		return debianProgram
	}
	server, err := installer.Debian(ctx, look, "rabbitmq-server")
	return programs{Debian, server, os.Getenv("PATH")}, err
}

// account returns the user that the server runs as. Root hands over to somebody else.
func account() (uid, gid uint32, err error) {
	if uid := os.Geteuid(); uid != 0 {
		return uint32(uid), uint32(os.Getegid()), nil
	}
	u, err := user.Lookup("rabbitmq") // Debian's, for the server
	if err != nil {
		u, err = user.Lookup("nobody")
	}
	if err != nil {
		return 0, 0, err
	}
	id, err := strconv.ParseUint(u.Uid, 10, 32)
	if err != nil {
		return 0, 0, err
	}
	group, err := strconv.ParseUint(u.Gid, 10, 32)
	return uint32(id), uint32(group), err
}
