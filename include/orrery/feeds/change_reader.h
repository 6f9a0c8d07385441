// ChangeReader turns what was committed in an interval of time into changes of rows (docs/design/change_feeds.md).
// The same interval always yields the same changes in the same order. Not thread-safe.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <span>
#include <vector>

#include "orrery/kv/client/database.h"
#include "orrery/kv/client/resolved_interval.h"
#include "orrery/sql/catalog/catalog.h"
#include "orrery/sql/types/eval_context.h"

namespace orrery::feeds {

// It borrows all that it refers to.
struct RowChange {
  enum class Kind : uint8_t {
    kInsert,
    kUpdate,
    kDelete,
    kReset,  // the table's earlier rows are void, and each of its rows follows as kScan
    kScan,
    kDrop,  // the table is no longer followed under this name
  };
  Kind kind;
  const sql::Table& table;
  Timestamp ts;
  const sql::EvalContext& eval;             // prints user-defined types as they were then
  std::span<const sql::Datum> before = {};  // full rows; empty: none
  std::span<const sql::Datum> after = {};
  std::string_view key = {};  // in KV, of an insertion, update or deletion
};

kv::Span RowsOf(const sql::Table& table);

class ChangeReader {
 public:
  using Consumer = std::function<Status(const RowChange&)>;
  enum class Scans : uint8_t { kWanted, kSkipped };

  // Follows these tables and their descendants. The collaborators must outlive it.
  ChangeReader(kv::Database& database, sql::Catalog& catalog, std::vector<DescriptorId> tables, Scans scans)
      : database_(database), catalog_(catalog), roots_(std::move(tables)), scans_(scans) {}

  // By ID, including the partitioned ones. Those that do not exist then are omitted.
  using Tables = std::map<DescriptorId, sql::TablePtr>;
  StatusOr<Tables> TablesAt(const runtime::Context& context, Timestamp ts);

  // Fetches the changes of these spans and of the catalog from all stores together. Until the next call, reads within
  // that interval need no request to each range.
  void Resolve(const runtime::Context& context, const kv::SurveyChanges& survey, kv::ResolveChangesRequest request);
  const kv::ResolvedInterval& interval() const { return interval_; }

  // The latest end, up to `limit`, of an interval that either has no schema change or is a single timestamp. `limit`
  // must be further in the past than clocks differ.
  StatusOr<Timestamp> ChooseEnd(const runtime::Context& context, Timestamp from, Timestamp limit);
  // The changes in such an interval (from, to], by table, key and timestamp. If `from` is zero, all tables are reset.
  Status Read(const runtime::Context& context, Timestamp from, Timestamp to, const Consumer& consume);
  // The same for any one table that has this definition throughout. If `from` is zero, its rows are scanned.
  Status ReadTable(const runtime::Context& context, const sql::Table& table, Timestamp from, Timestamp to,
                   const Consumer& consume);
  // Calls `consume` once without rows, with the types as they were at `ts`.
  Status WithTypes(const runtime::Context& context, const sql::Table& table, Timestamp ts, const Consumer& consume);

 private:
  kv::Database& database_;
  sql::Catalog& catalog_;
  const std::vector<DescriptorId> roots_;
  const Scans scans_;
  kv::ResolvedInterval interval_{database_};
  Tables tables_;  // unchanged from known_from_ to known_to_
  Timestamp known_from_;
  Timestamp known_to_;
};

}  // namespace orrery::feeds
