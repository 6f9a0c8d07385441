// RelationSizes: how many bytes tables, indexes and databases take: keys and newest versions, each once, as they are
// before they are compressed. The statistics that ranges keep say it. Small tables share a range: these are read. What
// the indexes of a table take of it is estimated by their first entries. Made for one statement; one task at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "orrery/kv/client/database.h"
#include "orrery/runtime/context.h"
#include "orrery/sql/catalog/catalog.h"

namespace orrery::sql {

struct RangeSize {
  std::string start_key;
  uint64_t live_bytes = 0;
};

struct SizeSources {
  kv::Database* database = nullptr;  // null: nothing is known
  // All ranges of the cluster, each once, in any order. May be empty: nothing is known.
  std::function<std::vector<RangeSize>(const runtime::Context&)> ranges = {};
  // Those of any database.
  std::function<StatusOr<std::vector<TablePtr>>(const runtime::Context&, DescriptorId database)> tables = {};
};

class RelationSizes {
 public:
  RelationSizes(const runtime::Context& context, SizeSources sources)
      : context_(context), sources_(std::move(sources)) {}
  bool is_known() const { return sources_.database != nullptr && sources_.ranges; }
  // With its indexes.
  StatusOr<uint64_t> OfWhole(const Table& table);
  // The rows for the number 0, else one of Table::indexes.
  StatusOr<uint64_t> OfIndex(const Table& table, size_t number);
  StatusOr<uint64_t> OfDatabase(DescriptorId database);
  uint64_t OfAll();

 private:
  using Parts = std::vector<uint64_t>;  // by index
  StatusOr<Parts> PartsOf(const Table& table);
  // Of a part of a range that has so many. The cost is proportional to the smaller of the part and the rest.
  StatusOr<uint64_t> Measure(const kv::Span& span, std::vector<kv::Span> others, uint64_t range_bytes) const;
  const std::map<std::string, uint64_t>& Ranges();

  const runtime::Context& context_;
  const SizeSources sources_;
  std::optional<std::map<std::string, uint64_t>> ranges_;  // by start key
  std::map<DescriptorId, Parts> parts_;                    // of tables that were asked for
};

}  // namespace orrery::sql
