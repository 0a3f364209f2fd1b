#!/bin/bash
# Generates the code in ent/ and sqlc/ again.
set -euo pipefail
cd "$(dirname "$0")"
export GOWORK=off

go run -mod=mod ent/entc.go
rm -r ent/enttest ent/hook ent/runtime # the example does not use them
go run github.com/sqlc-dev/sqlc/cmd/sqlc@v1.31.1 generate --file sqlc/sqlc.yaml
go mod tidy
