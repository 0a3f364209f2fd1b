// Package owner makes the names by which relays know each other.
package owner

import (
	"crypto/rand"
	"fmt"
	"os"
)

// New returns a new name. Host and process id are for people. The random part makes it unique.
func New() string {
	host, _ := os.Hostname() // the name works without it
	return fmt.Sprintf("%s-%d-%s", host, os.Getpid(), rand.Text()[:8])
}
