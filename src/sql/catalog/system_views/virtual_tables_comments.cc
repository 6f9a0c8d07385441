// pg_description: what COMMENT ON has said of the present database's objects.
#include <algorithm>

#include "sql/catalog/object_oids.h"
#include "sql/catalog/system_views/user_routines.h"
#include "sql/catalog/system_views/virtual_tables.h"
#include "sql/catalog/writers/comments.h"

namespace orrery::sql {

namespace {

void Descriptions(const CatalogView& view, std::vector<Row>& rows) {
  const auto add = [&](int64_t object, uint32_t class_oid, uint32_t part, const std::string& text) {
    rows.push_back({Datum::Int(object), Datum::Int(class_oid), Datum::Int(part), Text(text)});
  };
  for (const CatalogReader::Comment& comment : view.comments)
    if (comment.class_oid != kDatabaseClass)
      add(int64_t(comment.object.value()), comment.class_oid, comment.part, comment.text);
  // What initdb says of it: dumps take a schema `public` without that for one whose comment was taken away.
  ForSchemas(view, [&](const SchemaDescriptor& schema) {
    const auto is_of_it = [&](const CatalogReader::Comment& c) {
      return c.class_oid == kSchemaClass && c.object == schema.schema;
    };
    if (schema.name == "public" && std::none_of(view.comments.begin(), view.comments.end(), is_of_it))
      add(int64_t(schema.schema.value()), kSchemaClass, 0, "standard public schema");
  });
  for (const TablePtr& table : view.tables) {
    for (const CheckDescriptor& check : table->descriptor.checks) {
      if (!check.comment.empty())
        add(view.relations().OidOf(HashedObject::kCheck, *table, check.name), kConstraintClass, 0, check.comment);
    }
  }
  for (const CatalogReader::Comment& comment : CommentsOfRoutines(*view.access, view.database, view.relations()))
    add(int64_t(comment.object.value()), comment.class_oid, 0, comment.text);
}

constexpr FindingColumn kByObject[] = {{"objoid", FindingColumn::By::kPart}};
constexpr RowMaker kCommentMakers[] = {{"pg_catalog.pg_description", kTables, &Descriptions, kByObject}};

}  // namespace

std::span<const RowMaker> CommentRowMakers() { return kCommentMakers; }

}  // namespace orrery::sql
