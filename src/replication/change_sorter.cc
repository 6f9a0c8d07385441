#include "replication/change_sorter.h"

#include "orrery/sql/catalog/names.h"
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

ChangeSorter::ChangeSorter(const runtime::Context& context, kv::Database& database, sql::QueryEngine& engine,
                           const ValueStyle& style)
    : printer_(context, style), sorter_(context, database, engine, kNumberCell + 1) {}

void ChangeSorter::SetRoute(const Route& route) {
  route_ = &route;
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
                         Datum::Int(int64_t{ts.logical} * kStepCount + step),
                         Datum::Int(int64_t(counts_[ts.wall_ns]++)),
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
  using Publication = sql::PublicationDescriptor;
  constexpr std::pair<char, uint32_t> kKinds[] = {{},
                                                  {Message::kDelete, Publication::kDelete},
                                                  {Message::kUpdate, Publication::kUpdate},
                                                  {Message::kInsert, Publication::kInsert}};
  if ((route_->actions & kKinds[step].second) == 0) return OkStatus();
  Message message{.type = kKinds[step].first,
                  .relation = {.id = route_->relation.id, .identity = route_->relation.identity}};
  // An update keeps the primary key: another key is another row.
  if (step == kDelete || (step == kUpdate && message.relation.identity != 'd')) {
    ASSIGN_OR_RETURN(message.before, EncodeRow(change, change.before, kDelete));
  }
  if (step != kDelete) {
    ASSIGN_OR_RETURN(message.after, EncodeRow(change, change.after, step));
  }
  return Append(change.ts, step, only, pgoutput::Encode(message));
}

bool ChangeSorter::ChangesUniqueColumn(const feeds::RowChange& change) {
  const auto differs = [&](size_t ordinal) {
    const sql::Datum &before = change.before[ordinal], &after = change.after[ordinal];
    if (before.is_null() || after.is_null()) return before.is_null() != after.is_null();
    const sql::Oid type = change.table.columns()[ordinal].type;
    return sql::FormatText(type, before, change.eval.format) != sql::FormatText(type, after, change.eval.format);
  };
  if (!unique_ordinals_) unique_ordinals_ = ColumnsOfUniqueIndexes(change.table);
  return std::ranges::any_of(*unique_ordinals_, differs);
}

Status ChangeSorter::Add(const feeds::RowChange& change) {
  if (change.before.empty()) return AddMessage(change, kInsert, Only::kAlways);
  if (change.after.empty()) return AddMessage(change, kDelete, Only::kAlways);
  const bool has_all =
      (route_->actions | sql::PublicationDescriptor::kTruncate) == sql::PublicationDescriptor::kAllActions;
  if (!has_all || !ChangesUniqueColumn(change)) return AddMessage(change, kUpdate, Only::kAlways);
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
