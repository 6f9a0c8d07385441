#!/usr/bin/env bash
# usage: pg_query.sh version | headers DIRECTORY | library FILE | licenses
# Provides libpg_query from Debian 13's source package, which is downloaded and compiled once for all checkouts.
set -euo pipefail
# shellcheck source=tools/dev/debian_source.sh
source "$(dirname "${BASH_SOURCE[0]}")/debian_source.sh"
version=17-6.1.0
checksum=a3dc0e4084a23da35128d4e9809ff27241c29a44fde74ba40a378b33d2cdefe2
cache=${XDG_CACHE_HOME:-$HOME/.cache}/orrery/pg_query
tarball=$cache/libpg-query_$version.orig.tar.gz
top=libpg_query-$version

# PostgreSQL 17 requires -fno-strict-aliasing and -fwrapv, and uses names that are keywords in C23.
options=(-std=gnu17 -O2 -w -pthread -fPIE -ftls-model=initial-exec -fno-omit-frame-pointer -fno-strict-aliasing -fwrapv
  -I. -Isrc/include -Isrc/postgres/include)
unused='src_pl_plpgsql'

# E'\v' is the letter v up to PostgreSQL 16, and a vertical tab in 17. src/sql/parser/postgres_scanner.cc decides.
scanner_edit="s/return '\\\\v';/{ extern char OrreryEscapedV(void); return OrreryEscapedV(); }/"
# Only pg_query_raw_parse is used of its file: the functions after it require the JSON and Protobuf output. Each call
# would clear a buffer of 4 kB, to which nothing writes.
parse_edit='/^PgQueryParseResult pg_query_parse(/,$d; s/char stderr_buffer\[[^]]*\]/char stderr_buffer[1]/'
# The grammar copies, compares and locates expressions recursively. Its stack check needs a base that a fiber lacks, and
# exprLocation has none.
stack_edit='s/^\tchar\t*stack_top_loc;$/extern bool OrreryIsStackTooDeep(void); return OrreryIsStackTooDeep(); &/'
location_edit='/^exprLocation(/,/^\tswitch/s/if (expr == NULL)/if (expr == NULL || stack_is_too_deep())/'
# Each thread that parses would take one of the process's 1,024 keys, and other libraries would then get none.
key_edit='s/^static void pg_query_thread_exit(void [*]key);$/&\
static void create_key(void) { pthread_key_create(\&pg_query_thread_exit_key, pg_query_thread_exit); }/
s/^\tpthread_key_create(.*/static pthread_once_t once = PTHREAD_ONCE_INIT; pthread_once(\&once, create_key);/'

# edit FILE SCRIPT TEXT: afterwards, exactly one line of the file has the text.
edit() {
  sed -i "$2" "$1"
  [ "$(grep -cF "$3" "$1")" = 1 ] || { echo "error: could not edit $1" >&2; exit 1; }
}

compile() {
  edit src/postgres/src_backend_parser_scan.c "$scanner_edit" OrreryEscapedV
  edit src/postgres/src_backend_tcop_postgres.c "$stack_edit" OrreryIsStackTooDeep
  edit src/postgres/src_backend_nodes_nodeFuncs.c "$location_edit" stack_is_too_deep
  edit src/pg_query.c "$key_edit" 'pthread_once('
  sed -i "$parse_edit" src/pg_query_parse.c
  printf '%s\n' src/pg_query{,_parse}.c src/postgres/*.c | grep -v "$unused" |
    xargs -n 1 -P "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}" gcc "${options[@]}" -c
  ar qcs libpg_query.a ./*.o
}

write_library() {
  local cached edits="$scanner_edit $parse_edit $stack_edit $location_edit $key_edit"
  cached=$cache/$version-$(compiler_id)-$(sha256sum <<<"${options[*]} $unused $edits" | cut -c 1-12).a
  if [ ! -f "$cached" ]; then
    source=$(mktemp -d "$cache/source.XXXXXX")
    trap 'rm -rf "$source"' EXIT
    echo "Compiling libpg_query $version, once." >&2
    tar -xf "$tarball" -C "$source" --strip-components=1 --no-same-owner
    (cd "$source" && compile)
    mv "$source/libpg_query.a" "$cached"
  fi
  cp "$cached" "$1"
}

write_headers() {
  mkdir -p "$1"
  tar -xf "$tarball" -C "$1" --no-same-owner --touch --transform 's,^[^/]*/\(src/\(postgres/include/\)\?\)\?,,' \
    "$top"/{pg_query.h,src/pg_query_internal.h,src/postgres/include}
  echo "$checksum" >"$1/checksum"
}

# The tarball refers to PostgreSQL's licence without containing it.
write_licenses() {
  tar -xOf "$tarball" "$top/LICENSE"
  tar -xOf "$tarball" "$top/README.md" | sed -n '/^## License/,$p'
  cat /usr/share/doc/postgresql-server-dev-15/copyright
}

case ${1:-}/$# in
  version/1) echo "$version"; exit 0 ;;
  headers/2) ! grep -qsx "$checksum" "$2/checksum" || exit 0 ;;
  library/2 | licenses/1) ;;
  *) sed -n '2,3s/^# //p' "${BASH_SOURCE[0]}"; [[ ${1:-} =~ ^(-h|--help)$ ]]; exit ;;
esac
lock_and_download "$tarball" "$checksum" pool/main/libp/libpg-query
case $1 in
  headers) write_headers "$2" ;;
  library) write_library "$2" ;;
  licenses) write_licenses ;;
esac
