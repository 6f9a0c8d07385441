#!/usr/bin/env bash
# compile.sh COMPILER ARGUMENTS…: runs the compiler through ccache, in a way that lets all checkouts share the cache.
set -euo pipefail
root=${BASH_SOURCE[0]%/tools/dev/compile.sh}
output="" dependencies=""
arguments=("$@")
for ((i = 0; i < $#; i++)); do
  arguments[i]=${arguments[i]#"$PWD/"}
  case ${arguments[i]} in
    -o) output=${arguments[i + 1]} ;;
    -MF) dependencies=${arguments[i + 1]} ;;
  esac
done

# The compiler is faster with jemalloc and huge pages.
export LD_PRELOAD=libjemalloc.so.2 MALLOC_CONF=thp:always,dirty_decay_ms:-1

# A profile identifies a private function by its source's path, which must be the same in all checkouts. ccache would
# not find the profile's files.
if [[ $* == *" -fprofile-"* ]]; then
  exec "${arguments[@]/#"-I$root/"/-I../../}"
fi

if [[ $output != *.gch ]]; then
  # Without the sloppiness, ccache ignores every file that uses a precompiled header. PCH_EXTSUM and DEPEND spare it
  # reading that header and running the preprocessor.
  export CCACHE_BASEDIR=$root CCACHE_NOHASHDIR=1 CCACHE_PCH_EXTSUM=1 CCACHE_DEPEND=1
  export CCACHE_SLOPPINESS=pch_defines,time_macros
  exec ccache "${arguments[@]}"
fi

# A precompiled header contains absolute paths, so it is not cached. ccache identifies it by FILE.gch.sum, a checksum
# of the options and of the contents of its headers.
"$@" "-fmacro-prefix-map=$root/="
{
  "$1" --version
  sed -e '1s/^[^:]*://' -e 's/\\$//' "$dependencies" | xargs cat
  printf '%s\n' "$@" | grep -E '^-[OfgmWDs]'
} | sha256sum | cut -d ' ' -f 1 >"$output.sum"
