#include "replication/publisher.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "orrery/replication/database_fence.h"
#include "orrery/runtime/runtime.h"

namespace orrery::replication {

Status Publisher::Connect(const ConnectToServer& connect) {
  constexpr int kOldestPublisher = 120000;
  if (!connect) return UnsupportedError("a connection from this node");
  auto server = connect(context_, {subscription_.connection, subscription_.name, true});
  if (!server.ok()) return server.status().Annotate("could not connect to the publisher");
  server_ = std::move(*server);
  return server_->version() >= kOldestPublisher ? OkStatus() : UnsupportedError("a publisher older than PostgreSQL 12");
}

std::string Publisher::PublicationList(char quote) const {
  return absl::StrJoin(subscription_.publications, ",",
                       [&](std::string* out, const std::string& name) { *out += Enclosed(name, quote); });
}

StatusOr<std::vector<std::string>> Publisher::MissingPublications() {
  ASSIGN_OR_RETURN(const auto rows, server_->Query(context_, "SELECT pubname FROM pg_publication", 1));
  std::vector<std::string> missing = subscription_.publications;
  for (const auto& row : rows) std::erase(missing, row[0]);
  return missing;
}

// Without partitions that another of the publications publishes through an ancestor.
StatusOr<std::vector<sql::TableName>> Publisher::ListTables() {
  const std::string query = absl::StrCat(
      "WITH t AS (SELECT DISTINCT n.nspname, c.relname, c.oid FROM pg_publication_tables p "
      "JOIN pg_namespace n ON n.nspname = p.schemaname "
      "JOIN pg_class c ON c.relnamespace = n.oid AND c.relname = p.tablename WHERE p.pubname IN (",
      PublicationList('\''),
      ")) SELECT nspname, relname FROM t WHERE NOT EXISTS (SELECT FROM pg_partition_ancestors(t.oid) a (id) "
      "WHERE a.id::oid <> t.oid AND a.id::oid IN (SELECT oid FROM t)) ORDER BY 1, 2");
  ASSIGN_OR_RETURN(const auto rows, server_->Query(context_, query, 2));
  std::vector<sql::TableName> tables;
  for (const auto& row : rows) tables.push_back({row[0], row[1]});
  return tables;
}

StatusOr<bool> Publisher::HasUnpublishedTables(const runtime::Context& context) {
  const std::string own = " WHERE pubname IN (" + PublicationList('\'') + ")";
  ASSIGN_OR_RETURN(const std::string has_all,
                   server_->Value(context, "SELECT bool_or(puballtables) FROM pg_publication" + own));
  if (has_all == "t") return false;
  const std::string query =
      absl::StrCat("SELECT 1", kUserRelations,
                   " AND c.relkind = 'r' AND c.relpersistence = 'p' AND (n.nspname, c.relname) NOT IN "
                   "(SELECT schemaname, tablename FROM pg_publication_tables",
                   own, ") LIMIT 1");
  ASSIGN_OR_RETURN(const std::string found, server_->Value(context, query));
  return !found.empty();
}

Status Publisher::CreateSlot() {
  return server_->Run(
      context_, "CREATE_REPLICATION_SLOT " + QuotedName(subscription_.slot) + " LOGICAL pgoutput NOEXPORT_SNAPSHOT");
}

Status Publisher::DropSlot() {
  return server_->Run(context_, "DROP_REPLICATION_SLOT " + QuotedName(subscription_.slot) + " WAIT");
}

StatusOr<pgoutput::Lsn> Publisher::ConfirmedPosition() {
  const std::string query =
      "SELECT confirmed_flush_lsn FROM pg_replication_slots WHERE slot_name = " + QuotedText(subscription_.slot);
  ASSIGN_OR_RETURN(const std::string position, server_->Value(context_, query));
  return pgoutput::ParseLsn(position.empty() ? "0/0" : position);
}

StatusOr<pgoutput::Lsn> Publisher::OpenSnapshot() {
  RETURN_IF_ERROR(server_->Run(context_, "BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ"));
  const std::string create = absl::StrCat("CREATE_REPLICATION_SLOT orrery_copy_", context_.runtime().random().Next(),
                                          " TEMPORARY LOGICAL pgoutput USE_SNAPSHOT");
  ASSIGN_OR_RETURN(const auto rows, server_->Query(context_, create, 2));
  return pgoutput::ParseLsn(rows.empty() ? "" : rows[0][1]);
}

StatusOr<std::string> Publisher::StartCopy(const sql::Table& table) {
  const bool has_filters = server_->version() >= 150000;
  const std::string name = QuotedName(table.schema_name) + "." + QuotedName(table.name());
  const std::string oid = QuotedText(name) + "::regclass";
  const std::string published =
      absl::StrCat(" FROM pg_publication_tables WHERE pubname IN (", PublicationList('\''),
                   ") AND schemaname = ", QuotedText(table.schema_name), " AND tablename = ", QuotedText(table.name()));
  const std::string list_columns =
      absl::StrCat("SELECT attname FROM pg_attribute WHERE attrelid = ", oid, " AND attnum > 0 AND NOT attisdropped",
                   server_->version() >= 180000 ? "" : " AND attgenerated = ''",  // it can publish them
                   has_filters ? " AND attname IN (SELECT unnest(attnames)" + published + ")" : "", " ORDER BY attnum");
  ASSIGN_OR_RETURN(const auto rows, server_->Query(context_, list_columns, 1));
  const std::string columns =
      absl::StrJoin(rows, ", ", [](std::string* out, const auto& row) { *out += QuotedName(row[0]); });
  ASSIGN_OR_RETURN(const std::string filter,
                   server_->Value(context_, absl::StrCat("SELECT string_agg(",
                                                         has_filters ? "coalesce(rowfilter, 'true')" : "'true'",
                                                         ", ' OR ')", published)));
  if (filter.empty()) return Status(Code::kNotFound, "42704", "table " + name + " is not published");
  ASSIGN_OR_RETURN(const std::string kind, server_->Value(context_, "SELECT relkind FROM pg_class WHERE oid = " + oid));
  RETURN_IF_ERROR(server_->Run(context_, absl::StrCat("COPY (SELECT ", columns, kind == "p" ? " FROM " : " FROM ONLY ",
                                                      name, " WHERE ", filter, ") TO STDOUT")));
  return columns.empty() ? "" : "(" + columns + ")";
}

Status Publisher::StartStream(pgoutput::Lsn start) {
  return server_->Run(context_, absl::StrCat("START_REPLICATION SLOT ", QuotedName(subscription_.slot), " LOGICAL ",
                                             pgoutput::FormatLsn(start), " (proto_version '1', publication_names ",
                                             QuotedText(PublicationList('"')), ")"));
}

}  // namespace orrery::replication
