#!/bin/bash
# What `make test-all` runs after `make test`: every check and every test, also after one has failed.
# Prints what failed and what was skipped, and last "N passed, N failed, N skipped".
#
# With CI=true a skipped test that test/skips.txt does not list fails the run.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
source scripts/go-env.sh
export POSTRIDER_TEST_SIZE=${POSTRIDER_TEST_SIZE:-middle}

failed=()
for step in tools format vet lint tidy alone build compat; do
	echo "== make $step ($SECONDS s)"
	make --no-print-directory "$step" || failed+=(-failed "make $step")
done

echo "== tests ($SECONDS s)"
go build -o bin/test/ ./internal/testkit/pgtest/with ./internal/testkit/testqueue ./internal/testkit/testreport || exit 1
run="$go_test -timeout 30m"

# The race detector makes code four to ten times slower. These suites and the programs that they start
# run without it, except in `make soak`. The product's own tests, the simulation, the kills and the
# brokers keep it.
without_race='/examples/stacks|/bench|/test/(clients|compat|docs|model)|/test/faults/(e2e|failover|frozen|mysqlfailover|pooler|restore|years)$'
without_race+='|/test/program/(adopt|browser|cli|delivery|deploy|fleet|mysql|orders|prove|roles|services|traces|verify)$'
packages=$(largest_first work) || exit 1
raced=$(grep -vE "$without_race" <<<"$packages")
plain=$(grep -E "$without_race" <<<"$packages")

# With the race detector, all code is inlined as in a release. These builds share nothing with the others anyway.
RACE="-gcflags=all=-dwarf=false $RACE"

# Many packages run these programs. See test/internal/programs.
programs=$PWD/bin/test/programs
ldflags='-w -X main.version=v9.8.7-test -X main.commit=abc123'
CGO_ENABLED=1 go build -buildvcs=false $RACE -ldflags="$ldflags" -o "$programs/raced/" ./cmd/postrider ./examples/orders || exit 1
go build -buildvcs=false -ldflags="$ldflags" -o "$programs/plain/" ./cmd/postrider ./examples/orders || exit 1
go build -buildvcs=false -ldflags=-w -o "$programs/plain/nats-server" ./test/internal/natsserver/program || exit 1
ln -f "$programs/plain/nats-server" "$programs/raced/" || exit 1

temporary_files_in_memory

# The two halves share one queue, which decides how many packages run at a time.
rm -rf bin/test/{raced,plain,queue}
mkdir bin/test/queue
mkfifo bin/test/{raced,plain}
queued="'$PWD/bin/test/testqueue' '$PWD/bin/test/queue' 600ms env CGO_ENABLED=0"
set -m # a process group for each half, so that all of it ends with this script
first= second=
trap 'kill -- ${first:+-$first} ${second:+-$second} 2>/dev/null' EXIT
POSTRIDER_TEST_PROGRAMS=$programs/raced CGO_ENABLED=1 bin/test/with -- $run -p "$(($(nproc) + 1))" -exec "$queued" $RACE $raced >bin/test/raced &
first=$!
POSTRIDER_TEST_PROGRAMS=$programs/plain bin/test/with -- $run -p "$(($(nproc) + 2))" -exec "$queued" $plain >bin/test/plain &
second=$!
bin/test/testreport -skips test/skips.txt ${failed[@]+"${failed[@]}"} bin/test/{raced,plain}
code=$?
wait $first || code=1
wait $second || code=1
exit $code
