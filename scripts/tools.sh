#!/bin/sh
# Sees to it that the tests find what they need besides Go: a C compiler for the
# race detector, npm for the example in JavaScript, Java for Apache Kafka and Debezium,
# and Python for ministack, an emulator of AWS. On Debian as root it is installed;
# elsewhere it is asked for, but the tests also run without Java and Python, which skips
# some of them. (PostgreSQL and a browser are seen to in the same way when a test first
# needs them, by internal/servers/pgserver and test/program/browser.)
set -eu

missing=
cc=$(go env CC)
if ! printf '#include <stdlib.h>\n' | $cc -E - >/dev/null 2>&1; then
	missing="gcc libc6-dev"
fi
if ! node --version >/dev/null 2>&1 || ! npm --version >/dev/null 2>&1; then
	missing="$missing nodejs npm"
fi
java=
if ! command -v javac >/dev/null || ! command -v mvn >/dev/null; then
	java="default-jdk-headless maven"
fi
python=
if ! python3 -c "import ensurepip, venv" 2>/dev/null; then
	python="python3-venv"
fi
if [ -z "$missing$java$python" ]; then
	exit 0
fi
if [ "$(id -u)" != 0 ] || [ ! -e /etc/debian_version ]; then
	if [ -n "$java" ]; then
		echo "install a JDK (17 or later) and Maven for the tests that need Apache Kafka or Debezium (Debian: apt-get install $java)" >&2
	fi
	if [ -n "$python" ]; then
		echo "install Python 3 with venv for the tests of clients/python and those that need ministack (Debian: apt-get install $python)" >&2
	fi
	if [ -z "$missing" ]; then
		exit 0
	fi
	echo "install a C compiler with headers ($cc) for the race detector, and npm (Debian: apt-get install $missing)" >&2
	exit 1
fi
missing="$missing $java $python"
echo "the tests need more programs: apt-get install $missing" >&2
export DEBIAN_FRONTEND=noninteractive
apt-get -qq -o DPkg::Lock::Timeout=300 update >&2 || true # what is known already may do
apt-get -qq -y -o DPkg::Lock::Timeout=300 --no-install-recommends install $missing >/dev/null
