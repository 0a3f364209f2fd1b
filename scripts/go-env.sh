# What the demo and all parts of the tests share. With the same settings, none compiles what another has compiled.

# Without tables for debuggers and without inlining (-l), the compiler takes about a third less time. Most code
# comes from github.com. What computes much keeps inlining: the standard library, SQLite, staticcheck and the model.
#
# The last pattern that matches a package decides. Use only import paths: the patterns std and work miss packages
# that only tests import. Their flags would then depend on the command line, and each command would compile them again.
gcflags="-gcflags=all=-dwarf=false '-gcflags=github.com/...=-dwarf=false -l'"
gcflags+=" -gcflags=github.com/postrider/postrider/test/model/...=-dwarf=false"

# Without paths in what is compiled, all clones on a machine share the build cache.
export GOFLAGS="-trimpath $gcflags ${GOFLAGS:-}"

# The race detector needs cgo. All else does without, also the programs that tests build.
export CGO_ENABLED=0

# The compiler, the linker and the tests are faster if they collect less garbage.
export GOGC=400

# Servers and programs that tests run are no part of what the go command compares, so it must not
# take a result from its cache (-count=1). `make vet` looks at the tests.
# Without the tables for debuggers (-s) the linker takes a third less time.
go_test="go test -count=1 -vet=off -ldflags=-s -json"

# download_modules ARGUMENT... downloads the modules of the packages that `go list` finds with these arguments.
# On a new machine that leaves the CPUs idle, so it also compiles the standard library.
download_modules() {
	local code=0
	GOWORK=off go build net/http database/sql html/template log/slog testing &
	go list -deps "$@" >/dev/null || code=$?
	wait $! && return $code
}

# compile FLAGS_AND_PACKAGES... compiles the packages with their tests, which the go command does to export them.
compile() {
	go list -export -deps -test "$@" >/dev/null
}

# Tests create and delete many databases, and no test cuts the power. Memory is faster for that.
temporary_files_in_memory() {
	if [ -z "${TMPDIR:-}" ] && [ "$(df -Pk /dev/shm 2>/dev/null | awk 'NR == 2 { print $4 }')" -gt 8000000 ] 2>/dev/null &&
		! grep -q ' /dev/shm .*noexec' /proc/mounts; then
		export TMPDIR=/dev/shm
	fi
}
