#!/bin/bash
# usage: tests/fuzz/values.sh [SECONDS [OPTION OF LIBFUZZER…]]
# Fuzzes the parsers of text search, shapes, xml, extensions and dumps under AddressSanitizer, starting from literals in
# the SQL logic tests. Only they are instrumented; the rest comes from `./dev build`. Needs libclang-rt-22-dev.
set -euo pipefail
cd "$(dirname "$0")/../.."
out=build/fuzz
mkdir -p $out/literals
printf '#include "%s"\n' src/sql/types/text_search/ts_{vector,query,match,tokenizer,dictionary,headline}.cc \
  src/sql/types/{geometry,text/xml_type,extensions/extension_vector}.cc src/cli/schema_check/dump_reader.cc \
  src/sql/types/extensions/{ltree,boolean_query,extension_intarray}.cc tests/fuzz/values.cc >$out/values.cc
read -ra libraries <<<"$(pkg-config --libs icu-i18n libcrypto expat libxml-2.0 \
  absl_strings absl_flat_hash_map absl_str_format)"
clang++-22 -std=c++23 -O1 -gline-tables-only -fsanitize=address,fuzzer -fclang-abi-compat=17 -D_GLIBCXX_ASSERTIONS \
  --gcc-install-dir="$(dirname "$(g++ -print-libgcc-file-name)")" -Wl,-rpath,"$PWD/build/dev/lib/orrery" \
  -I. -Iinclude -Isrc -Ibuild/dev/src/sql/types/stop_words $out/values.cc -Wl,--allow-multiple-definition \
  "$(find build/dev -name liborrery_sql_types.a)" "$(find build/dev -name liborrery_base.a)" -fuse-ld=mold \
  "${libraries[@]}" -lstemmer -lcrypt -lxxhash -o $out/values
grep -hoP "[ (]'\K[^']+" tests/sql/cases/{text_search,stored_types,*vector,*ltree,*intarray}.sqltest |
  split -l 1 -a 3 - $out/literals/seed
exec $out/values -max_total_time="${1:-600}" -max_len=400 -timeout=10 -artifact_prefix=$out/ "${@:2}" $out/literals
