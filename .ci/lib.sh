# shellcheck shell=bash
# Every step sources this file first. The step then runs in the root of the repository, stops at the first
# command that fails, and has a temporary directory, $work.
#
# The scripts of make lint and make generate also run on macOS, which has bash 3.2 and the tools of BSD. The step
# "scripts" rejects the usual newer features. It cannot see an empty "${array[@]}", which is an error in bash 3.2.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# A node that a step starts must not find the counters of an earlier run in its default data directory.
export STATE_DIRECTORY=/dev/null

# Half of a run on a new machine is compiling. With the settings of a release, all steps but the race
# detector share the compiled code, and nobody debugs these programs. go test need not run vet, because the lint step does.
export GOFLAGS="${GOFLAGS:-} -vet=off -trimpath -gcflags=all=-dwarf=false -ldflags=-w" CGO_ENABLED=0 GOTOOLCHAIN=${GOTOOLCHAIN:-auto}

# The compiler, the linker and vet save a fifth of their time if they collect no garbage. Tests are not affected.
GOFLAGS+=" '-toolexec=env GOGC=off GOMEMLIMIT=1GiB'"

# This tag leaves out Gin's MessagePack codec, which takes longer to compile than all the frameworks of the adapters.
GOFLAGS+=" -tags=nomsgpack"

# These large libraries do little work in the tests, and compile a quarter faster without inlining.
large_libraries=(
  cel.dev cloud.google.com go.etcd.io go.opentelemetry.io go.step.sm google.golang.org/api k8s.io sigs.k8s.io
  github.com/{alecthomas,antlr4-go,caddyserver,cncf,dgraph-io,envoyproxy,felixge,google/s2a-go,goreleaser,jackc,quic-go,redis,smallstep}
)
common_flags=$GOFLAGS

# set_library_flags [GO.MOD] turns inlining off for those libraries, or only for those that a module requires. The go
# command matches each pattern slowly: all of them add 20 seconds to loading the main module with its tests. So a step
# starts with the libraries of the main module, and calls this function before it compiles another module.
set_library_flags() {
  local library
  GOFLAGS=$common_flags
  for library in "${large_libraries[@]}"; do
    if [ $# = 0 ] || grep -qF "$library" "$1"; then
      GOFLAGS+=" '-gcflags=$library/...=-l -dwarf=false'"
    fi
  done
}
set_library_flags go.mod

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
readonly results=${CI_RESULTS:-$work} # what .ci/run shows at the end

source .ci/tools.sh

fail() {
  echo "$*" >&2
  exit 1
}

# not_checked MESSAGE reports a check that this machine cannot make, now and again in the summary.
not_checked() { echo "$*" | tee -a "$results/summary"; }

# read_lines ARRAY stores the lines of its input in the array.
read_lines() { IFS=$'\n' read -r -d '' -a "$1" || true; }

has_commit() { git cat-file -e "$1^{commit}" 2>/dev/null; }

# last_release prints the version and the commit of the newest release whose section in the changelog has a line such as
# "Commit `d9c3094b`." A release's own commit cannot name itself, so there it prints the release before.
last_release() {
  awk -F '[][`]' '
    /^## / { version = $2 }
    version ~ /^[0-9]/ && /^Commit `[0-9a-f]+`\.$/ { print version, $2; found = 1; exit }
    END { exit !found }' CHANGELOG.md || fail "CHANGELOG.md names no release's commit; see docs/internals/releasing.md"
}

# build_release COMMIT builds the program of an earlier release as $work/released.
build_release() {
  mkdir "$work/released-source"
  git archive "$1" | tar -x -C "$work/released-source"
  quickly go build -C "$work/released-source" -o "$work/released" ./cmd/ringlimit
}

# build_node_package compiles the package in sdk/node and its tests to sdk/node/build.
build_node_package() (
  cd sdk/node
  npm ls >/dev/null 2>&1 || npm ci --prefer-offline --no-audit --no-fund --ignore-scripts
  node_modules/.bin/tsc -p tsconfig.emit.json
)

# source_files [PATTERN...] lists the files in the work tree that git does not ignore.
source_files() {
  local file
  git ls-files --cached --others --exclude-standard -- "$@" | while read -r file; do
    if [ -f "$file" ]; then echo "$file"; fi
  done
}

# new_files PATTERN... lists the source files that version 0.2.0 did not have. The linters leave older files alone.
new_files() {
  if has_commit 050f206; then
    source_files "$@" | grep -vxFf <(git ls-tree -r --name-only 050f206) || true
  else
    not_checked "NO LINTER for new scripts in the step ${0##*/}: this clone's history lacks 050f206" >&2
  fi
}

# scripts_for INTERPRETER lists the files that start with #! and a program that matches the regular expression.
scripts_for() { git grep --untracked -nE "^#!.*[/ ]($1)\$" | sed -n 's/:1:#!.*//p'; }

# quickly COMMAND... is for the go command and linters, which otherwise spend a quarter of their time collecting garbage.
quickly() { GOGC=400 "$@"; }

# unoptimized COMMAND... makes the go command compile faster, for code whose speed does not matter.
unoptimized() { GOFLAGS="$common_flags '-gcflags=all=-N -l -dwarf=false'" quickly "$@"; }

# isolated SECONDS COMMAND... runs the command in new network, mount and PID namespaces, for at most that long. All its
# processes end with it.
isolated() { timeout --kill-after 10 "$1" unshare --map-root-user --net --pid --fork --kill-child --mount-proc "${@:2}"; }

# in_each_module COMMAND... runs the command in every Go module, even if it fails in one of them. The module
# adapters/conformance stands for the adapters, because it has all their dependencies.
in_each_module() {
  local file status=0
  for file in $(source_files go.mod '*/go.mod' ':!adapters/*limit/go.mod'); do
    echo "module $(dirname "$file")"
    (cd "$(dirname "$file")" && set_library_flags go.mod && "$@") || status=1
  done
  return $status
}

# in_module DIRECTORY COMMAND... runs the command in a workspace of the module and our other modules that it requires.
# Outside a workspace, the main module would have a version, which -trimpath records, so all its packages would be
# compiled and analyzed again. That also happens if the modules require different versions of a library.
in_module() (
  local required=()
  cd "$1" || exit
  read_lines required < <(sed -n "s|.* => \.\.|$PWD/..|p" go.mod)
  if [ ${#required[@]} != 0 ]; then
    GOWORK=$(mktemp -d "$work/workspace.XXXXXX")/go.work
    export GOWORK
    go work init "$PWD" "${required[@]}" || exit
  fi
  "${@:2}"
)

# on_all_packages COMMAND... runs the command in each module, with the module's packages as its last arguments.
on_all_packages() { in_each_module in_module . with_packages "$@"; }

with_packages() {
  if [[ $PWD == */adapters/conformance ]]; then
    "$@" ./... ../*limit
  else
    "$@" ./...
  fi
}

# play SCENARIO... runs chaos scenarios on real processes; see docs/internals/chaos.md. It prints only the verdicts,
# unless a scenario fails.
play() {
  if ! chaos/run "$@" >"$work/report" 2>"$work/chaos.log"; then
    cat "$work/report"
    tail -n 20 "$work/chaos.log"
    return 1
  fi
  grep -E '^[a-z0-9.-]+: ' "$work/report" || true
  tail -n 1 "$work/chaos.log"
}
