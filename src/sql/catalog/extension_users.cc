#include "orrery/sql/catalog/extension_users.h"

#include <cctype>
#include <string_view>

#include "orrery/sql/catalog/privilege_rules.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/extensions.h"
#include "orrery/sql/types/functions.h"
#include "orrery/sql/types/stored_objects.h"

namespace orrery::sql {
namespace {

// Whether the expression calls a function of that name.
bool Calls(std::string_view sql, std::string_view function) {
  const auto is_name = [](char c) { return c == '_' || std::isalnum(uint8_t(c)) != 0; };
  for (size_t at = sql.find(function); at != std::string_view::npos; at = sql.find(function, at + 1)) {
    const size_t end = at + function.size();
    if ((at == 0 || !is_name(sql[at - 1])) && end < sql.size() && sql[end] == '(') return true;
  }
  return false;
}

}  // namespace

uint32_t ExtensionBitsOf(const Access& access, DescriptorId database) {
  uint32_t bits = 0;
  for (const ExtensionDescriptor& extension : access.descriptor().extensions) {
    const BuiltinExtension* const builtin = FindBuiltinExtension(extension.name);
    if (builtin != nullptr && extension.database == database) bits |= builtin->bit;
  }
  return bits;
}

std::vector<std::string> UsersOfExtension(const ExtensionDescriptor& extension, const std::vector<TablePtr>& tables) {
  std::vector<std::string> users;
  const BuiltinExtension* const builtin = FindBuiltinExtension(extension.name);
  if (builtin == nullptr || builtin->bit == 0) return users;
  std::vector<std::string_view> functions;
  const auto catalog = BuildFunctionCatalog({}, builtin->bit);
  for (const Function* function : catalog->functions())
    if (function->oid >= kExtensionFunctionOids && function->oid < kExtensionFunctionOidsEnd)
      functions.push_back(function->name);
  for (const TablePtr& table : tables) {
    const auto look = [&](std::string_view sql, const std::string& what) {
      const std::string object = what.empty() ? std::string(KindName(*table)) : what + " of table";
      for (const std::string_view function : functions) {
        if (!Calls(sql, function)) continue;
        users.push_back(object + " " + table->name() + " depends on function " + std::string(function));
        return;
      }
      if (NamesExtension(sql, extension.name))
        users.push_back(object + " " + table->name() + " depends on extension " + extension.name);
    };
    for (const ColumnDescriptor& column : table->columns()) {
      const Oid type = BaseTypeOf(column.type);
      if (ExtensionOfType(type) == extension.name)
        users.push_back("column " + column.name + " of table " + table->name() + " depends on type " + extension.name);
      if (column.default_sql) look(*column.default_sql, "default value for column " + column.name);
    }
    look(table->descriptor.view.query_sql, "");
    for (const PolicyDescriptor& policy : table->descriptor.policies)
      look(policy.using_sql + " " + policy.with_check_sql, "policy " + policy.name);
    for (const CheckDescriptor& check : table->descriptor.checks) look(check.sql, "constraint " + check.name);
    for (const Table::Index& index : table->indexes) {
      look(index.descriptor.predicate_sql, "index " + index.descriptor.name);
      for (const IndexPart& part : index.descriptor.parts) {
        look(part.expression_sql, "index " + index.descriptor.name);
        if (extension.name == "intarray" && part.operator_class.find("__int") != std::string::npos)
          users.push_back("index " + index.descriptor.name + " depends on operator class " + part.operator_class);
        if (extension.name == "pg_trgm" && part.operator_class == "gin_trgm_ops")
          users.push_back("index " + index.descriptor.name +
                          " depends on operator class gin_trgm_ops for access method gin");
      }
    }
  }
  return users;
}

}  // namespace orrery::sql
