#include "sql/catalog/txn/catalog_scope.h"

#include <cstdint>
#include <string_view>
#include <utility>

#include "orrery/kv/api/errors.h"
#include "orrery/kv/client/database.h"

namespace orrery::sql {

Status CatalogScope::CheckHasNames() const {
  if (catalog_.has_names()) return OkStatus();
  return Status(Code::kFailedPrecondition, "55000",
                "databases, schemas, types and comments have to wait until every node runs this release")
      .WithHint("A node of an older release would not find what is in them.");
}

// The four ids of a table are its own, those of its primary key's index and constraint, and a spare one.
StatusOr<DescriptorId> CatalogScope::NewId(const runtime::Context& context, uint64_t count) {
  ASSIGN_OR_RETURN(const uint64_t n, catalog_.db().AllocateIds(context, kv::kNextDescriptorId, count));
  return DescriptorId(kFirstUserDescriptorId + n - 1);
}

bool CatalogScope::IsTemporary(std::string_view schema) const {
  return temporary_ != nullptr && (schema == "pg_temp" || schema == temporary_->name);
}

void CatalogScope::NoteTemporaryUse(const Table& table) {
  if (!table.descriptor.temporary || temporary_ == nullptr || table.descriptor.schema != temporary_->id) return;
  used_temporary_ = true;
  if (table.descriptor.on_commit == OnCommit::kDeleteRows) temporary_->to_empty.insert(table.id());
}

const Access& CatalogScope::CommittedNames() const {
  if (!names_) {
    auto found = catalog_.FindAccessIn(catalog_.context(), database_);
    names_ = found.ok() ? std::move(*found) : InitialAccess();
  }
  return *names_;
}

StatusOr<KvBlock> CatalogScope::ScanForView(const runtime::Context& context, const kv::Span& span) const {
  return ScanCatalog(context, catalog_.db(), span, [&](kv::Batch& read) {
    return txn_ != nullptr ? txn_->Run(context, read) : catalog_.db().Read(context, read);
  });
}

}  // namespace orrery::sql
