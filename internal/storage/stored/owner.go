package stored

import (
	"crypto/rand"
	"fmt"
	"os"
)

// NewOwner returns a new name by which relays know each other. Host and process id are for people.
// The random part makes it unique.
func NewOwner() string {
	host, _ := os.Hostname() // the name works without it
	return fmt.Sprintf("%s-%d-%s", host, os.Getpid(), rand.Text()[:8])
}
