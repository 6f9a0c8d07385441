// pg_depend: the results of DependencyLister under PostgreSQL's OIDs.
#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "orrery/sql/catalog/row_types.h"
#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/types/administrative_functions.h"
#include "orrery/sql/types/extensions.h"
#include "orrery/sql/types/user_types.h"
#include "sql/catalog/deparse/definitions.h"
#include "sql/catalog/dependencies/dependency_lister.h"
#include "sql/catalog/object_oids.h"
#include "sql/catalog/relations.h"
#include "sql/catalog/system_views/described_objects.h"
#include "sql/catalog/system_views/user_routines.h"
#include "sql/catalog/system_views/virtual_tables.h"
#include "sql/catalog/writers/comments.h"

namespace orrery::sql {
namespace {

class DependRows {
 public:
  DependRows(const CatalogView& view, std::vector<Row>& rows)
      : view_(view), relations_(view.relations()), rows_(rows) {}

  void Add(const std::vector<ObjectDependency>& edges) {
    for (const ObjectDependency& edge : edges) {
      const std::optional<DescribedObject> dependent = Shown(edge.dependent), referenced = Shown(edge.referenced);
      if (dependent && referenced) Add(*dependent, *referenced, edge.type);
    }
  }

  // The server's own objects appear as members of an extension, so that pg_dump leaves them out.
  void AddBuiltIn() {
    const auto add = [&](Oid catalog, Oid object) {
      Add({catalog, object}, {kExtensionClass, kFirstExtensionOid}, DependencyType::kExtension);
    };
    add(kLanguages, kPlpgsqlLanguageOid);
    add(kSchemaClass, Oid(kOrrerySchemaId.value()));
    for (const TablePtr& table : view_.virtual_tables)
      if (table->descriptor.schema == kOrrerySchemaId) add(kRelationClass, TableOid(*table));
    for (const Function* const function : view_.functions.functions())
      if (IsAdministrative(function->oid)) add(kPgProcClass, function->oid);
  }

  // A composite type also has a row in pg_class.
  void AddCompositeTypes() {
    for (const TypeDescriptor& type : view_.access->types()) {
      const SchemaDescriptor* const schema = view_.access->FindSchema(type.schema);
      if (type.kind != UserTypeKind::kComposite || schema == nullptr || schema->database != view_.database) continue;
      Add({kRelationClass, Oid(type.relation.value())}, {kTypeClass, Oid(type.id.value())}, DependencyType::kInternal);
    }
  }

 private:
  using enum ObjectClass;
  static constexpr Oid kDefaults = 2604, kLanguages = 2612, kRules = 2618, kCollations = 3456;

  void Add(const DescribedObject& object, const DescribedObject& on, DependencyType type) {
    rows_.push_back({Datum::Int(object.class_oid), Datum::Int(object.object), Datum::Int(object.part),
                     Datum::Int(on.class_oid), Datum::Int(on.object), Datum::Int(on.part), Char(char(type))});
  }

  DescribedObject ShownIn(const Table& table, ObjectAddress object) const {
    const Oid index = object.part != 0 ? object.part : PrimaryKeyOid(table);
    switch (object.kind) {
      case kDefault: return {kDefaults, relations_.OidOf(HashedObject::kDefault, table, std::to_string(object.part))};
      case kCheck:
        return {kConstraintClass,
                relations_.OidOf(HashedObject::kCheck, table, table.descriptor.checks[object.part].name)};
      case kKey: return {kConstraintClass, index};
      case kIndex: return {kRelationClass, index};
      case kForeignKey: return {kConstraintClass, object.part};
      case kPolicy: return {kPolicyClass, object.part};
      case kTrigger: return {kPgTriggerClass, object.part};
      case kStatistics: return {kStatisticsObjectClass, object.part};
      case kRule: return {kRules, object.part != 0 ? object.part : RuleOid(table)};
      default: return {kRelationClass, object.oid(), object.part};
    }
  }

  // Absent if the object no longer exists.
  std::optional<DescribedObject> Shown(ObjectAddress object) const {
    const Access& access = *view_.access;
    switch (object.kind) {
      case kSchema: return DescribedObject{kSchemaClass, object.oid()};
      case kExtension: return DescribedObject{kExtensionClass, object.oid()};
      case kCollation: return DescribedObject{kCollations, object.oid()};
      case kType: return DescribedObject{kTypeClass, object.oid()};
      case kDomainCheck: return DescribedObject{kConstraintClass, object.part};
      case kRoutine:
        if (const RoutinePtr routine = FindRoutine(access, object.oid()))
          return DescribedObject{CatalogOfRoutine(*routine), routine->id};
        break;
      case kAttribute:
        if (const TypeDescriptor* const type = access.FindType(object.id))
          return DescribedObject{kRelationClass, Oid(type->relation.value()), object.part};
        break;
      case kPublicationTable: {
        const auto publication =
            std::ranges::find(access.descriptor().publications, object.id, &PublicationDescriptor::id);
        const auto member =
            std::ranges::find(publication->members, DescriptorId(object.part), &PublicationMember::object);
        return DescribedObject{kPublicationTableClass, Oid(member->id.value())};
      }
      default:
        if (const Table* const table = relations_.FindTable(object.id)) return ShownIn(*table, object);
        if (relations_.Find(object.oid()) != nullptr) return DescribedObject{kRelationClass, object.oid()};  // an index
    }
    return std::nullopt;
  }

  const CatalogView& view_;
  const Relations& relations_;
  std::vector<Row>& rows_;
};

}  // namespace

void PgDepend(const CatalogView& view, std::vector<Row>& rows) {
  DependRows out(view, rows);
  DependencyLister lister(*view.access, {.database = view.database});
  std::multimap<DescriptorId, const CatalogReader::Dependency*> records;
  for (const CatalogReader::Dependency& record : view.dependencies) records.emplace(record.dependent, &record);
  for (const std::vector<TablePtr>* const relations : {&view.tables, &view.sequences}) {
    for (const TablePtr& relation : *relations) {
      // pg_describe_object() must find the row type.
      if (!relation->is_sequence() && FindUserType(RowTypeOf(relation->id())) == nullptr) KnowRowType(*relation);
      lister.AddReferences(relation->descriptor);
      lister.AddStructure(relation->descriptor);
      for (auto [record, end] = records.equal_range(relation->id()); record != end; ++record)
        if (!relation->descriptor.view.query_sql.empty()) lister.AddViewRecord(*record->second);
      out.Add(lister.Take());
    }
  }
  lister.AddDatabaseObjects();
  out.Add(lister.Take());
  out.AddCompositeTypes();
  out.AddBuiltIn();
}

}  // namespace orrery::sql
