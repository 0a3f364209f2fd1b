//go:build unix

// Command warm fills the machine's cache with what the tests would otherwise get when they first need it.
// scripts/warm.sh runs it in the repository's root:
//
//	warm servers     installs servers, tools and the clients' libraries
//	warm releases    builds the latest release
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/postrider/postrider/internal/servers/mysqlserver"
	"github.com/postrider/postrider/internal/servers/pgserver"
	"github.com/postrider/postrider/test/internal/debezium"
	"github.com/postrider/postrider/test/internal/kafkaserver"
	"github.com/postrider/postrider/test/internal/ministack"
	"github.com/postrider/postrider/test/internal/npm"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
	"github.com/postrider/postrider/test/internal/rabbitserver"
	"github.com/postrider/postrider/test/internal/redisserver"
	"github.com/postrider/postrider/test/internal/tools"
)

// atOnce is how many installations run at a time.
const atOnce = 3

// job installs one thing.
type job struct {
	name string
	run  func() error
}

func main() {
	ctx := context.Background()
	groups := map[string][]job{"servers": servers(ctx), "releases": releases(ctx)}
	if len(os.Args) != 2 || groups[os.Args[1]] == nil {
		fmt.Fprintln(os.Stderr, "usage: warm servers|releases")
		os.Exit(2)
	}
	if err := runAll(groups[os.Args[1]]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// servers starts each server once, because that also prepares its data for later starts.
func servers(ctx context.Context) []job {
	jobs := []job{
		{"Kafka", func() error { return closed(kafkaserver.StartKafka(ctx, kafkaserver.Options{})) }},
		{"Debezium", func() error { return closed(debezium.Start(ctx)) }},
		{"Spring", func() error { return errorOf(tools.Spring(ctx)) }},
		{"Redis", func() error { return closed(redisserver.Start(ctx, redisserver.Options{})) }},
		{"ministack", func() error { return closed(ministack.Start(ctx)) }},
		{"PgBouncer", func() error { return errorOf(tools.PgBouncer(ctx)) }},
		{"libfaketime", func() error { return errorOf(tools.Faketime(ctx)) }},
		{"Chromium", func() error { return errorOf(tools.Chromium(ctx)) }},
		{"Python's libraries", func() error { return pyclient.InstallLibraries(ctx) }},
	}
	add := func(name string, run func() error) { jobs = append(jobs, job{name, run}) }
	for _, v := range []string{"", pgserver.Version14, pgserver.Version18} {
		add("PostgreSQL "+cmp.Or(v, "of this machine"), func() error { return closed(pgserver.Start(ctx, pgserver.Options{Version: v})) })
	}
	for _, f := range []mysqlserver.Flavor{mysqlserver.MariaDB, mysqlserver.MySQL8} {
		add(string(f), func() error { return closed(mysqlserver.New(ctx, f)) })
	}
	for _, v := range []rabbitserver.Version{rabbitserver.Latest, rabbitserver.Debian} {
		add("RabbitMQ "+string(v), func() error { return rabbitserver.Install(ctx, v) })
	}
	for _, name := range []string{"helm", "prometheus", "goreleaser"} {
		add(name, func() error { return errorOf(tools.FromCondaForge(ctx, name)) })
	}
	for _, project := range npmProjects {
		add(project, func() error { return errorOf(npm.InstallModules(ctx, project)) })
	}
	return jobs
}

// npmProjects are the folders whose lock files the tests of CI install.
var npmProjects = []string{
	"clients/node", "clients/node/test", "examples/node",
	"test/brokers/kafka/testdata", "test/clients/lint", "test/clients/node/testdata/tracer",
}

func releases(ctx context.Context) []job {
	return []job{
		{"the latest release", func() error { return errorOf(programs.BuildRelease(ctx, programs.LatestRelease)) }},
	}
}

// runAll goes on after a failure, and returns all errors.
func runAll(jobs []job) error {
	errs := make([]error, len(jobs))
	var running errgroup.Group
	running.SetLimit(atOnce)
	for i, j := range jobs {
		running.Go(func() error {
			began := time.Now()
			if err := j.run(); err != nil {
				errs[i] = fmt.Errorf("%s: %w", j.name, err)
			} else {
				fmt.Printf("ready: %s, %.0fs\n", j.name, time.Since(began).Seconds())
			}
			return nil
		})
	}
	_ = running.Wait() // no job returns an error
	return errors.Join(errs...)
}

func closed(server io.Closer, err error) error {
	if err != nil {
		return err
	}
	return server.Close()
}

func errorOf(_ string, err error) error { return err }
