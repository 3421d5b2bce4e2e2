# Common functions of the bash scripts in this folder: the top of the tree, messages and checks of arguments.
# To be sourced, never run:   source "$(dirname -- "${BASH_SOURCE[0]}")/lib.sh"
#
# Results go to stdout; progress and errors go to stderr. An error is one line that says what was expected, what was found and
# what to do. Exit codes: 0 done, 1 failed, 2 wrong usage.
# shellcheck shell=bash

# shellcheck disable=SC2034  # read by the scripts that source this file
STARLING_ROOT="$(cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.." && pwd -P)"
SCRIPT_NAME="$(basename -- "$0")"

say() { printf '%s\n' "$*" >&2; }

die() {
  printf '%s: %s\n' "$SCRIPT_NAME" "$*" >&2
  exit 1
}

# As die, where this system's packages may be missing or too old.
die_with_container_way() {
  say "
If this system lacks the packages, or they are too old, build in a container (docker or podman). At the top of the tree:
    docker build -f k8s/Dockerfile --target tools -t starling-tools .
    docker run --rm starling-tools tar -chC /opt/starling build | tar -x
    scripts/demo --binary build/src/app/starling
"
  die "$@"
}

usage_error() {
  printf '%s: %s; see scripts/%s --help\n' "$SCRIPT_NAME" "$*" "$SCRIPT_NAME" >&2
  exit 2
}

# need_value FLAG COUNT_OF_ARGUMENTS_LEFT: fails unless a value follows the flag.
need_value() {
  (($2 >= 2)) || usage_error "$1: expected a value, found the end of the line"
}

# The header comment of the calling script (from line 2 to the first line that is not a comment) is its --help.
print_help() {
  sed -n -e '2,${ /^#/!q; s/^# \{0,1\}//; p; }' -- "$0"
}

# whole_number TEXT: decimal, no sign, no leading zero (bash would read it as octal), at most 7 digits (no overflow).
whole_number() { [[ $1 =~ ^(0|[1-9][0-9]{0,6})$ ]]; }

# A relative path is relative to the caller's current folder.
absolute_path() {
  case $1 in
    /*) printf '%s\n' "$1" ;;
    *) printf '%s\n' "$PWD/$1" ;;
  esac
}

# available_kib [ROOT]: the memory that this process can still get. /proc/meminfo shows the host's in a container, so the limits of
# the control group and its parents count too, in version 2 and 1. Tests name a ROOT with /proc and /sys of their own.
available_kib() {
  local root=${1:-} least controllers group file bytes
  least="$(awk '$1 == "MemAvailable:" { print $2 }' "$root/proc/meminfo")"
  while IFS=: read -r _ controllers group; do
    [[ -z $controllers || $controllers == memory ]] || continue
    group+=/
    while [[ $group == */* ]]; do
      group=${group%/*}
      for file in "$group/memory.max" "/memory$group/memory.limit_in_bytes"; do
        bytes="$(cat -- "$root/sys/fs/cgroup$file" || true)"
        if [[ $bytes =~ ^[0-9]+$ ]] && ((bytes / 1024 < least)); then least=$((bytes / 1024)); fi
      done
    done
  done <"$root/proc/self/cgroup"
  printf '%s\n' "${least:-0}"
} 2>/dev/null

# compile_jobs [ROOT]: how many compilers may run at once. The largest takes 1.5 GiB.
# shellcheck disable=SC2120  # only tests name a ROOT
compile_jobs() {
  local fitting=$(($(available_kib "${1:-}") / (1536 * 1024))) cores
  cores="$(nproc)"
  printf '%s\n' $((fitting < 1 ? 1 : fitting < cores ? fitting : cores))
}

# Lets g++ collect its garbage less often, which saves an eighth of its time. It needs more memory, so users' builds go without it.
# shellcheck disable=SC2034
FEWER_COLLECTIONS=--param=ggc-min-heapsize=700000

has_apt() { command -v dpkg-query >/dev/null && command -v apt-get >/dev/null; }

# Prints those of its arguments that dpkg does not list as installed.
missing_of() {
  local installed package
  installed=" $(dpkg-query -W -f '${db:Status-Status}:${Package} ' -- "$@" 2>/dev/null || true)"
  for package in "$@"; do
    [[ $installed == *" installed:$package "* ]] || printf '%s\n' "$package"
  done
}

# as_root COMMAND...: runs it directly as root, else through sudo.
as_root() {
  if ((EUID == 0)); then
    env DEBIAN_FRONTEND=noninteractive "$@"
  else
    sudo -- env DEBIAN_FRONTEND=noninteractive "$@"
  fi
}

# The version of this tree, as in meson.build.
starling_version() {
  sed -n "s/^  version: '\(.*\)',\$/\1/p" -- "$STARLING_ROOT/meson.build"
}
