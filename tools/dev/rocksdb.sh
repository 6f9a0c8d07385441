#!/usr/bin/env bash
# rocksdb.sh ARCHIVE PACKAGED: writes RocksDB without assertions to ARCHIVE. It is compiled once for all checkouts from
# the source package of the installed librocksdb-dev. If apt cannot get that, ARCHIVE is a copy of PACKAGED.
set -euo pipefail
case ${1:---help} in -h | --help) sed -n '2,3s/^# //p' "${BASH_SOURCE[0]}"; exit 0 ;; esac
archive=$(realpath -m "$1") packaged=$2
version=$(dpkg-query -W -f='${source:Version}' librocksdb-dev)

# The features of Debian's build. Frame pointers serve stack traces and perf.
options=(-std=c++17 -O2 -DNDEBUG -w -pthread -fno-omit-frame-pointer -I. -Iinclude
  -DOS_LINUX -DSNAPPY -DZLIB -DBZIP2 -DLZ4 -DZSTD
  -DROCKSDB_{PLATFORM_POSIX,LIB_IO_POSIX,USE_RTTI,PTHREAD_ADAPTIVE_MUTEX,MALLOC_USABLE_SIZE}
  -DROCKSDB_{FALLOCATE,RANGESYNC,SCHED_GETCPU,AUXV_GETAUXVAL}_PRESENT)
unused='^(db/c[.]|db/repair|port/win/|tools/|table/sst_file_dumper|test_util/transaction'
unused+='|utilities/(backup|blob_db|cache_dump|checkpoint|fault_injection|persistent_cache|simulator_cache|ttl))'
groups=6

# The system's sources need no deb-src entries: apt gets a private list with those of its Debian mirrors.
get_source() {
  local apt=(apt-get -qq -o "Dir::Etc::SourceList=$PWD/sources.list" -o Dir::Etc::SourceParts=-
    -o "Dir::State::Lists=$PWD/lists" -o "Dir::Cache=$PWD/lists" -o "APT::Sandbox::User=$(id -un)")
  mkdir -p lists/partial
  # shellcheck disable=SC2016  # apt expands these
  apt-get indextargets --format 'deb-src $(REPO_URI) $(RELEASE) main' 'Origin: Debian' 'Component: main' |
    sort -u >sources.list
  "${apt[@]}" update && "${apt[@]}" source "rocksdb=$version" >/dev/null
}

compile() {
  sed -e 's/@GIT_MOD@/0/' -e 's/@[A-Z_]*@//g' util/build_version.cc.in >util/build_version.cc
  sed -n '/^LIB_SOURCES =/,/^$/p' src.mk | grep -oE '[^[:space:]]+[.]cc' | grep -vE "$unused" |
    grep -vx util/crc32c.cc | sed 's/.*/#include "&"/' >sources
  split -n "l/$groups" --additional-suffix=.cc sources group_
  # The linker can redirect the calls of CRC-32C only if it is in an object of its own (storage/engine/crc32c.h).
  printf '%s\n' group_*.cc util/crc32c.cc | LD_PRELOAD=libjemalloc.so.2 MALLOC_CONF=thp:always,dirty_decay_ms:-1 \
    xargs -n 1 -P "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}" clang++-19 "${options[@]}" -c
  ar qcs librocksdb.a ./*.o
}

cache=${XDG_CACHE_HOME:-$HOME/.cache}/orrery/rocksdb
cached=$cache/$version-$(sha256sum <<<"${options[*]} $unused" | cut -c 1-12).a
mkdir -p "$cache"
exec {lock}>"$cache/lock"
flock "$lock"
if [ ! -f "$cached" ]; then
  source=$(mktemp -d "$cache/source.XXXXXX")
  trap 'rm -rf "$source"' EXIT
  cd "$source"
  if get_source; then
    echo "Compiling RocksDB $version, once. This takes a few minutes." >&2
    cd rocksdb-*/
    compile
    mv librocksdb.a "$cached"
  else
    echo "warning: the source of RocksDB $version is not available. Using Debian's slower library with assertions;" \
      "remove $archive to try again." >&2
    cached=$packaged
  fi
fi
cp "$cached" "$archive"
