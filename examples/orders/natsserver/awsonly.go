//go:build awsonly

package natsserver

import "errors"

var errLeftOut = errors.New("this program has no NATS server: build it without the tag awsonly")

// Server does not exist in this build.
type Server struct{}

// Start fails in this build.
func Start(string) (*Server, error) { return nil, errLeftOut }

func (*Server) URL() string { return "" }
func (*Server) Up() error   { return errLeftOut }
func (*Server) Down()       {}
