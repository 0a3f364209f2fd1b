package kafkaserver

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/postrider/postrider/internal/servers/installer"
)

// ErrOnlyKfake means that there is no Apache Kafka for the tests.
var ErrOnlyKfake = errors.New("only kfake is there")

var errNoJava = fmt.Errorf("%w: Apache Kafka needs Java 25 and Maven", ErrOnlyKfake)

// pom pins the version of Kafka.
//
//go:embed pom.xml
var pom []byte

const (
	// formatted is the file in the cache that a node's data begin with.
	formatted = "bootstrap.checkpoint"
	// archived has Kafka's classes as Java keeps them in memory. A start takes half the time
	// with it.
	archived = "classes.jsa"
)

// install returns a folder with Kafka's libraries and the file formatted. The first call gets
// them with Maven, later ones find them in the cache.
func install(ctx context.Context) (string, error) {
	if _, err := exec.LookPath("java"); err != nil {
		return "", errNoJava
	}
	return installer.Cached(ctx, installer.CacheName("kafka", pom), func(ctx context.Context, dir string) error {
		if _, err := exec.LookPath("mvn"); err != nil {
			return errNoJava
		}
		fmt.Fprintln(os.Stderr, "from Maven: Apache Kafka")
		if err := installer.Maven(ctx, pom, dir); err != nil {
			return err
		}
		if err := format(ctx, dir); err != nil {
			return err
		}
		return archive(ctx, dir)
	})
}

// format makes the file formatted, which is the same for every cluster.
func format(ctx context.Context, dir string) error {
	data := filepath.Join(dir, "data")
	defer os.RemoveAll(data)
	settings := filepath.Join(dir, "format.properties")
	text := properties(map[string]string{
		"process.roles": "controller", "node.id": "1", "controller.quorum.voters": "1@127.0.0.1:1",
		"listeners": "CONTROLLER://127.0.0.1:1", "controller.listener.names": "CONTROLLER", "log.dirs": data,
	})
	if err := os.WriteFile(settings, text, 0o644); err != nil {
		return err
	}
	if err := installer.Run(ctx, dir, "java", "-cp", filepath.Join(dir, "*"), "kafka.tools.StorageTool", "format", "--cluster-id", newID(), "--config", settings); err != nil {
		return err
	}
	return os.Rename(filepath.Join(data, formatted), filepath.Join(dir, formatted))
}

// archive makes the file archived, which Java writes at the end of the first run.
func archive(ctx context.Context, dir string) error {
	k, err := startKafka(ctx, dir, Options{})
	if err != nil {
		return err
	}
	k.nodes[0].end("TERM")
	return k.Close()
}
