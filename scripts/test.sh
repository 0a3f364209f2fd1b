#!/bin/bash
# Runs the tests of some parts of scripts/parts.sh, all in one queue: scripts/test.sh PART...
#
# Without POSTRIDER_TEST_SIZE, slow tests are skipped and the race detector is off. With it and
# CI=true, a skipped test fails the run, unless testsize.Matrix or testsize.Soak skipped it.
#
# The last lines say what failed and what was skipped. All events are in .artifacts/test/events.
set -uo pipefail
cd "$(dirname "$0")/.." || exit 1
exec </dev/null
source scripts/go-env.sh
source scripts/parts.sh

tools=$PWD/bin/test
events=$PWD/.artifacts/test/events

packages=$(packages_of "$@") || exit 1
download_modules -test $packages || exit 1
go build -o "$tools/" ./internal/testkit/testqueue ./internal/testkit/testreport || exit 1

# A commit always gets the same random choices, so that a green commit stays green.
POSTRIDER_TEST_COMMIT=$(git rev-parse HEAD 2>/dev/null || echo 1)
export POSTRIDER_TEST_COMMIT
export RAPID_SEED=${RAPID_SEED:-$((16#${POSTRIDER_TEST_COMMIT:0:15}))}

raced=
plain=$packages
if [ -n "${POSTRIDER_TEST_SIZE:-}" ]; then
	raced=$(raced_packages $packages)
fi
if [ -n "$raced" ]; then
	plain=$(grep -vxF "$raced" <<<"$packages")
	# Several go commands will run side by side. Each would compile what they have in common.
	compile $packages && CGO_ENABLED=1 compile $RACE $raced || exit 1
fi

# Many packages run these programs. See test/internal/programs.
build_programs() {
	local ldflags='-w -X main.version=v9.8.7-test -X main.commit=abc123'
	go build -buildvcs=false -ldflags="$ldflags" -o "$tools/" ./cmd/postrider ./examples/orders || return
	go build -buildvcs=false -ldflags=-w -o "$tools/nats-server" ./test/internal/natsserver/program || return
	export POSTRIDER_TEST_PROGRAMS=$tools
}
if [ "$*" != core ]; then
	build_programs || exit 1
fi

temporary_files_in_memory
rm -rf "$events"
mkdir -p "$events/queue"

# The time that a package's tests may take. The go command's own limit also counts the wait in the queue, so it only
# ends what hangs outside the tests.
case ${POSTRIDER_TEST_SIZE:-short} in
short) timeout=30m with_queue=70m ;;
*) timeout=3h with_queue=8h ;;
esac

# run_tests NAME FLAGS_AND_PACKAGES... starts the tests in the background. All runs share one queue,
# which decides how many packages run at a time.
groups=()
streams=()
run_tests() {
	local name=$1
	shift
	local queue="'$tools/testqueue' '$events/queue' 600ms env CGO_ENABLED=0"
	mkfifo "$events/$name.pipe"
	(
		$go_test -timeout "$with_queue" -p "$(($(getconf _NPROCESSORS_ONLN) + 3))" -exec "$queue" "$@" \
			-args -test.timeout="$timeout" | tee "$events/$name.json" >"$events/$name.pipe"
	) &
	groups+=($!)
	streams+=("$events/$name.pipe")
}

set -m # a process group for each run, so that all of it ends with this script
trap 'kill -- ${groups[@]+"${groups[@]/#/-}"} 2>/dev/null; rm -rf "$events"/queue "$events"/*.pipe' EXIT
if [ -n "$raced" ] && [ "$POSTRIDER_TEST_SIZE" = short ]; then
	slow=$(slow_tests $heavy_packages)
	run_tests heavy-slow -run "$slow" $heavy_packages
	CGO_ENABLED=1 run_tests heavy-raced $RACE -skip "$slow" $heavy_packages
	raced=$(grep -vxF "$heavy_packages" <<<"$raced")
fi
if [ -n "$raced" ]; then
	CGO_ENABLED=1 run_tests raced $RACE $raced
fi
if [ -z "${POSTRIDER_TEST_SIZE:-}" ]; then
	# Most quick tests wait more than they compute, so more of them run at a time than there are processors.
	run_tests plain -parallel 6 $plain
elif [ -n "$plain" ]; then
	run_tests plain $plain
fi
set +m

"$tools/testreport" "${streams[@]}"
code=$?
for group in "${groups[@]}"; do
	wait "$group" || code=1
done
exit $code
