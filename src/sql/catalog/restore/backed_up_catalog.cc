#include "sql/catalog/restore/backed_up_catalog.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <set>
#include <utility>

#include "orrery/base/wire.h"
#include "orrery/kv/api/cold_keys.h"
#include "orrery/kv/api/residence.h"
#include "orrery/sql/catalog/routines.h"
#include "sql/catalog/object_oids.h"

namespace orrery::sql {

const TableDescriptor* BackedUpCatalog::Find(DescriptorId id) const {
  const auto before = [](const TableDescriptor& relation, DescriptorId wanted) { return relation.id < wanted; };
  const auto it = std::lower_bound(relations.begin(), relations.end(), id, before);
  return it == relations.end() || it->id != id ? nullptr : &*it;
}

const TableDescriptor* BackedUpCatalog::Find(DescriptorId schema, std::string_view name) const {
  for (const TableDescriptor& relation : relations)
    if (relation.schema == schema && relation.name == name) return &relation;
  return nullptr;
}

DescriptorId BackedUpCatalog::LastId() const {
  uint64_t last = 0;
  const auto note = [&](uint64_t id) {
    if (id < kHashedOids) last = std::max(last, id);  // others follow from these, or from names
  };
  const auto note_all = [&](const auto& parts) {
    for (const auto& part : parts) note(part.id.value());
  };
  for (const TableDescriptor& relation : relations) {
    constexpr uint64_t kIdsOfTable = 4;
    note(relation.id.value() + kIdsOfTable - 1);
    note(kv::InResidence({}, DescriptorId(relation.storage.value() & ~kv::kColdStorageBit)).value());
    note_all(relation.indexes);
    note_all(relation.foreign_keys);
    note_all(relation.policies);
    for (const TriggerDescriptor& trigger : relation.triggers) note(trigger.oid);
    for (const RuleDescriptor& rule : relation.rules) note(rule.oid);
    for (const StatisticsObject& object : relation.statistics) note(object.id.value());
  }
  for (const RoutinePtr& routine : RoutinesOf(*access))
    if (routine->kind != RoutineKind::kRowType) note(routine->id);
  for (const TypeDescriptor& type : access->types()) {
    for (const DescriptorId id : {type.id, type.array, type.relation}) note(id.value());
    for (const EnumLabel& label : type.labels) note(label.oid);
    for (const DomainCheck& check : type.checks) note(check.oid);
  }
  for (const RoleDescriptor& role : access->roles()) note(role.id);
  for (const SchemaDescriptor& schema : access->schemas()) note(schema.schema.value());
  for (const ExtensionDescriptor& extension : access->descriptor().extensions) note(extension.id);
  note_all(access->descriptor().collations);
  note_all(access->descriptor().subscriptions);
  note_all(access->descriptor().publications);
  for (const PublicationDescriptor& publication : access->descriptor().publications) {
    note_all(publication.members);
    for (const PublicationMember& member : publication.members) note(member.object.value());
  }
  note_all(access->databases());
  return DescriptorId(last);
}

namespace {

template <class Record>
Status Append(std::string_view bytes, std::string_view what, std::vector<Record>& out) {
  return wire::Decode(bytes, out.emplace_back()).Annotate(what);
}

class ImageReader {
 public:
  Status Read(std::string_view key, std::string_view value) {
    if (descriptors_.Contains(key)) {
      ASSIGN_OR_RETURN(TableDescriptor relation, DecodeDescriptor(value));
      const bool stays = relation.state == DescriptorState::kPublic && !relation.temporary;
      if (stays) out_.relations.push_back(std::move(relation));
      else gone_.insert(relation.id);
      return OkStatus();
    }
    if (extension_files_.Contains(key)) out_.extension_files.emplace_back(key, value);
    if (comments_.Contains(key)) return Append(value, "comment", out_.comments);
    if (dependencies_.Contains(key)) return Append(value, "dependency", out_.dependencies);
    return catalogs_.Add(key,
                         value);  // it ignores names, which objects have themselves, and the dependencies once more
  }

  BackedUpCatalog Take() {
    const auto is_gone = [&](DescriptorId id) { return gone_.contains(id); };
    std::erase_if(out_.comments, [&](const CommentRecord& c) { return is_gone(c.owner) || is_gone(c.object); });
    std::erase_if(out_.dependencies,
                  [&](const DependencyRecord& d) { return is_gone(d.needed) || is_gone(d.dependent); });
    out_.catalogs = catalogs_.Take();
    for (auto& [id, catalog] : out_.catalogs.databases) {
      AccessDescriptor objects = catalog->descriptor;
      const auto is_temporary = [&](const auto& object) {
        return object.schema.value() >= kFirstUserOid &&
               std::ranges::count(objects.schemas, object.schema, &SchemaDescriptor::schema) == 0;
      };
      ChangeRoutines(objects, [&](const RoutinePtr& routine) { return is_temporary(*routine) ? nullptr : routine; });
      std::vector<TypeDescriptor> types = catalog->types;
      std::erase_if(types, is_temporary);
      catalog = MakeDatabaseCatalog(id, std::move(objects), std::move(types));
    }
    out_.access = out_.catalogs.View(kAllDatabases);
    std::sort(out_.relations.begin(), out_.relations.end(),
              [](const TableDescriptor& a, const TableDescriptor& b) { return a.id < b.id; });
    return std::move(out_);
  }

 private:
  const kv::Span descriptors_ = AllDescriptors();
  const kv::Span comments_ = AllComments();
  const kv::Span dependencies_ = AllNeeds();
  const kv::Span extension_files_ = AllExtensionFiles();
  CatalogRecords catalogs_;
  std::set<DescriptorId> gone_;
  BackedUpCatalog out_;
};

}  // namespace

StatusOr<BackedUpCatalog> ReadImage(const CatalogImage& image) {
  ImageReader reader;
  auto record = image.records.Begin();
  while (record.Next()) RETURN_IF_ERROR(reader.Read(record.key(), record.value()).Annotate("catalog of the backup"));
  if (record.malformed()) return DataLossError("catalog of the backup: malformed block");
  return reader.Take();
}

std::vector<IndexDescriptor> DropUnfinishedIndexes(TableDescriptor& table) {
  const auto is_finished = [](const IndexDescriptor& index) { return index.state == IndexState::kPublic; };
  const auto first = std::stable_partition(table.indexes.begin(), table.indexes.end(), is_finished);
  std::vector<IndexDescriptor> out(std::make_move_iterator(first), std::make_move_iterator(table.indexes.end()));
  table.indexes.erase(first, table.indexes.end());
  table.change.reset();  // its job is not restored
  return out;
}

}  // namespace orrery::sql
