# Common functions of the bash scripts in this folder: the top of the tree, messages and checks of arguments.
# To be sourced, never run:   source "$(dirname -- "${BASH_SOURCE[0]}")/lib.sh"
#
# Results go to stdout; progress and errors go to stderr. An error is one line that says what was expected, what was found and
# what to do. Exit codes: 0 done, 1 failed, 2 wrong usage.
# shellcheck shell=bash

# shellcheck disable=SC2034  # read by the scripts that source this file
STARLING_ROOT="$(cd -- "$(dirname -- "${BASH_SOURCE[0]}")/.." && pwd -P)"
SCRIPT_NAME="$(basename -- "$0")"

# Where the machine's compiler or Python is too old, scripts/install-deps puts a current one here.
STARLING_TOOLCHAIN="${STARLING_TOOLCHAIN:-$STARLING_ROOT/build-toolchain}"
[[ :$PATH: == *":$STARLING_TOOLCHAIN/bin:"* ]] || PATH="$STARLING_TOOLCHAIN/bin:$PATH"
# With the whole path, Ninja finds that compiler also when it is called by hand. Meson splits CXX as a shell does.
[[ ! -x $STARLING_TOOLCHAIN/bin/c++ ]] || export CXX="${CXX:-$(printf %q "$STARLING_TOOLCHAIN/bin/c++")}"

say() { printf '%s\n' "$*" >&2; }

die() {
  printf '%s: %s\n' "$SCRIPT_NAME" "$*" >&2
  exit 1
}

# For a system whose packages may be missing or too old.
container_way="Or use a container (docker or podman), which needs nothing else. At the top of the tree:
    docker build -f k8s/Dockerfile --target tools -t starling-tools .
    docker run --rm starling-tools demo
    docker run --rm starling-tools tar -chC /opt/starling build | tar -x
The last command copies the static programs into the folder build."

die_with_container_way() { die "$*
$container_way"; }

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

# Prints the path of micromamba or conda. Their installers make a shell function, and name the program in a variable.
find_conda() {
  local name
  for name in "${MAMBA_EXE:-}" micromamba "${CONDA_EXE:-}" conda; do
    type -P -- "$name" && return
  done
  return 1
}

# install_from_conda FOLDER PACKAGE...: makes an environment with packages of conda-forge, in place of any half-made one.
install_from_conda() {
  local conda
  conda="$(find_conda)" || { say "expected micromamba or conda to fetch ${*:2}, found neither"; return 1; }
  rm -rf -- "$1"
  "$conda" create --yes --quiet --override-channels --channel conda-forge --prefix "$@" >&2
}

# install_from_pypi FOLDER GROUP...: installs groups of scripts/pyproject.toml into the virtual environment FOLDER.
install_from_pypi() {
  local folder=$1
  shift
  [[ -x $folder/bin/python3 && -x $folder/bin/pip ]] || python3 -m venv --clear "$folder" >&2 || return 1
  "$folder/bin/python3" -m pip install --quiet --disable-pip-version-check "${@/#/--group=$STARLING_ROOT/scripts/pyproject.toml:}" >&2
}

# install_or_go_on ARGUMENT...: calls scripts/install-deps. Only the lack of a current compiler or Python stops the script. Meson names a
# missing library itself, and tests skip without their programs.
install_or_go_on() {
  local code=0
  "$STARLING_ROOT/scripts/install-deps" --quiet "$@" || code=$?
  ((code != 3)) || exit 1
  ((code == 0)) || say "$SCRIPT_NAME: going on with what is installed"
  hash -r  # bash remembers where the old programs are
}

# The newest installed version of a program whose Debian packages have the version in its name: `newest_of clang++`.
newest_of() { compgen -c "$1" | grep -E "^${1//+/\\+}(-[0-9]+)?\$" | sort -V | tail -n 1; }

# with_clang COMMAND...: runs it with the newest clang in CC and CXX. By itself, that would take the old C++ library of Debian's GCC.
with_clang() {
  local clang library
  clang="$(newest_of clang++)" || { say "clang++: expected it to be installed, found none; apt-get install clang-22 libclang-rt-22-dev"; return 1; }
  library="$(printf %q "$(dirname -- "$(g++ -print-libgcc-file-name)")")"
  CC="${clang/++/}" CXX="$clang --gcc-install-dir=$library" LDFLAGS="${LDFLAGS:-} -Wl,-rpath,$library" "$@"
}

# The version of this tree, as in meson.build.
starling_version() {
  sed -n "s/^  version: '\(.*\)',\$/\1/p" -- "$STARLING_ROOT/meson.build"
}
