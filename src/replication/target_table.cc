#include "replication/target_table.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "orrery/replication/remote_server.h"
#include "orrery/services/data_sources.h"

namespace orrery::replication {
namespace {

std::string AddParameter(const pgoutput::Value& value, sql::LocalSql::Parameters& parameters) {
  parameters.push_back(value.kind == pgoutput::Value::kNull ? std::nullopt
                                                            : std::optional<std::string_view>(value.bytes));
  return absl::StrCat("$", parameters.size());
}

// A unique index whose columns are all in the relation's replica identity; null if there is none.
const sql::Table::Index* FindLocalKey(const pgoutput::Relation& relation, const sql::Table& table) {
  const auto is_known = [&](const sql::Table::KeyPart& part) {
    const sql::ColumnDescriptor& column = table.columns()[part.ordinal];
    const auto remote = std::ranges::find(relation.columns, column.name, &pgoutput::Relation::Column::name);
    return column.not_null && !column.hidden && remote != relation.columns.end() && remote->is_key;
  };
  for (const sql::Table::Index& index : table.indexes) {
    if (index.descriptor.unique && index.is_plain() && std::ranges::all_of(index.parts, is_known)) return &index;
  }
  return nullptr;
}

// The columns that tell apart local rows whose replicated values are equal.
std::string RowIdentifier(const sql::Table& table) {
  std::vector<std::string> names;
  if (table.descriptor.is_partitioned()) names.emplace_back("tableoid");
  for (const sql::Table::KeyPart& part : table.key()) {
    const sql::ColumnDescriptor& column = table.columns()[part.ordinal];
    names.push_back(column.hidden ? "ctid" : QuotedName(column.name));
  }
  return absl::StrJoin(names, ", ");
}

}  // namespace

StatusOr<TargetTable> TargetTable::Match(const pgoutput::Relation& relation, const sql::TablePtr& table) {
  TargetTable out;
  out.table_ = table;
  out.name_ = services::QualifiedName(*table);
  const sql::Table::Index* const key = FindLocalKey(relation, *table);
  out.is_key_unique_ = key != nullptr || relation.identity != 'f';
  std::vector<std::string> names, values;
  for (const pgoutput::Relation::Column& remote : relation.columns) {
    const int ordinal = table->FindColumn(remote.name);
    if (ordinal < 0)
      return Status(Code::kFailedPrecondition, "55000",
                    absl::StrCat("table ", out.name_, " lacks the replicated column ", QuotedName(remote.name)));
    const sql::ColumnDescriptor& local = table->columns()[size_t(ordinal)];
    Column& column = out.columns_.emplace_back(Column{QuotedName(remote.name)});
    column.is_key = key != nullptr ? key->PositionOf(uint32_t(ordinal)) >= 0 : remote.is_key;
    column.is_always_generated = local.generated == sql::Generated::kIdentityAlways;
    column.has_equality = out.is_key_unique_ || sql::IsKeyType(local.type);
    names.push_back(column.name);
    values.push_back(absl::StrCat("$", names.size()));
  }
  out.insert_ = "INSERT INTO " + out.name_ +
                (names.empty() ? " DEFAULT VALUES"
                               : absl::StrCat(" (", absl::StrJoin(names, ", "), ") OVERRIDING SYSTEM VALUE VALUES (",
                                              absl::StrJoin(values, ", "), ")"));
  return out;
}

StatusOr<std::string> TargetTable::Condition(const pgoutput::Tuple& row, sql::LocalSql::Parameters& parameters) const {
  std::vector<std::string> terms;
  for (size_t i = 0; i < columns_.size(); ++i) {
    const std::string& name = columns_[i].name;
    if (!columns_[i].is_key || row[i].kind == pgoutput::Value::kUnchanged) continue;
    if (row[i].kind == pgoutput::Value::kNull) {
      terms.push_back("num_nulls(" + name + ") = 1");
      continue;
    }
    const std::string value = AddParameter(row[i], parameters);
    if (columns_[i].has_equality) terms.push_back(absl::StrCat(name, " = ", value));
    // Equal values can differ, like 1.0 and 1.00. COALESCE gives the parameter the column's type.
    if (!is_key_unique_) terms.push_back(absl::StrCat(name, "::text = coalesce(", value, ", ", name, ")::text"));
  }
  if (terms.empty() && (is_key_unique_ || !columns_.empty()))
    return Status(Code::kFailedPrecondition, "55000",
                  "the publisher did not send a replica identity for table " + name_);
  const std::string condition = " WHERE " + (terms.empty() ? "true" : absl::StrJoin(terms, " AND "));
  if (is_key_unique_) return condition;
  const std::string identifier = RowIdentifier(*table_);
  return absl::StrCat(" WHERE (", identifier, ") IN (SELECT ", identifier, " FROM ", Target(), condition, " LIMIT 1)");
}

Status TargetTable::Update(sql::LocalSql& sql, const pgoutput::Message& change) const {
  const pgoutput::Tuple& before = change.before ? *change.before : change.after;
  sql::LocalSql::Parameters parameters;
  ASSIGN_OR_RETURN(const std::string condition, Condition(before, parameters));
  std::vector<std::string> assignments, identities;
  for (size_t i = 0; i < columns_.size(); ++i) {
    const pgoutput::Value& value = change.after[i];
    if (value.kind == pgoutput::Value::kUnchanged || (columns_[i].is_key && value == before[i])) continue;
    (columns_[i].is_always_generated ? identities : assignments)
        .push_back(absl::StrCat(columns_[i].name, " = ", AddParameter(value, parameters)));
  }
  if (assignments.empty() && identities.empty()) return OkStatus();
  // UPDATE cannot assign such a column, so it only checks that there is no need to.
  const std::string check = absl::StrJoin(identities, " AND ");
  const std::string text = assignments.empty()
                               ? absl::StrCat("SELECT ", check, " FROM ", Target(), condition)
                               : absl::StrCat("UPDATE ", Target(), " SET ", absl::StrJoin(assignments, ", "), condition,
                                              check.empty() ? "" : " RETURNING ", check);
  ASSIGN_OR_RETURN(const sql::Datum is_same, sql.Execute(text, std::move(parameters)));
  if (is_same.is_null() || is_same.as_bool()) return OkStatus();
  return UnsupportedError("replicating a change to a GENERATED ALWAYS identity column of " + name_);
}

Status TargetTable::Apply(sql::LocalSql& sql, const pgoutput::Message& change) const {
  using pgoutput::Message;
  const pgoutput::Tuple& before = change.before ? *change.before : change.after;
  if (before.size() != columns_.size() || (change.type != Message::kDelete && change.after.size() != columns_.size()))
    return {Code::kInvalidArgument, "08P01", "a replicated row does not match its relation"};
  if (change.type == Message::kUpdate) return Update(sql, change);
  sql::LocalSql::Parameters parameters;
  if (change.type == Message::kInsert) {
    for (const pgoutput::Value& value : change.after) AddParameter(value, parameters);
    return sql.Execute(insert_, std::move(parameters)).status();
  }
  ASSIGN_OR_RETURN(const std::string condition, Condition(before, parameters));
  return sql.Execute("DELETE FROM " + Target() + condition, std::move(parameters)).status();
}

}  // namespace orrery::replication
