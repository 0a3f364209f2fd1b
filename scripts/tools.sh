#!/bin/sh
# Sees to it that the tests find what they need besides Go: a C compiler for the race detector,
# Node.js and Python for the clients, and Java for Apache Kafka and Debezium. On Debian as root it
# installs the compiler. Debian's versions of the others are too old, so it asks for them. The tests
# also run without Java and Python, which skips some of them. (Tests see to PostgreSQL and a browser
# when they first need them, in internal/servers/pgserver and test/internal/tools.)
set -eu

if ! javac --version 2>/dev/null | awk '{ v = $2 + 0 } END { exit v < 25 }' || ! command -v mvn >/dev/null; then
	echo "install JDK 25 and Maven 3.10 for the tests that need Java, Apache Kafka or Debezium" >&2
fi
if ! python3 -c "import ensurepip, sys, venv; sys.exit(sys.version_info < (3, 15))" 2>/dev/null; then
	echo "install Python 3.15 with venv for the tests of clients/python and those that need ministack" >&2
fi
if ! node -e "process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)" 2>/dev/null || ! command -v npm >/dev/null; then
	echo "install Node.js 26 with npm" >&2
	exit 1
fi

cc=$(go env CC)
if printf '#include <stdlib.h>\n' | $cc -E - >/dev/null 2>&1; then
	exit 0
fi
if [ "$(id -u)" != 0 ] || [ ! -e /etc/debian_version ]; then
	echo "install a C compiler with headers ($cc) for the race detector (Debian: apt-get install gcc libc6-dev)" >&2
	exit 1
fi
echo "the tests need more programs: apt-get install gcc libc6-dev" >&2
export DEBIAN_FRONTEND=noninteractive
apt-get -qq -o DPkg::Lock::Timeout=300 update >&2 || true # what is known already may do
apt-get -qq -y -o DPkg::Lock::Timeout=300 --no-install-recommends install gcc libc6-dev >/dev/null
