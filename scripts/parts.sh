# The parts of `make test-all` and .ci/run. Each can run alone, and each package belongs to exactly one.
# The workflows in .github list them too.
parts=(check core brokers faults program clients)

# require_parts NAME... fails if one of the names is not a part.
require_parts() {
	local name
	for name in "$@"; do
		if [[ " ${parts[*]} " != *" $name "* ]]; then
			echo "there is no part \"$name\"; choose from: ${parts[*]}" >&2
			return 2
		fi
	done
}

# part_of PACKAGE prints the part of a package, given by its folder. The first match decides.
#
# core is what `make test` runs. It leaves out packages that import the SDK of a broker, a cloud or
# a monitoring system, because these take a third of a cold build.
part_of() {
	case ${1#./} in
	test/clients/lint) echo check ;;
	test/model* | test/faults/simulation) echo core ;;
	broker/webhookbroker) echo core ;;
	broker/* | test/brokers/* | inbox/dynamoinbox | inbox/redisinbox) echo brokers ;;
	internal/transport/awsmsg | largepayload | pglogin) echo brokers ;;
	test/faults/*) echo faults ;;
	test/clients/* | test/compat* | test/docs | clients/*) echo clients ;;
	internal/testkit/archtest | internal/testkit/mem*) echo core ;;
	scripts | internal/testkit/* | internal/servers/*) echo clients ;;
	program* | telemetry | internal/metrics | tracing | test/* | examples/* | bench*) echo program ;;
	*) echo core ;;
	esac
}

# The race detector makes code four to ten times slower, and compiles everything a second time. So only
# `make soak` uses it everywhere. Here it watches the packages of core that start goroutines.
uses_race_detector() {
	case ${1#./} in
	. | relay* | store/* | inbox | pgrelay | broker/webhookbroker) true ;;
	internal/postgres | internal/postgres/poll | internal/postgres/wal) true ;;
	internal/storage/inflight | internal/storage/sqlstore | internal/storage/sweep) true ;;
	internal/transport/consume | internal/transport/redrive | internal/transport/waves) true ;;
	internal/batching | internal/connect/login* | internal/connect/netconn | internal/testkit/mem*) true ;;
	*) false ;;
	esac
}

# raced_packages lists the folders among its arguments that use the race detector.
raced_packages() {
	local package
	for package in "$@"; do
		if uses_race_detector "$package"; then
			echo "$package"
		fi
	done
}

# The slow tests of these packages compute much, so at the short size they run without the race detector. It still
# watches their quick tests, and the stream in internal/postgres/wal.
heavy_packages=$(printf '%s\n' ./relay ./internal/postgres/poll ./internal/postgres ./store/mysqlstore ./store/sqlitestore)

# slow_tests FOLDER... prints a pattern for -run with the tests that call testsize.Slow for all their subtests.
slow_tests() {
	find "$@" -maxdepth 1 -name '*_test.go' -exec cat {} + |
		awk -F '[ (]' '/^func / { name = $2 } /^\ttestsize\.Slow\(t\)/ && name ~ /^Test/ { names = names "|" name }
			END { print "^(" substr(names, 2) ")$" }'
}

# folders_with_tests lists folders such as ./relay. Those with many files of tests take long. They come
# first, so that nobody waits for them alone in the end. `go list` would download the modules of all parts.
folders_with_tests() {
	find . \( -path ./bin -o -name testdata -o -name node_modules -o -name '[._]?*' \) -prune -o -name '*_test.go' -print |
		sed 's|/[^/]*$||' | sort | uniq -c | sort -k1,1rn -k2 | awk '{ print $2 }'
}

# packages_of PART... lists the folders of the parts' packages that have tests.
packages_of() {
	local package
	require_parts "$@" || return
	for package in $(folders_with_tests); do
		if [[ " $* " == *" $(part_of "$package") "* ]]; then
			echo "$package"
		fi
	done
}
