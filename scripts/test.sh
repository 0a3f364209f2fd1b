#!/bin/bash
# Runs every check and every test, also after one has failed. Prints what failed and
# what was skipped, and last "N passed, N failed, N skipped". `make test` calls it.
#
# With CI=true a skipped test that test/skips.txt does not list fails the run.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
exec </dev/null

# Without paths in what is compiled, all clones on a machine share the build cache.
export GOFLAGS="-trimpath ${GOFLAGS:-}"

# The race detector needs cgo. All else does without, also the programs that tests build,
# so that a new machine compiles everything twice and not three times.
export CGO_ENABLED=0

failed=()
for step in tools format vet lint tidy alone build compat; do
	echo "== make $step ($SECONDS s)"
	make --no-print-directory "$step" || failed+=(-failed "make $step")
done

echo "== tests ($SECONDS s)"
go build -o bin/test/ ./internal/pgtest/with ./internal/testreport || exit 1
# `make vet` has looked at the tests already.
# Without the tables for debuggers (-w) the linker takes a third less time.
# The programs that tests run are no part of what the go command compares, so it must not take
# a result from its cache (-count=1).
run="go test -count=1 -vet=off -ldflags=-w -json -timeout 30m"

# The race detector makes code four to ten times slower. The short sizes use it for the
# product's own packages. The larger ones also use it for the programs that tests run, and for
# all tests but those that only start these programs and look at what they do.
# examples/stacks runs without it, because with cgo its libraries take long to compile.
# What takes longest comes first, so that nobody waits for it alone in the end.
raced=$(go list ./source/poll ./store/sqlitestore ./relay ./store/pgstore ./source/wal ./...)
programs= cgo=0
case ${POSTRIDER_TEST_SIZE:-} in middle | full)
	programs=$RACE cgo=1
	raced=$(echo "$raced"; go list work | grep -vxF "$raced" | grep -vE '/examples/stacks|/test/(adopt|browser|cli|deploy|docs|e2e|fleet|model|node|pooler|prove|restore|services|traces|years)$')
	;;
esac
plain=$(go list ./test/cli ./test/prove ./test/orders ./test/years ./test/browser ./test/e2e work | grep -vxF "$raced")

# Many packages run these programs. See test/internal/programs.
CGO_ENABLED=$cgo go build -buildvcs=false $programs -ldflags="-w -X main.version=v9.8.7-test -X main.commit=abc123" -o bin/test/programs/ ./cmd/postrider ./examples/orders || exit 1
go build -buildvcs=false -ldflags=-w -o bin/test/programs/nats-server ./test/internal/natsserver/program || exit 1
export POSTRIDER_TEST_PROGRAMS=$PWD/bin/test/programs

# Tests wait as much as they work, so more packages run at a time than there are processors.
rm -f bin/test/{raced,plain}
mkfifo bin/test/{raced,plain}
# The raced half takes longer, so it gets more of the processors.
set -m # a process group for each half, so that all of it ends with this script
first= second=
trap 'kill ${first:+-- -$first} ${second:+-$second} 2>/dev/null' EXIT
CGO_ENABLED=1 bin/test/with -- $run -p "$(nproc)" -exec "env CGO_ENABLED=0" $RACE $raced >bin/test/raced &
first=$!
nice -n 3 bin/test/with -- $run -p "$(($(nproc) + 1))" $plain >bin/test/plain &
second=$!
bin/test/testreport -skips test/skips.txt ${failed[@]+"${failed[@]}"} bin/test/{raced,plain}
code=$?
wait $first || code=1
wait $second || code=1
exit $code
