#!/bin/sh
# Gives the go command a cache for linked programs: go test -toolexec scripts/keep-linked.sh
#
# The go command keeps what it compiles, but it links each test binary anew in each run. That is
# a tenth of `make test`. The build ID that it gives to the linker is a hash of all inputs of the
# link (see "Build IDs" in buildid.go of the go command), so the same ID means the same program.
# POSTRIDER_TEST_LINKED names the folder. Without it nothing is kept.
id= out= before=
case $1 in */link)
	for arg; do
		case $arg in -buildid=?*) id=$(echo "${arg#*=}" | tr / .) ;; esac
		[ "$before" = -o ] && out=$arg
		before=$arg
	done
	;;
esac
[ -n "$id" ] && [ -n "$out" ] && [ -n "${POSTRIDER_TEST_LINKED:-}" ] || exec "$@"

# It is a copy and no hard link, because the go command writes into the program afterwards.
kept=$POSTRIDER_TEST_LINKED/$id
if [ -s "$kept" ] && cp "$kept" "$out" 2>/dev/null; then
	touch -c "$kept" # scripts/test.sh deletes what a run has not used
	exit 0
fi
"$@" || exit
{ cp "$out" "$kept.$$" && mv "$kept.$$" "$kept"; } 2>/dev/null || rm -f "$kept.$$" # a full disk fails no build
