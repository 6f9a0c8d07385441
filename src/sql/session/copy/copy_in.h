// CopyIn: the state of a COPY FROM STDIN, from its statement to its last row.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "orrery/kv/client/block_pipeline.h"
#include "orrery/kv/client/loader.h"
#include "orrery/sql/exec/copy_format.h"
#include "orrery/sql/exec/foreign_keys.h"
#include "orrery/sql/exec/memory.h"
#include "sql/session/copy/copy_lines.h"
#include "sql/session/routines/statement_hooks.h"
#include "sql/session/runner/plan_cache.h"

namespace orrery::sql {

struct CopyIn {
  CopyIn(uint64_t limit_bytes, MemoryAccount& session) : memory(limit_bytes, session) {}
  MemoryAccount memory;
  uint64_t held_bytes = 0;  // in `memory`
  CompiledStatementPtr compiled;
  std::unique_ptr<CopyReader> parser;
  std::vector<CopyField> fields;  // of the present row
  CopyLines lines;
  bool has_filter = false;                // WHERE
  bool in_order = false;                  // rows go out in the order in which they came
  kv::LoadedRows rows;                    // encoded, not yet written
  ForeignKeyChanges keys{memory};         // of all rows
  std::optional<StatementHooks> hooks;    // if routines are involved: rows are then written as INSERT does
  bool beside = false;                    // rows go in beside the transaction (docs/design/bulk_load.md)
  bool pipelined = false;                 // blocks are written while the next rows come
  std::unique_ptr<kv::Loader> loader;     // writes them once they are many, if they go in beside the transaction
  kv::BlockPipeline* pipeline = nullptr;  // the same within the transaction, whose rollback ends it
  uint64_t row_count = 0;
  uint64_t skipped_count = 0;  // by ON_ERROR ignore
};

}  // namespace orrery::sql
