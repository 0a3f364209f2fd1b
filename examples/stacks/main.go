// Command stacks saves an order and its message in one transaction, with the library that you
// name. Each library has its own file. The command creates the tables that it needs.
//
//	go run ./examples/stacks gorm sqlite:shop.db
package main

import (
	"context"
	"fmt"
	"log"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/google/uuid"
)

// stacks are the ways to place an order, by name.
var stacks = map[string]func(ctx context.Context, s *shop, id string) error{
	"sql": withSQL, "sqlx": withSQLX, "bun": withBun, "gorm": withGORM(false), "gorm-prepared": withGORM(true), "ent": withEnt, "sqlc": withSQLC,
}

func main() {
	log.SetFlags(0)
	id := uuid.NewString()
	if err := run(context.Background(), os.Args[1:], id); err != nil {
		log.Fatal(err)
	}
	fmt.Printf("saved order %s and its message\n", id)
}

func run(ctx context.Context, args []string, id string) error {
	if len(args) != 2 || stacks[args[0]] == nil {
		return fmt.Errorf("usage: stacks %s postgres://…|mysql://…|sqlite:FILE", strings.Join(slices.Sorted(maps.Keys(stacks)), "|"))
	}
	s, err := openShop(ctx, args[1])
	if err != nil {
		return err
	}
	defer s.db.Close()
	return stacks[args[0]](ctx, s, id)
}
