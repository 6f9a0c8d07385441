// JournalReader expands the net changes of an interval into the steps that their transactions recorded.
//
// Invariant: a key's first and last state come from its stored versions, so a missing journal affects only the order.
// Not thread-safe.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "orrery/feeds/change_reader.h"
#include "orrery/sql/exec/change_journal.h"
#include "orrery/sql/exec/exported_rows.h"

namespace orrery::replication {

class JournalReader {
 public:
  // `position` orders the changes of a commit. It is absent if they have no journal.
  using Consumer = std::function<Status(const feeds::RowChange&, std::optional<size_t> position)>;

  // The references must outlive it.
  JournalReader(const runtime::Context& context, kv::Database& database) : context_(context), database_(database) {}

  // Replaces the journals with those committed in (from, to]. Beyond 64 MiB, it ignores the rest.
  Status Load(const kv::ResolvedInterval& interval, Timestamp from, Timestamp to);
  Status Expand(const feeds::RowChange& net, const Consumer& consume);
  // After Expand has seen all changes of the table in (from, of_table.ts]: the rows that were inserted and deleted
  // again.
  bool HasRest(const sql::Table& table) const;
  Status ExpandRest(const feeds::RowChange& of_table, Timestamp from, const Consumer& consume);

 private:
  struct Step {
    sql::JournalStep own;
    std::optional<size_t> previous;  // of its key
  };
  StatusOr<std::vector<sql::Datum>> RowBefore(const sql::ExportedRowReader& rows, const Step& step, Timestamp ts);

  const runtime::Context& context_;
  kv::Database& database_;
  std::deque<Step> steps_;
  std::map<std::pair<std::string_view, Timestamp>, size_t> last_;  // the last step of each key in each commit
};

}  // namespace orrery::replication
