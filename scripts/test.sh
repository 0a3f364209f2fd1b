#!/bin/bash
# The first tier of tests, `make test`. It needs nothing but Go, and uses PostgreSQL if it is there.
# The last lines say what failed and what was left out.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
source scripts/go-env.sh
unset POSTRIDER_TEST_SIZE # a test that calls testsize.Slow is left out
temporary_files_in_memory

# On a new machine, listing the packages downloads their modules. The compiler works meanwhile.
go build -o bin/test/ ./internal/testkit/pgtest/with ./internal/testkit/testreport &
packages=$(largest_first ./... ./test/model/... ./test/faults/simulation ./test/program/embed)
listed=$?
wait $! && [ $listed = 0 ] || exit 1

# Most tests wait more than they compute, so more of them run at a time than there are processors.
bin/test/with -- $go_test -timeout 15m -p 6 -parallel 6 $packages | bin/test/testreport
