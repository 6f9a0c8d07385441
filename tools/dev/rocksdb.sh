#!/usr/bin/env bash
# usage: rocksdb.sh version | headers DIRECTORY | library FILE | licenses
# Provides RocksDB from Debian 13's source package, which is downloaded and compiled once for all checkouts.
set -euo pipefail
# shellcheck source=tools/dev/debian_source.sh
source "$(dirname "${BASH_SOURCE[0]}")/debian_source.sh"
version=9.10.0
checksum=fdccab16133c9d927a183c2648bcea8d956fb41eb1df2aacaa73eb0b95e43724
cache=${XDG_CACHE_HOME:-$HOME/.cache}/orrery/rocksdb
tarball=$cache/rocksdb_$version.orig.tar.gz

# Stores use no other compression than LZ4. Frame pointers serve stack traces and perf.
options=(-std=c++17 -O2 -DNDEBUG -w -pthread -fno-omit-frame-pointer -include cstdint -I. -Iinclude -DOS_LINUX -DLZ4
  -DROCKSDB_{PLATFORM_POSIX,LIB_IO_POSIX,USE_RTTI,PTHREAD_ADAPTIVE_MUTEX,MALLOC_USABLE_SIZE}
  -DROCKSDB_{FALLOCATE,RANGESYNC,SCHED_GETCPU,AUXV_GETAUXVAL}_PRESENT)
unused='^(db/c[.]|db/repair|port/win/|tools/|table/sst_file_dumper|test_util/transaction'
unused+='|utilities/(backup|blob_db|cache_dump|checkpoint|fault_injection|persistent_cache|simulator_cache|ttl))'
groups=6

# RocksDB 7.8, to which a node returns when an upgrade is rolled back, refuses a store in which the sequence numbers of
# two files of level 0 are nested. Merging ingested files within level 0 can cause that, so this edit prevents it.
edit='/^bool LevelCompactionBuilder::Pick.*IntraL0Compaction() {$/a\
for (auto* file : vstorage_->LevelFiles(0)) if (file->fd.smallest_seqno == file->fd.largest_seqno) return false;'
# RocksDB 7.8 also refuses a manifest in which a file's bound has the type kTypeMaxValid, which a compaction can take
# from a range deletion. This edit stores another type that sorts before all that a store uses.
bounds_edit='s/^    PutLengthPrefixedSlice(dst, \(meta[.][a-z]*[.]Encode()\));$/{\
std::string bound = \1.ToString(); char\& type = bound[bound.size() - kNumInternalBytes];\
if (type == kTypeMaxValid) type = kTypeWideColumnEntity; PutLengthPrefixedSlice(dst, bound); }/'
# The reader of logs and manifests loops for ever at a corrupt record that has the type of a recycled log's records,
# because it does not advance. This edit treats that record as any other corrupt one.
reader_edit='/^unsigned int Reader::ReadPhysicalRecord(/,/^ *recycled_ = true;$/s/return kBadRecord;/\
*drop_size = buffer_.size(); buffer_.clear(); return kBadRecordChecksum;/'

compile() {
  local picker=db/compaction/compaction_picker_level.cc manifest=db/version_edit.cc reader=db/log_reader.cc
  sed -i "$reader_edit" $reader
  [ "$(grep -c '^[*]drop_size' $reader)" = 1 ] || { echo "error: could not edit $reader" >&2; exit 1; }
  sed -i "$bounds_edit" $manifest
  [ "$(grep -c kTypeMaxValid $manifest)" = 2 ] || { echo "error: could not edit $manifest" >&2; exit 1; }
  sed -i "$edit" $picker
  [ "$(grep -c '^for (auto\* file' $picker)" = 2 ] || { echo "error: could not edit $picker" >&2; exit 1; }
  sed -e 's/@GIT_MOD@/0/' -e 's/@[A-Z_]*@//g' util/build_version.cc.in >util/build_version.cc
  sed -n '/^LIB_SOURCES =/,/^$/p' src.mk | grep -oE '[^[:space:]]+[.]cc' | grep -vE "$unused" |
    grep -vx util/crc32c.cc | sed 's/.*/#include "&"/' >sources
  split -n "l/$groups" --additional-suffix=.cc sources group_
  # The linker can redirect the calls of CRC-32C only if it is in an object of its own (storage/engine/crc32c.h).
  printf '%s\n' group_*.cc util/crc32c.cc | LD_PRELOAD=libjemalloc.so.2 MALLOC_CONF=thp:always,dirty_decay_ms:-1 \
    xargs -n 1 -P "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}" g++ "${options[@]}" -c
  ar qcs librocksdb.a ./*.o
}

write_library() {
  local cached edits="$edit $bounds_edit $reader_edit"
  cached=$cache/$version-$(compiler_id)-$(sha256sum <<<"${options[*]} $unused $edits" | cut -c 1-12).a
  if [ ! -f "$cached" ]; then
    source=$(mktemp -d "$cache/source.XXXXXX")
    trap 'rm -rf "$source"' EXIT
    echo "Compiling RocksDB $version, once. This takes a few minutes." >&2
    tar -xf "$tarball" -C "$source" --strip-components=1 --no-same-owner
    (cd "$source" && compile)
    mv "$source/librocksdb.a" "$cached"
  fi
  cp "$cached" "$1"
}

write_headers() {
  rm -rf "$1/rocksdb"
  mkdir -p "$1"
  tar -xf "$tarball" -C "$1" --strip-components=2 --no-same-owner --touch "rocksdb-$version/include/rocksdb"
  echo "$checksum" >"$1/checksum"
}

case ${1:-}/$# in
  version/1) echo "$version"; exit 0 ;;
  headers/2) ! grep -qsx "$checksum" "$2/checksum" || exit 0 ;;
  library/2 | licenses/1) ;;
  *) sed -n '2,3s/^# //p' "${BASH_SOURCE[0]}"; [[ ${1:-} =~ ^(-h|--help)$ ]]; exit ;;
esac
lock_and_download "$tarball" "$checksum" pool/main/r/rocksdb
case $1 in
  headers) write_headers "$2" ;;
  library) write_library "$2" ;;
  licenses) tar -xOf "$tarball" "rocksdb-$version"/{AUTHORS,LICENSE.Apache,LICENSE.leveldb} ;;
esac
