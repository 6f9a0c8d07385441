#include "orrery/sql/catalog/past_types.h"

#include <memory>
#include <string_view>
#include <utility>

#include "orrery/base/wire.h"
#include "orrery/sql/catalog/type_names.h"
#include "orrery/sql/types/user_types.h"
#include "sql/catalog/catalog_impl.h"
#include "sql/catalog/records.h"

namespace orrery::sql {
namespace {

// The process has one version of each type, the latest; a dropped one may have to be registered again.
void MarkAsDifferent(const TypeDescriptor& then, const Access& present) {
  const auto oid = Oid(then.id.value());
  if (FindUserType(oid) == nullptr) {
    const SchemaDescriptor* const schema = present.FindSchema(then.schema);
    RegisterUserType(MakeUserType(then, schema != nullptr ? std::string_view(schema->name) : std::string_view()));
    if (present.FindType(then.id) == nullptr) ForgetUserType(oid);
  }
  if (const UserType* const known = FindUserType(oid)) known->is_changing.store(true);
}

}  // namespace

Status PastTypes::Read(const runtime::Context& context, DescriptorId database) {
  kv::Batch read;
  read.Scan(TypeRecords(kAllDatabases));  // the catalog may have been undivided then
  read.Scan(database == kAllDatabases ? AllDividedTypeRecords() : TypeRecords(database));
  RETURN_IF_ERROR(then_.Run(context, read));
  std::vector<TypeDescriptor> types;
  for (const kv::Response& response : read.responses) {
    for (auto row = std::get<kv::ScanResponse>(response).rows.Begin(); row.Next();)
      RETURN_IF_ERROR(wire::Decode(row.value(), types.emplace_back()).Annotate("type descriptor"));
  }
  types_ = std::move(types);
  return OkStatus();
}

StatusOr<AccessPtr> PastTypes::Find(const runtime::Context& context, AccessPtr present) {
  if (present == present_) return combined_;
  if (!types_) RETURN_IF_ERROR(Read(context, present->database_catalog()->database));
  std::vector<TypeDescriptor> types = types_.value_or(std::vector<TypeDescriptor>());
  for (TypeDescriptor& then : types) {
    const TypeDescriptor* const now = present->FindType(then.id);
    if (now == nullptr || now->version != then.version) MarkAsDifferent(then, *present);
    if (now == nullptr) continue;
    then.owner = now->owner;
    then.grants = now->grants;
  }
  combined_ = present->WithObjects(present->descriptor(), std::move(types));
  present_ = std::move(present);
  return combined_;
}

}  // namespace orrery::sql
