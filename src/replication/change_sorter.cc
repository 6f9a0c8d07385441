#include "replication/change_sorter.h"

#include "orrery/sql/binder/binder.h"
#include "orrery/sql/binder/evaluate.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/exec/worker_guard.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::replication {
namespace {

enum SortedCell : uint8_t { kWallCell, kStepCell, kNumberCell, kOnlyCell, kRelationCell, kMessageCell };

std::vector<size_t> ColumnsOfUniqueIndexes(const sql::Table& table) {
  std::vector<size_t> ordinals;
  for (const sql::IndexDescriptor& index : table.descriptor.indexes) {
    if (!index.unique && index.constraint == sql::IndexConstraint::kNone) continue;
    for (size_t i = 0; i < table.columns().size(); ++i) {
      const sql::ColumnDescriptor& column = table.columns()[i];
      const auto reads = [&](const std::string& text) { return !text.empty() && sql::UsesColumn(text, column.name); };
      const auto has = [&](const sql::IndexPart& part) {
        return part.column_id == column.id || reads(part.expression_sql);
      };
      if (reads(index.predicate_sql) || std::ranges::any_of(index.parts, has)) ordinals.push_back(i);
    }
  }
  return ordinals;
}

}  // namespace

ChangeSorter::ChangeSorter(const runtime::Context& context, const services::DataSources& sources,
                           sql::QueryEngine& engine, const ValueStyle& style)
    : context_(context),
      catalog_(sources.catalog),
      functions_(engine.options().functions),
      format_(style.format),
      printer_(context, style),
      sorter_(context, sources.database, engine, kNumberCell + 1) {}

void ChangeSorter::SetRoute(const Route& route) {
  route_ = &route;
  filters_.clear();
  position_.reset();
  is_described_ = false;
  unique_ordinals_.reset();
}

Status ChangeSorter::Append(Timestamp ts, Step step, Only only, std::string_view encoded) {
  if (!std::exchange(is_described_, true))
    relations_.emplace_back(route_->relation.id,
                            pgoutput::Encode({.type = pgoutput::Message::kRelation, .relation = route_->relation}));
  const size_t relation = relations_.size() - 1;
  if (only == Only::kIfAlone) ++unique_updates_[{ts.wall_ns, relation}];
  using sql::Datum;
  const Datum cells[] = {Datum::Int(ts.wall_ns),
                         Datum::Int(int64_t{ts.logical} * kStepCount + (position_ ? kInOrder : step)),
                         Datum::Int(int64_t(position_.value_or(counts_[ts.wall_ns]++))),
                         Datum::Int(int64_t(only)),
                         Datum::Int(int64_t(relation)),
                         Datum::Bytes(encoded)};
  return sorter_.Add(cells);
}

// A deleted row has only its replica identity.
StatusOr<pgoutput::Tuple> ChangeSorter::EncodeRow(const feeds::RowChange& change, std::span<const sql::Datum> row,
                                                  Step step) {
  pgoutput::Tuple tuple(route_->ordinals.size());
  for (size_t i = 0; i < tuple.size(); ++i) {
    const pgoutput::Relation::Column& column = route_->relation.columns[i];
    const sql::Datum& value = row[route_->ordinals[i]];
    if (value.is_null() || (step == kDelete && !column.is_key)) continue;
    ASSIGN_OR_RETURN(tuple[i], printer_.Print(column.type, value, *change.eval.format.session));
  }
  return tuple;
}

Status ChangeSorter::AddMessage(const feeds::RowChange& change, Step step, Only only) {
  using pgoutput::Message;
  constexpr char kTypes[] = {Message::kTruncate, Message::kDelete, Message::kUpdate, Message::kInsert};
  Message message{.type = kTypes[step], .relation = {.id = route_->relation.id, .identity = route_->relation.identity}};
  if (step != kInsert) {
    ASSIGN_OR_RETURN(message.before, EncodeRow(change, change.before, kDelete));
  }
  if (step != kDelete) {
    ASSIGN_OR_RETURN(message.after, EncodeRow(change, change.after, step));
  }
  if (step == kUpdate && message.relation.identity != 'f') {  // the former key is sent only if it has changed
    ASSIGN_OR_RETURN(const pgoutput::Tuple key, EncodeRow(change, change.after, kDelete));
    if (key == message.before) message.before.reset();
  }
  return Append(change.ts, step, only, pgoutput::Encode(message));
}

bool ChangeSorter::ChangesUniqueColumn(const feeds::RowChange& change) {
  const auto differs = [&](size_t ordinal) {
    const sql::Datum &before = change.before[ordinal], &after = change.after[ordinal];
    if (before.is_null() || after.is_null()) return before.is_null() != after.is_null();
    const sql::Oid type = change.table.columns()[ordinal].type;
    const auto old_text = sql::FormatBounded(type, before, change.eval.format);
    const auto new_text = sql::FormatBounded(type, after, change.eval.format);
    return !old_text.ok() || !new_text.ok() || *old_text != *new_text;  // printing the row reports the error
  };
  if (!unique_ordinals_) unique_ordinals_ = ColumnsOfUniqueIndexes(change.table);
  return std::ranges::any_of(*unique_ordinals_, differs);
}

