#include "replication/standby/standby_rewind.h"

#include <utility>

#include "orrery/sql/catalog/catalog_keys.h"
#include "orrery/sql/catalog/table_ranges.h"
#include "orrery/sql/types/row_codec.h"

namespace orrery::replication {
namespace {

Status CannotRewind(const std::string& cause) {
  return {Code::kFailedPrecondition, "55000",
          cause + ": rescue what you need, erase this cluster, and use dbctl standby create"};
}

}  // namespace

Status StandbyRewind::ReadChanges(std::vector<kv::Span> spans, const TakeChanges& take) const {
  return local_.Read(std::move(spans), fork_, end_, [&](sql::CopiedRecords& page, const std::string&) {
    if (page.empty()) return OkStatus();
    kv::Batch read;
    for (const auto& record : page) read.Get(record.first);
    RETURN_IF_ERROR(sources_.database.Begin({.read_at = fork_})->Run(context_, read));
    sql::CopiedRecords former;
    size_t next = 0;
    for (const auto& [key, value] : page) {
      const std::optional<std::string>& before = std::get<kv::GetResponse>(read.responses[next++]).value;
      if (before != value) former.emplace(key, before);
    }
    return former.empty() ? OkStatus() : take(former, page);
  });
}

Status StandbyRewind::Survey() {
  end_ = {sources_.database.Now().wall_ns + sources_.clock_offset_max.count(), 0};
  catalog_.clear();
  lost_rows_.clear();
  ASSIGN_OR_RETURN(const sql::CopiedRecords at_fork, local_.ReadCatalog({}, fork_));
  AddressedSpans addressed;
  RETURN_IF_ERROR(addressed.Apply(at_fork));
  spans_ = addressed.Sorted();
  RETURN_IF_ERROR(ReadChanges(sql::CopiedCatalogSpans(), [&](const auto& former, const auto& present) -> Status {
    for (const auto& record : former) {
      const std::optional<std::string>& now = present.at(record.first);
      ASSIGN_OR_RETURN(const std::string before, sql::ComparableRecord(record.first, record.second.value_or("")));
      ASSIGN_OR_RETURN(const std::string after, sql::ComparableRecord(record.first, now.value_or("")));
      if (before != after || !now || !record.second) catalog_.insert(record);
    }
    return addressed.Apply(present);
  }));
  // Dropped spans are erased later, and the new primary may use the IDs of the created ones.
  if (addressed.Sorted() != spans_)
    return CannotRewind("the lost commits have created, dropped or rewritten a table or an index");
  for (const auto& [key, value] : at_fork) {
    if (!value || !sql::AllDescriptors().Contains(key)) continue;
    ASSIGN_OR_RETURN(const sql::TableDescriptor relation, sql::DecodeDescriptor(*value));
    if (relation.kind == sql::RelationKind::kTable && !relation.temporary) RETURN_IF_ERROR(CountRows(relation));
  }
  ASSIGN_OR_RETURN(const sql::CopiedRecords present, local_.ReadCatalog({}, end_));
  for (const auto& [key, value] : present) {
    if (!value || !sql::AllDescriptors().Contains(key)) continue;
    ASSIGN_OR_RETURN(const sql::TableDescriptor relation, sql::DecodeDescriptor(*value));
    if (relation.change) return CannotRewind("a schema change of " + relation.name + " is unfinished");
  }
  return OkStatus();
}

Status StandbyRewind::CountRows(const sql::TableDescriptor& table) {
  constexpr size_t kKeysMax = 100;
  std::string prefix(kv::kTableDataStart);
  sql::AppendIndexPrefix(prefix, table.storage.value(), table.primary_index);
  return ReadChanges({{prefix, ordered::PrefixEnd(prefix)}}, [&](const auto& former, const auto& present) -> Status {
    ASSIGN_OR_RETURN(const sql::AccessPtr access, sources_.catalog.FindAccess(context_));
    std::vector<sql::TablePtr> tables(1);
    ASSIGN_OR_RETURN(tables[0], services::ReadTable(context_, sources_.database, *access, table.id));
    if (!tables[0]) return CannotRewind("the table " + table.name + " was dropped");
    const auto show = sql::NewKeyPrinter(tables, *access, sql::kRoleOid);
    LostRows& rows = lost_rows_[services::QualifiedName(*tables[0]) + " (OID " + ToString(tables[0]->id()) + ")"];
    for (const auto& record : former) {
      ++(!record.second ? rows.inserted : present.at(record.first) ? rows.updated : rows.deleted);
      const sql::Datum key = rows.keys.size() < kKeysMax ? show(record.first) : sql::Datum();
      if (!key.is_null()) rows.keys.emplace_back(key.as_bytes());
    }
    return OkStatus();
  });
}

Status StandbyRewind::CheckEquals(const StandbySource& primary, Timestamp promoted) const {
  std::vector<kv::Span> spans = sql::CopiedCatalogSpans();
  spans.insert(spans.end(), spans_.begin(), spans_.end());
  ASSIGN_OR_RETURN(const StandbyResponse own, local_.Ask({StandbyRequest::Kind::kDigest, {}, fork_, spans}));
  ASSIGN_OR_RETURN(const StandbyResponse other, primary.Ask({StandbyRequest::Kind::kDigest, {}, promoted, spans}));
  return own.digests == other.digests ? OkStatus() : CannotRewind("the clusters no longer have a common state");
}

Status StandbyRewind::Apply(const sql::StandbyCatalog::Also& also) const {
  return sql::StandbyCatalog(context_, sources_.catalog).Apply(catalog_, [&](kv::Txn& txn) {
    RETURN_IF_ERROR(ReadChanges(spans_, [&](const sql::CopiedRecords& former, const sql::CopiedRecords&) {
      kv::Batch write;
      for (const auto& [key, value] : former) value ? write.PutEntry(key, *value) : write.DeleteEntry(key);
      return txn.Run(context_, write);
    }));
    return also(txn);
  });
}

}  // namespace orrery::replication
