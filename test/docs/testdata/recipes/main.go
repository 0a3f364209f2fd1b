// This program uses the functions of docs/guide/go-sql.md, which the test puts beside it. Its
// argument is the file of a payload.
package main

import (
	"context"
	"os"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
)

func main() {
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	check(err)
	payload, err := os.ReadFile(os.Args[1])
	check(err)
	check(PlaceOrder(ctx, pool, "go", payload))
	for _, order := range []string{"once", "twice"} {
		check(Invoice(ctx, stdlib.OpenDBFromPool(pool), "019ad3f2-7c1e-7eef-9d7b-2f6a4c1e8b90", order))
	}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
