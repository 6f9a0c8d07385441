// ColumnSurvey counts the rows of an index whose columns are cached or in files, and orders the missing files. Voters
// share their files, so a node counts the ranges that it stores itself, and calls the leaseholders of the others.
// Thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "orrery/runtime/sync.h"
#include "orrery/sql/exec/lru_map.h"
#include "orrery/sql/exec/query_engine.h"
#include "orrery/sql/optimizer/cached_part.h"

namespace orrery::sql::columnar {

class ColumnSurvey {
 public:
  enum class Missing : uint8_t { kIgnore, kOrderFiles };
  // As CountCachedRows. Repeats its previous result for a second.
  std::optional<uint64_t> Run(const runtime::Context& context, QueryEngine& engine, const ScannedColumns& columns,
                              Missing missing);

  // The other side of the calls, which are requests of Method::kFragment.
  static bool IsRequest(std::string_view bytes);
  static StatusOr<std::string> Serve(const runtime::Context& context, QueryEngine& engine, std::string_view bytes);

 private:
  struct Result {
    MonoTime time;
    std::optional<uint64_t> rows;
  };
  static constexpr uint64_t kResultsBytesMax = uint64_t{1} << 20U;

  runtime::Mutex mutex_{"column survey"};
  LruMap<Result> results_ ABSL_GUARDED_BY(mutex_){kResultsBytesMax};
};

}  // namespace orrery::sql::columnar
