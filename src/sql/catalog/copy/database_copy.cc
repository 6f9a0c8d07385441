#include "sql/catalog/copy/database_copy.h"

#include <algorithm>
#include <utility>

#include "orrery/base/wire.h"
#include "orrery/sql/catalog/names.h"
#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/types/text_search.h"
#include "sql/catalog/records.h"
#include "sql/catalog/restore/cluster_restore.h"
#include "sql/catalog/restore/shared_types.h"
#include "sql/catalog/writers/access_writer.h"
#include "sql/catalog/writers/comments.h"
#include "sql/catalog/writers/descriptor_writer.h"
#include "sql/catalog/writers/residency.h"

namespace orrery::sql {

namespace {

constexpr size_t kCopiedRecordsTogether = 1000;

// Whether a row's keys, its partition or its parent row depend on the number in a reg* column.
bool PlacesRowsBy(const BackedUpCatalog& source, const TableDescriptor& table, const ColumnDescriptor& column) {
  // An expression is taken to use a text search configuration, and not its number.
  const auto in_expression = [&](const std::string& sql) {
    return !sql.empty() && column.type != kRegconfig && UsesColumn(sql, column.name);
  };
  const auto in_part = [&](const IndexPart& part) {
    return part.column_id == column.id || in_expression(part.expression_sql);
  };
  const auto in_index = [&](const IndexDescriptor& index) { return std::ranges::any_of(index.parts, in_part); };
  const auto in_key = [&](const ForeignKeyDescriptor& key) { return std::ranges::count(key.columns, column.id) > 0; };
  if (std::ranges::count(table.primary_key, column.id, &KeyColumn::column_id) > 0 ||
      std::ranges::any_of(table.indexes, in_index) || std::ranges::any_of(table.foreign_keys, in_key) ||
      std::ranges::any_of(table.partition_key, in_part))
    return true;
  const TableDescriptor* const parent = table.is_partition ? source.Find(table.parents[0]) : nullptr;
  if (parent == nullptr) return false;
  const auto inherited = std::ranges::find(parent->columns, column.name, &ColumnDescriptor::name);
  return inherited != parent->columns.end() && PlacesRowsBy(source, *parent, *inherited);
}

Status TranslateBounds(const ValueTranslation& values, const TableDescriptor& table,
                       std::vector<PartitionValue>& bounds) {
  for (size_t i = 0; i < bounds.size(); ++i) {
    const IndexPart& part = table.partition_key[i % table.partition_key.size()];
    const auto column = std::ranges::find(table.columns, part.column_id, &ColumnDescriptor::id);
    const Oid type = column != table.columns.end() ? column->type : part.type;
    if (bounds[i].kind != PartitionValue::Kind::kValue || !values.Affects(type)) continue;
    ASSIGN_OR_RETURN(bounds[i].tuple, values.TranslateTuple({{1, {type, true}}}, bounds[i].tuple));
  }
  return OkStatus();
}

}  // namespace

DatabaseCopy::DatabaseCopy(const DdlContext& ddl, const BackedUpCatalog& source, DescriptorId database,
                           AccessPtr present, RestoreResult& result)
    : ddl_(ddl),
      source_(source),
      catalog_(source.catalogs.Of(database)),
      result_(result),
      rights_(source, std::move(present), ddl.scope.role(), result) {
  const AccessPtr names = source.catalogs.View(database);
  for (const TableDescriptor& relation : source.relations) {
    if (names->FindSchema(relation.schema) == nullptr) continue;
    for (const IndexDescriptor& index : DropUnfinishedIndexes(relations_.emplace_back(relation)))
      result_.notices.push_back("index " + index.name + ": it was not finished");
    CollectIds(relations_.back(), old_ids_);
    rights_.AddOwner(OwnerOf(relation));
  }
  CollectIds(*catalog_, old_ids_);
  for (const SchemaDescriptor& schema : catalog_->schemas) rights_.AddOwner(RightsOf(*names, schema.schema).owner);
  for (const TypeDescriptor& type : catalog_->types) rights_.AddOwner(type.owner);
  for (const RoutinePtr& routine : RoutinesOf(*names)) rights_.AddOwner(routine->owner);
  const ClusterDescriptor& cluster = names->cluster();
  shares_types_ =
      std::ranges::count(cluster.is_divided ? cluster.sharing : SharingDatabases(*source.access, relations_),
                         database) > 0;
}

StatusOr<DescriptorId> DatabaseCopy::AllocateIds() {
  ASSIGN_OR_RETURN(const DescriptorId first, ddl_.scope.NewId(ddl_.context, old_ids_.size() + 1));
  UseIdsOf(DescriptorId(first.value() + old_ids_.size()));
  return copy_;
}

void DatabaseCopy::UseIdsOf(DescriptorId copy) {
  copy_ = copy;
  ids_ = Renumbering({{catalog_->database, copy}});
  ids_.Assign(old_ids_, DescriptorId(copy.value() - old_ids_.size()));
  values_ = std::make_shared<const ValueTranslation>(*catalog_, ids_);
}

Status DatabaseCopy::Flush(size_t requests) {
  if (write_.requests.size() < requests) return OkStatus();
  RETURN_IF_ERROR(ddl_.scope.txn()->Run(ddl_.context, write_));
  write_.Clear();
  return OkStatus();
}

std::vector<SchemaDescriptor> DatabaseCopy::SettledSchemas() {
  const AccessPtr names = source_.catalogs.View(catalog_->database);
  std::vector<SchemaDescriptor> out;
  for (SchemaDescriptor schema : catalog_->schemas) {
    if (!schema.database && schema.owner == 0 && !schema.grants) continue;
    SchemaRights before = RightsOf(*names, schema.schema);
    schema.owner = rights_.OwnerNow(before.owner);
    if (!before.is_unchanged) schema.grants = Grants{std::move(before.grants)};
    rights_.SettleGrants(schema.grants);
    out.push_back(std::move(schema));
  }
  return out;
}

Status DatabaseCopy::WriteSchemas() {
  AccessDescriptor objects{.schemas = SettledSchemas()};
  ids_.Apply(objects);
  for (const SchemaDescriptor& schema : objects.schemas)
    if (schema.database) write_.Put(NamespaceKey(copy_, schema.name), wire::Encode(NamespaceRecord{schema.schema, {}}));
  RETURN_IF_ERROR(Flush(1));
  return AccessWriter(ddl_).Publish({nullptr, {{copy_, MakeDatabaseCatalog(copy_, std::move(objects))}}});
}

AccessDescriptor DatabaseCopy::SettledDescriptor() {
  const AccessDescriptor& source = catalog_->descriptor;
  AccessDescriptor out{.schemas = SettledSchemas(),
                       .extensions = source.extensions,
                       .collations = source.collations,
                       .built_ins = source.built_ins,
                       .publications = source.publications};
  for (const DefaultGrants& rule : source.defaults) {
    std::optional<Grants> grants = rule.grants;
    rights_.SettleGrants(grants);
    if (grants && rights_.Exists(rule.role))
      out.defaults.push_back({rights_.OwnerNow(rule.role), rule.schema, rule.kind, *grants});
  }
  for (ExtensionDescriptor& extension : out.extensions) extension.owner = rights_.OwnerNow(extension.owner);
  std::erase_if(out.collations, [&](const CollationDescriptor& one) { return !ids_.Has(one.schema); });
  for (CollationDescriptor& collation : out.collations) collation.owner = rights_.OwnerNow(collation.owner);
  for (BuiltInGrants& built_in : out.built_ins) rights_.SettleGrants(built_in.grants);
  for (PublicationDescriptor& publication : out.publications) {
    publication.owner = rights_.OwnerNow(publication.owner);
    std::erase_if(publication.members, [&](const PublicationMember& member) { return !ids_.Has(member.object); });
  }
  return out;
}

DatabaseCatalogPtr DatabaseCopy::CopyCatalog() {
  AccessDescriptor objects = SettledDescriptor();
  ids_.Apply(objects);
  const auto copied = [&](auto object) {
    ids_.Apply(object);
    object.owner = rights_.OwnerNow(object.owner);
    rights_.SettleGrants(object.grants);
    return object;
  };
  std::vector<TypeDescriptor> types;
  for (const TypeDescriptor& type : catalog_->types) types.push_back(copied(type));
  std::vector<RoutinePtr> routines;
  for (const RoutinePtr& routine : RoutinesOf(catalog_->descriptor))
    routines.push_back(MakeRoutine(copied(rights_.WithoutMissingDefiner(*routine))));
  AddRoutines(objects, std::move(routines));
  return MakeDatabaseCatalog(copy_, std::move(objects), std::move(types));
}

ValueTranslation::Columns DatabaseCopy::ColumnsToTranslate(const TableDescriptor& relation) {
  ValueTranslation::Columns columns;
  for (const ColumnDescriptor& column : relation.columns) {
    if (relation.kind == RelationKind::kView || !values_->Affects(column.type)) continue;
    const bool keeps = values_->HasReferences(column.type) && PlacesRowsBy(source_, relation, column);
    if (keeps)
      result_.notices.push_back("column " + relation.name + "." + column.name +
                                ": it is part of a key, so its values keep the OIDs of the original objects");
    columns[column.id] = {column.type, keeps};
  }
  return columns;
}

StatusOr<TableDescriptor> DatabaseCopy::CopyRelation(TableDescriptor relation,
                                                     const ValueTranslation::Columns& columns) {
  for (ColumnDescriptor& column : relation.columns) {
    if (!column.missing || !columns.contains(column.id)) continue;
    ASSIGN_OR_RETURN(column.missing, values_->TranslateTuple(columns, *column.missing));
  }
  for (ChildTable& child : relation.children) {
    RETURN_IF_ERROR(TranslateBounds(*values_, relation, child.bound.values));
    RETURN_IF_ERROR(TranslateBounds(*values_, relation, child.bound.end));
  }
  // Temporary tables are not copied.
  std::erase_if(relation.children, [&](const ChildTable& child) { return !ids_.Has(child.id); });
  std::erase_if(relation.referenced_by, [&](const ReferenceDescriptor& user) { return !ids_.Has(user.child); });
  ids_.Apply(relation);
  rights_.Settle(relation);
  if (shares_types_) RETURN_IF_ERROR(rights_.CheckTypes(relation));
  RETURN_IF_ERROR(DescriptorWriter(ddl_).CheckClusterVersion(relation));
  return relation;
}

Status DatabaseCopy::WriteObjects(const std::string& name, const std::map<DescriptorId, DescriptorId>& storages) {
  ASSIGN_OR_RETURN(const AccessPtr empty, AccessWriter(ddl_).LockDatabase(copy_));
  const DatabaseCatalogPtr catalog = CopyCatalog();
  const auto key = [](const SchemaDescriptor& schema) { return std::pair(schema.schema, schema.name); };
  std::set<DescriptorId> present;
  CollectIds(*empty->database_catalog(), present);
  if (!std::ranges::equal(empty->schemas(), catalog->schemas, {}, key, key) ||
      present.lower_bound(copy_) != present.end())
    return {Code::kFailedPrecondition, "55000", "database \"" + name + "\" has been changed during the restore"};
  RETURN_IF_ERROR(AccessWriter(ddl_).Publish({nullptr, {{copy_, catalog}}}));
  for (const TableDescriptor& from : relations_) {
    ValueTranslation::Columns columns = ColumnsToTranslate(from);
    ASSIGN_OR_RETURN(TableDescriptor to, CopyRelation(from, columns));
    RETURN_IF_ERROR(PlaceStorage(ddl_, to));
    if (const auto former = storages.find(from.storage); former != storages.end()) to.storage = former->second;
    RETURN_IF_ERROR(DescriptorWriter(ddl_).WriteNames(nullptr, &to, write_));
    write_.Put(DescriptorKey(to.id), ddl_.changes.Encode(to));
    RETURN_IF_ERROR(Flush(kCopiedRecordsTogether));
    const std::string& schema = empty->FindSchema(to.schema)->name;
    const TablePtr table = MakeTable(std::move(to), schema);
    ddl_.changes.NoteCreated(table->id());
    ddl_.changes.Record({.before = nullptr, .after = table, .starts_empty = true});
    AddStorage(from, table, name, result_);
    if (!columns.empty()) result_.storages.back().translator = NewRowTranslator(values_, std::move(columns), table);
  }
  return WriteCommentsAndDependencies();
}

Status DatabaseCopy::WriteCommentsAndDependencies() {
  std::map<CommentId, std::string> comments;
  for (const SchemaDescriptor& schema : catalog_->schemas) {
    const std::string_view text = FirstComment(kSchemaClass, schema.schema);
    if (schema.database && !text.empty()) comments[{schema.schema, kSchemaClass, schema.schema, 0}] = text;
  }
  for (const CommentRecord& one : source_.comments) {
    const bool is_copied = ids_.Has(one.owner) && (ids_.Has(one.object) || one.object.value() < kFirstUserOid);
    if (one.database == catalog_->database && is_copied)
      comments[{one.owner, one.class_oid, one.object, one.part}] = one.text;
  }
  for (const auto& [old, text] : comments) {
    const CommentId id{ids_.New(old.owner), old.class_oid, ids_.New(old.object), old.part};
    write_.Put(CommentKey(id), wire::Encode(CommentRecord{text, copy_, id.class_oid, id.object, id.part, id.owner}));
    RETURN_IF_ERROR(Flush(kCopiedRecordsTogether));
  }
  for (const DependencyRecord& old : source_.dependencies) {
    if (!ids_.Has(old.dependent)) continue;
    const DependencyRecord record{ids_.New(old.needed), ids_.New(old.dependent), old.columns};
    write_.Put(DependencyKey(record.needed, record.dependent), wire::Encode(record));
    write_.Put(NeedKey(record.dependent, record.needed), wire::Encode(record));
    RETURN_IF_ERROR(Flush(kCopiedRecordsTogether));
  }
  return Flush(1);
}

Status DatabaseCopy::Register(DatabaseDescriptor database,
                              const std::function<void(std::vector<RoleDescriptor>&)>& change_roles) {
  ASSIGN_OR_RETURN(const AccessPtr access, AccessWriter(ddl_).FindClusterForChange());
  if (access->FindDatabase(database.name) != nullptr) return DatabaseExists(database.name);
  if (access->Find(database.owner) == nullptr) return RoleWasDropped(database.owner);
  ClusterDescriptor cluster = access->cluster();
  database.id = copy_;
  cluster.databases.push_back(std::move(database));
  if (shares_types_ && cluster.is_divided) cluster.sharing.push_back(copy_);
  std::vector<RoleDescriptor> roles = access->roles();
  if (change_roles) change_roles(roles);
  return AccessWriter(ddl_).Publish({MakeClusterCatalog(std::move(cluster), std::move(roles)), {}});
}

}  // namespace orrery::sql
