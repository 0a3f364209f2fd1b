#!/bin/sh
# Becomes the binary, after recording its process id for the test.
echo $$ >>"$PIDS/$PPID"
exec "$REAL_BINARY" "$@"
