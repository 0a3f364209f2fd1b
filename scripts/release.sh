#!/bin/bash
# Tags a release. It pushes nothing, and asks no server.
#
#   scripts/release.sh vX.Y.Z           checks HEAD, and gives it the tags vX.Y.Z and clients/go/vX.Y.Z
#   scripts/release.sh --check vX.Y.Z   checks both tags and their commit, and changes nothing
#
# Go finds the versions of a module in a folder by tags with that prefix: https://go.dev/ref/mod#vcs-version.
# Exits with 1 if a check fails, and with 2 for wrong arguments.
set -euo pipefail
cd "$(dirname "$0")/.."

mode=create
if [ "${1:-}" = --check ]; then
	mode=check
	shift
fi
number='(0|[1-9][0-9]*)'
if [ $# -ne 1 ] || ! [[ $1 =~ ^v$number\.$number\.$number$ ]]; then
	echo "usage: scripts/release.sh [--check] vX.Y.Z (a pre-release such as -rc1 is not supported)" >&2
	exit 2
fi
tag=$1
client_tag=clients/go/$tag
version=${tag#v}
failed=false

problem() {
	echo "release: $*" >&2
	failed=true
}

stop_after_problems() {
	if $failed; then
		exit 1
	fi
}

# Prints the commit of a tag, or nothing.
commit_of() {
	git rev-parse --quiet --verify "refs/tags/$1^{commit}" || true
}

# expect FILE SED_SCRIPT: all versions that the script prints from the commit's file are the release's.
expect() {
	local found
	found=$(git show "$commit:$1" | sed -nE "$2" | sort -u | paste -sd ' ' -) || true
	if [ "$found" != "$version" ]; then
		problem "$1 has the version ${found:-(none)}: set it to $version"
	fi
}

check_versions() {
	expect program/internal/version/version.go 's/^const source = "v(.*)"$/\1/p'
	expect deploy/helm/postrider/Chart.yaml 's/^(version: |appVersion: v)(.*)$/\2/p'
	expect deploy/kubernetes/postrider.yaml 's/^ *image: ".*\/postrider:v(.*)"$/\1/p'
	expect clients/node/package.json 's/^  "version": "(.*)",$/\1/p'
	expect clients/node/package-lock.json '/"node_modules\//q; s/^ *"version": "(.*)",$/\1/p'
	expect clients/python/src/postrider/_version.py 's/^__version__ = "(.*)"$/\1/p'
}

check_changelog() {
	local section heading
	section=$(git show "$commit:CHANGELOG.md" | awk '/^## / { sections++ } sections == 1 && NF') || true
	heading=${section%%$'\n'*}
	if [[ "$heading " != "## $version "* || $heading == *[Uu]nreleased* ]]; then
		problem "the first section of CHANGELOG.md is \"$heading\": name it \"## $version\""
	elif [ "$section" = "$heading" ]; then
		problem "the section $version of CHANGELOG.md is empty: list the changes"
	fi
}

create() {
	commit=$(git rev-parse HEAD)
	if [ -n "$(git status --porcelain --untracked-files=normal)" ]; then
		problem "the working tree has changes: commit or remove what git status shows"
	fi
	local name tagged
	for name in "$tag" "$client_tag"; do
		tagged=$(commit_of "$name")
		if [ -n "$tagged" ] && [ "$tagged" != "$commit" ]; then
			problem "$name is on another commit, $tagged: choose a new version, because Go's proxies remember a tag"
		fi
	done
	check_versions
	check_changelog
	stop_after_problems

	# A second run completes a release that has only one of its tags.
	for name in "$tag" "$client_tag"; do
		if [ -z "$(commit_of "$name")" ]; then
			git tag --annotate --message "Postrider $version" "$name" "$commit"
		fi
	done
	echo "Tagged $commit. To publish it, push both tags together:"
	echo "  git push --atomic origin $tag $client_tag"
}

check() {
	commit=$(commit_of "$tag")
	if [ -z "$commit" ]; then
		problem "there is no tag $tag: run git fetch --tags, or create it with scripts/release.sh $tag"
	fi
	stop_after_problems
	local tagged
	tagged=$(commit_of "$client_tag")
	if [ -z "$tagged" ]; then
		problem "there is no tag $client_tag: run git fetch --tags, or check out $tag and run scripts/release.sh $tag"
	elif [ "$tagged" != "$commit" ]; then
		problem "$tag is on $commit, but $client_tag is on $tagged: release a new version"
	fi
	check_versions
	check_changelog
	stop_after_problems
	echo "$tag and $client_tag are on $commit, whose versions and changelog agree."
}

"$mode"
