#!/bin/bash
# usage: tests/fuzz/plpgsql.sh [SECONDS]
# Fuzzes the PL/pgSQL parser under AddressSanitizer, starting from the bodies in the SQL logic tests. Only that parser
# and its tokenizer are instrumented; the rest comes from `./dev build`. Needs libclang-rt-22-dev.
set -euo pipefail
cd "$(dirname "$0")/../.."
out=build/fuzz
mkdir -p $out/corpus
printf '#include "%s"\n' src/sql/parser/{plpgsql*,text_tokens}.cc tests/fuzz/plpgsql.cc >$out/all.cc
clang++-22 -std=c++23 -O1 -gline-tables-only -fsanitize=address,fuzzer -fclang-abi-compat=17 -D_GLIBCXX_ASSERTIONS \
  --gcc-install-dir="$(dirname "$(g++ -print-libgcc-file-name)")" -Wl,-rpath,"$PWD/build/dev/lib/orrery" \
  -I. -Iinclude -Isrc $out/all.cc -Wl,--allow-multiple-definition "$(find build/dev -name liborrery_sql_parser.a)" \
  "$(find build/dev -name liborrery_base.a)" build/dev/libpg_query.a -fuse-ld=mold \
  -Wl,--wrap=core_yylex,--undefined=__wrap_core_yylex -o $out/plpgsql
grep -hoP '\$\$\K.+(?=\$\$)' tests/sql/cases/{plpgsql_*,trigger*,routines}.sqltest | split -l 1 -a 3 - $out/corpus/seed
exec $out/plpgsql -max_total_time="${1:-600}" -timeout=10 -artifact_prefix=$out/ $out/corpus
