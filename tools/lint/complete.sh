#!/usr/bin/env bash
# complete.sh [--record]: whether each file of include/ and src/ includes what it uses. Precompiled headers hide
# what is missing, and only the sanitizers' presets would tell. Looks at the files that are not in complete.txt as they
# are; --record writes them there, to be committed with them.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
build=${ORRERY_LINT_FOLDER:-build/lint}
known=tools/lint/complete.txt
case ${1:-} in -h | --help) sed -n '2,4s/^# //p' "${BASH_SOURCE[0]}"; exit 0 ;; esac

sums=$({ git ls-files include src; git ls-files --others --exclude-standard include src; } | grep -E '\.(h|cc)$' | sort -u |
  xargs ls -d 2>/dev/null | xargs sha256sum | sed -E 's/^(.{24})[0-9a-f]*  /\1 /')
files=$(grep -vxFf "$known" <<<"$sums" | cut -d ' ' -f 2- || true)
mkdir -p "$build/proto"
protoc -Iproto --cpp_out="$build/proto" proto/orrery/v1/*.proto
flags=(-std=c++20 -fsyntax-only -w -Iinclude -Isrc -isystem "$build/proto" -isystem "$(pg_config --includedir)"
  -isystem "$(pg_config --includedir-server)" -DORRERY_VERSION='""' -DORRERY_COMMIT='""' -x c++)
check_one() {
  local file=$1
  shift
  g++ "$@" -include "$file" /dev/null || { echo "$file does not compile by itself"; return 1; }
}
export -f check_one
# xargs says 123 if any of them fails.
xargs -r -P "$(nproc)" -I{} bash -c 'check_one "$@"' check {} "${flags[@]}" <<<"$files"
echo "complete: $(grep -c . <<<"$files" || true) files, each includes what it uses"
[ "${1:-}" != --record ] || sort -k 2 <<<"$sums" >"$known"
