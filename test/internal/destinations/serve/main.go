// Command serve runs a broker with a place for orders, for programs of other modules:
//
//	serve [-late MILLISECONDS] kafka|kfake|nats|rabbitmq|redis
//
// It prints the URL to send to, and ends the broker when its standard input ends.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"os"

	"github.com/postrider/postrider/test/internal/destinations"
)

func main() {
	late := flag.Int("late", 0, "milliseconds by which each answer is late")
	flag.Parse()
	if err := serve(flag.Args(), *late); err != nil {
		fmt.Fprintln(os.Stderr, "serve:", err)
		os.Exit(1)
	}
}

func serve(args []string, late int) error {
	if len(args) != 1 || destinations.Start[args[0]] == nil {
		return fmt.Errorf("%q is not the name of a broker", args)
	}
	start := destinations.Start[args[0]]
	if late > 0 {
		start = func(ctx context.Context) (destinations.Destination, error) { return startFar(ctx, args[0], late) }
	}
	d, err := start(context.Background())
	if err != nil {
		return err
	}
	fmt.Println(d.To)
	_, _ = io.Copy(io.Discard, os.Stdin) // however it ends
	return d.Close()
}
