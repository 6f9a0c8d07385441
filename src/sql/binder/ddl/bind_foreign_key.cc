// FOREIGN KEY constraints of CREATE and ALTER TABLE.
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/ddl/ddl_binder.h"

namespace orrery::sql {

namespace {

ForeignKeyAction ActionOf(char letter) {
  switch (letter) {
    case 'r': return ForeignKeyAction::kRestrict;
    case 'c': return ForeignKeyAction::kCascade;
    case 'n': return ForeignKeyAction::kSetNull;
    case 'd': return ForeignKeyAction::kSetDefault;
    default: return ForeignKeyAction::kNoAction;
  }
}

}  // namespace

StatusOr<AddForeignKeyCommand> DdlBinder::ForeignKeyOf(const ParsedConstraint& constraint) const {
  const ParsedForeignKey& key = constraint.foreign_key;
  RETURN_IF_ERROR(catalog_.CheckDatabase(key.parent));
  AddForeignKeyCommand out;
  out.name = constraint.name;
  out.columns = key.columns;
  out.parent_schema = key.parent.schema;
  out.parent = key.parent.name;
  out.parent_columns = key.parent_columns;
  out.set_columns = key.set_columns;
  out.options.on_update = ActionOf(key.on_update);
  out.options.on_delete = ActionOf(key.on_delete);
  out.options.match_full = key.match_full;
  out.options.deferrable = key.deferrable;
  out.options.initially_deferred = key.initially_deferred;
  out.options.not_valid = key.not_valid;
  return out;
}

}  // namespace orrery::sql