StatusOr<bool> ChangeSorter::Publishes(uint32_t action, const feeds::RowChange& change,
                                       std::span<const sql::Datum> row) {
  if (row.empty() || (route_->actions & action) == 0) return false;
  const auto text = route_->filters.find(action);
  if (text == route_->filters.end() || text->second.empty()) return true;
  sql::EvalContext eval{.format = {.time_zones = format_.time_zones}};
  sql::WorkerGuard guard(context_);
  sql::ExprPtr& filter = filters_[action];
  if (!filter) {
    const std::unique_ptr<sql::CatalogTxn> catalog = catalog_.BeginTxn();
    sql::Binder binder({.functions = functions_,
                        .catalog = *catalog,
                        .format = eval.format,
                        .collation = change.table.descriptor.collation});
    StatusOr<sql::ExprPtr> bound = binder.BindRowFilter(context_, change.table, text->second);
    catalog->OnRolledBack(sql::CatalogTxn::End::kRolledBack);
    ASSIGN_OR_RETURN(filter, std::move(bound));
  }
  sql::ScalarEnv env{.eval = eval, .is_single_use = true};
  return sql::IsTrue(*filter, env, row);
}

// An update that moves a row into or out of the filter is sent as an insertion or a deletion.
Status ChangeSorter::Add(const feeds::RowChange& change, std::optional<size_t> position) {
  position_ = position;
  using Publication = sql::PublicationDescriptor;
  const uint32_t action = change.before.empty()  ? Publication::kInsert
                          : change.after.empty() ? Publication::kDelete
                                                 : Publication::kUpdate;
  ASSIGN_OR_RETURN(const bool has_before, Publishes(action, change, change.before));
  ASSIGN_OR_RETURN(const bool has_after, Publishes(action, change, change.after));
  if (!has_before && !has_after) return OkStatus();
  if (has_before != has_after) return AddMessage(change, has_after ? kInsert : kDelete, Only::kAlways);
  const bool has_all =
      (route_->actions | sql::PublicationDescriptor::kTruncate) == sql::PublicationDescriptor::kAllActions;
  if (position || !has_all || !ChangesUniqueColumn(change)) return AddMessage(change, kUpdate, Only::kAlways);
  RETURN_IF_ERROR(AddMessage(change, kUpdate, Only::kIfAlone));
  RETURN_IF_ERROR(AddMessage(change, kDelete, Only::kIfSeveral));
  return AddMessage(change, kInsert, Only::kIfSeveral);
}

// One message, because foreign keys of the subscriber may require that.
Status ChangeSorter::AddTruncation(Timestamp ts, const std::vector<const Route*>& routes) {
  pgoutput::Message message{pgoutput::Message::kTruncate};
  for (const Route* route : routes) {
    SetRoute(*route);
    message.truncated.push_back(route->relation.id);
    RETURN_IF_ERROR(Append(ts, kTruncate, Only::kAlways, route == routes.back() ? pgoutput::Encode(message) : ""));
  }
  return OkStatus();
}

Status ChangeSorter::Emit(std::map<uint32_t, std::string>& described, const Send& send) {
  using pgoutput::Message;
  RETURN_IF_ERROR(sorter_.Finish());
  while (!sorter_.ended()) {
    const int64_t wall_ns = sorter_.row()[kWallCell].as_int();
    const auto lsn = pgoutput::Lsn(wall_ns);
    // Consumers confirm a message's position, or one more, so both must lie below the commit. As in PostgreSQL, BEGIN
    // has the position of the first change, and a Relation message has none.
    pgoutput::Lsn next = lsn - 1 - counts_.at(wall_ns);
    RETURN_IF_ERROR(send(next, pgoutput::Encode({Message::kBegin, lsn, pgoutput::TimeOf(lsn)})));
    while (!sorter_.ended() && sorter_.row()[kWallCell].as_int() == wall_ns) {
      const std::span<const sql::Datum> row = sorter_.row();
      const auto position = size_t(row[kRelationCell].as_int());
      const auto& [id, relation] = relations_[position];
      if (described[id] != relation) RETURN_IF_ERROR(send(0, described[id] = relation));
      const auto only = Only(row[kOnlyCell].as_int());
      const bool applies =
          only == Only::kAlways || (only == Only::kIfAlone) == (unique_updates_[{wall_ns, position}] == 1);
      if (applies && !row[kMessageCell].as_bytes().empty()) RETURN_IF_ERROR(send(next++, row[kMessageCell].as_bytes()));
      RETURN_IF_ERROR(sorter_.Advance());
    }
    RETURN_IF_ERROR(send(lsn + 1, pgoutput::Encode({Message::kCommit, lsn + 1, pgoutput::TimeOf(lsn)})));
  }
  return OkStatus();
}

}  // namespace orrery::replication
