#include "cache/table_directory.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "cache/commands.h"
#include "orrery/cache/namespace_sql.h"
#include "orrery/sql/parser/parser.h"
#include "orrery/sql/types/oid.h"

namespace orrery::cache {
namespace {

constexpr size_t kTablesMax = 256;

Status NoSuchTable(std::string_view schema, std::string_view table) {
  return {Code::kNotFound, "42P01",
          "relation \"" + std::string(schema) + "." + std::string(table) + "\" does not exist"};
}

const sql::Table::Index* FindUnique(const sql::Table& table, std::string_view name) {
  for (const sql::Table::Index& index : table.indexes) {
    if (index.descriptor.name == name && index.descriptor.unique && index.is_plain() &&
        index.descriptor.state == sql::IndexState::kPublic) {
      return &index;
    }
  }
  return nullptr;
}

// Of a storage parameter; nothing: it is not set.
std::optional<std::string> OptionOf(const sql::Table& table, std::string_view name) {
  for (const std::string& option : table.descriptor.options) {
    if (option.starts_with(name) && option.substr(name.size()).starts_with("=")) return option.substr(name.size() + 1);
  }
  return std::nullopt;
}

// Of a boolean one, which may be shortened: "off", "false", "no", "0".
bool IsOff(std::string_view value) {
  const std::string lower = Lowercase(value);
  constexpr std::string_view kWords[] = {"off", "false", "no", "0"};
  return lower != "o" && std::ranges::any_of(kWords, [&](std::string_view word) { return word.starts_with(lower); });
}

Status ReadOptions(const sql::Table& table, TableShape& shape) {
  shape.takes_writes = !IsOff(OptionOf(table, "redis_writes").value_or("on"));
  const auto expiry = OptionOf(table, "redis_expiry");
  if (!expiry || shape.kind == TableShape::Kind::kStrings) return OkStatus();
  const bool is_time = std::ranges::any_of(table.columns(), [&](const sql::ColumnDescriptor& column) {
    return !column.hidden && column.name == *expiry && column.type == sql::oid::kTimestamptz;
  });
  if (!is_time) {
    return {
        Code::kInvalidArgument, "22023",
        "redis_expiry of \"" + shape.name + "\" names \"" + *expiry + "\", which is not a column of type timestamptz"};
  }
  shape.expiry = sql::QuoteIdentifier(*expiry);
  return OkStatus();
}

void WriteStatements(TableShape& shape) {
  for (size_t i = 0; i < shape.key.size(); ++i) {
    shape.where += (i == 0 ? "" : " AND ") + sql::QuoteIdentifier(shape.key[i]) + " = $" + std::to_string(i + 1);
  }
  if (!shape.expiry.empty()) {
    shape.where_ended = shape.where + " AND " + shape.expiry + " <= now()";
    shape.where += " AND " + shape.LivesOn();
  }
  const std::string from = " FROM " + shape.from + " AS t WHERE " + shape.where;
  std::string columns = shape.kind == TableShape::Kind::kStrings ? "value, expires_at" : QuotedList(shape.columns);
  if (shape.has_types) columns += ", type";
  shape.read_all = "SELECT " + columns + from;
  shape.read_nothing = "SELECT 1" + from;
}

}  // namespace

bool IsNamespace(const sql::Table& table) {
  const auto& columns = table.columns();
  const auto is = [&](size_t i, std::string_view name, sql::Oid type) {
    return columns[i].name == name && columns[i].type == type;
  };
  const bool has_its_columns = columns.size() == 3 || (columns.size() == 4 && is(3, "type", sql::oid::kText));
  return has_its_columns && table.has_primary_key() && table.key().size() == 1 && table.key()[0].ordinal == 0 &&
         is(0, "key", sql::oid::kText) && (is(1, "value", sql::oid::kBytea) || is(1, "value", sql::oid::kText)) &&
         is(2, "expires_at", sql::oid::kTimestamptz);
}

TableShapePtr AbsentNamespace(std::string_view database, std::string_view schema, std::string_view table) {
  TableShape shape{
      .kind = TableShape::Kind::kStrings,
      .table = nullptr,
      .database = std::string(database),
      .schema = std::string(schema),
      .name = std::string(table),
      .from = "(SELECT NULL::text AS key, NULL::bytea AS value, NULL::timestamptz AS expires_at WHERE false)",
      .columns = {"key", "value", "expires_at"},
      .key = {"key"},
      .is_key_text = true,
      .is_absent = true};
  WriteStatements(shape);
  return std::make_shared<const TableShape>(std::move(shape));
}

std::string QuotedList(const std::vector<std::string>& names) {
  std::string out;
  for (const std::string& name : names) out += (out.empty() ? "" : ", ") + sql::QuoteIdentifier(name);
  return out;
}

Status TableDirectory::Refresh(const runtime::Context& context) {
  if (is_pinned_) return OkStatus();
  const uint64_t generation = catalog_.generation();
  if (access_ && generation == generation_ && catalog_.IsCurrent(*access_)) return OkStatus();
  known_.clear();
  decisions_.clear();
  ++version_;
  ASSIGN_OR_RETURN(access_, catalog_.FindAccess(context));
  generation_ = generation;
  return OkStatus();
}

Status TableDirectory::Pinned(const runtime::Context& context, const std::function<Status()>& body) {
  RETURN_IF_ERROR(Refresh(context));
  is_pinned_ = true;
  Status status = body();
  is_pinned_ = false;
  return status;
}

StatusOr<sql::TableUse> TableDirectory::LookUp(const runtime::Context& context, const sql::DatabaseDescriptor& database,
                                               std::string_view schema, std::string_view table) {
  if (caller_ != nullptr && caller_->database() == database.name) {
    ASSIGN_OR_RETURN(sql::CatalogTxn* const own, caller_->Tables());
    return own->FindTable(context, schema, table);
  }
  const auto reader = catalog_.BeginTxn();
  reader->SetDatabase(database.id);
  reader->SetAccess(access_);
  auto use = reader->FindTable(context, schema, table);
  reader->OnRolledBack(sql::CatalogTxn::End::kRolledBack);
  return use;
}

StatusOr<uint64_t> TableDirectory::Version(const runtime::Context& context) {
  RETURN_IF_ERROR(Refresh(context));
  return version_;
}

StatusOr<bool> TableDirectory::HasSchema(const runtime::Context& context, std::string_view database,
                                         std::string_view schema) {
  RETURN_IF_ERROR(Refresh(context));
  const sql::DatabaseDescriptor* const found = access_->FindDatabase(database);
  sql::AccessPtr access = access_;
  if (caller_ != nullptr) {
    ASSIGN_OR_RETURN(sql::CatalogTxn* const own, caller_->Tables());
    if (own->has_changes()) {
      ASSIGN_OR_RETURN(access, own->FindAccess(context));
    }
  }
  return found != nullptr && access->FindSchema(found->id, schema) != nullptr;
}

StatusOr<bool> TableDirectory::Decide(const std::string& subject, const std::function<StatusOr<bool>()>& decide) {
  if (const auto found = decisions_.find(subject); found != decisions_.end()) return found->second;
  ASSIGN_OR_RETURN(const bool decision, decide());
  if (decisions_.size() >= kTablesMax) decisions_.clear();
  decisions_[subject] = decision;
  return decision;
}

StatusOr<TableShapePtr> TableDirectory::Find(const runtime::Context& context, std::string_view database,
                                             std::string_view schema, std::string_view table, std::string_view index) {
  RETURN_IF_ERROR(Refresh(context));
  name_.clear();
  for (const std::string_view piece : {database, schema, table, index}) name_.append(piece).append(1, '\0');
  if (const auto found = known_.find(std::string_view(name_)); found != known_.end()) return found->second;

  const sql::DatabaseDescriptor* const in = access_->FindDatabase(database);
  if (in == nullptr)
    return Status(Code::kNotFound, "3D000", "database \"" + std::string(database) + "\" does not exist");
  const auto use = LookUp(context, *in, schema, table);
  RETURN_IF_ERROR(use.status());
  if (!use->table) return NoSuchTable(schema, table);

  const sql::Table& found = *use->table;
  const sql::Table::Index* const by =
      index.empty() && !found.indexes.empty() ? &found.indexes[0] : FindUnique(found, index);
  if (found.virtual_table || found.is_view() || (index.empty() && !found.has_primary_key())) {
    return Status(Code::kInvalidArgument, "42809", "\"" + found.name() + "\" has no primary key");
  }
  if (by == nullptr) {
    return Status(Code::kNotFound, "42704",
                  "table \"" + found.name() + "\" has no unique index \"" + std::string(index) + "\"");
  }
  TableShape shape{.kind = index.empty() && IsNamespace(found) ? TableShape::Kind::kStrings : TableShape::Kind::kRows,
                   .table = use->table,
                   .database = std::string(database),
                   .schema = std::string(schema),
                   .name = std::string(table)};
  shape.from = sql::QuoteIdentifier(schema) + "." + sql::QuoteIdentifier(table);
  for (const sql::ColumnDescriptor& column : found.columns()) {
    if (!column.hidden) shape.columns.push_back(column.name);
  }
  for (const auto& part : by->parts) shape.key.push_back(found.columns()[part.ordinal].name);
  if (shape.kind == TableShape::Kind::kStrings) {
    shape.has_types = shape.columns.size() == 4;
    shape.items = sql::QuoteIdentifier(schema) + "." + sql::QuoteIdentifier(ItemsName(table));
    shape.value_type = found.columns()[1].type == sql::oid::kText ? "text" : "bytea";
  }
  shape.is_primary = index.empty();
  shape.is_key_text = by->parts.size() == 1 && found.columns()[by->parts[0].ordinal].type == sql::oid::kText;
  RETURN_IF_ERROR(ReadOptions(found, shape));
  WriteStatements(shape);
  if (known_.size() >= kTablesMax && !is_pinned_) known_.clear();
  return known_.emplace(name_, std::make_shared<const TableShape>(std::move(shape))).first->second;
}

}  // namespace orrery::cache
