// ChangeSorter encodes the changes of an interval and arranges them as transactions, in the order of their commits
// (W32). It spills to temporary files. Not thread-safe.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "orrery/feeds/change_reader.h"
#include "orrery/replication/value_printer.h"
#include "orrery/services/data_sources.h"
#include "orrery/sql/binder/expr.h"
#include "orrery/sql/exec/exported_rows.h"
#include "orrery/sql/exec/query_engine.h"
#include "replication/published_catalog.h"

namespace orrery::replication {

class ChangeSorter {
 public:
  // The references must outlive it.
  ChangeSorter(const runtime::Context& context, const services::DataSources& sources, sql::QueryEngine& engine,
               const ValueStyle& style);

  // The changes that follow belong to this route, which must live until the next call.
  void SetRoute(const Route& route);
  // An insertion, update or deletion; the rows tell which. `position` is that in its transaction, if known.
  Status Add(const feeds::RowChange& change, std::optional<size_t> position = {});
  Status AddTruncation(Timestamp ts, const std::vector<const Route*>& routes);

  using Send = std::function<Status(pgoutput::Lsn, std::string_view encoded)>;
  // `described` has the latest Relation message that was sent for each relation.
  Status Emit(std::map<uint32_t, std::string>& described, const Send& send);

 private:
  // Within a transaction. Where the order of its changes is not known, this one frees unique values first.
  enum Step : uint8_t { kTruncate, kDelete, kUpdate, kInsert, kInOrder, kStepCount };
  // Several updates of unique columns may collide in any order, so they are sent as deletions and insertions.
  enum class Only : uint8_t { kAlways, kIfAlone, kIfSeveral };

  StatusOr<pgoutput::Tuple> EncodeRow(const feeds::RowChange& change, std::span<const sql::Datum> row, Step step);
  // Whether the route publishes the action for that version of the row.
  StatusOr<bool> Publishes(uint32_t action, const feeds::RowChange& change, std::span<const sql::Datum> row);
  bool ChangesUniqueColumn(const feeds::RowChange& change);
  Status AddMessage(const feeds::RowChange& change, Step step, Only only);
  Status Append(Timestamp ts, Step step, Only only, std::string_view encoded);

  const runtime::Context& context_;
  sql::Catalog& catalog_;
  const sql::FunctionCatalog& functions_;
  const sql::FormatContext& format_;
  ValuePrinter printer_;
  sql::SpillingSorter sorter_;

  const Route* route_ = nullptr;
  std::optional<size_t> position_;                      // of the change that is being added
  std::map<uint32_t, sql::ExprPtr> filters_;            // by action; bound on first use
  std::optional<std::vector<size_t>> unique_ordinals_;  // the columns that its table's unique secondary indexes read
  bool is_described_ = false;                           // route_, as the last of relations_
  std::vector<std::pair<uint32_t, std::string>> relations_;        // IDs and Relation messages
  std::map<std::pair<int64_t, size_t>, uint64_t> unique_updates_;  // by wall time and position in relations_
  std::map<int64_t, uint64_t> counts_;                             // of sorted rows, by wall time
};

}  // namespace orrery::replication
