#!/bin/bash
# Fills the machine's caches with what `make test-all` needs, in this and every other clone. It runs no test.
set -euo pipefail
cd "$(dirname "$0")/.."
exec </dev/null
source scripts/go-env.sh
source scripts/parts.sh

download_modules -test work

# Installing mostly waits for the network, so the compiler works meanwhile. It must not race another
# go command for the same packages, so the previous release is built at the end.
go build -o bin/test/ ./test/internal/warm
bin/test/warm servers &
installing=$!
trap 'kill $installing 2>/dev/null || true' EXIT

compile work
CGO_ENABLED=1 compile $RACE $(raced_packages $(folders_with_tests))
bin/test/warm releases

# Findings do not stop this script: the caches are full anyway, and `make check` reports them.
make --no-print-directory --keep-going vet lint alone workflows || true
wait $installing
