//go:build ignore

// This program generates ent's code. generate.sh runs it.
package main

import (
	"log"

	"entgo.io/ent/entc"
	"entgo.io/ent/entc/gen"
)

func main() {
	storage, err := gen.NewStorage("sql")
	if err != nil {
		log.Fatal(err)
	}
	storage.SchemaMode &^= gen.Migrate // the example does not use ent's migrations, which are large
	// sql/execquery gives ent.Tx the method ExecContext.
	if err := entc.Generate("./ent/schema", &gen.Config{Storage: storage}, entc.FeatureNames("sql/execquery")); err != nil {
		log.Fatal(err)
	}
}
