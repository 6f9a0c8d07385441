#include "orrery/sql/catalog/server_views.h"

#include "orrery/sql/catalog/schemas.h"
#include "orrery/sql/catalog/table_ranges.h"
#include "orrery/sql/types/array.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

namespace {

constexpr RelationSpec kIndexFaults = {15902, 'v', "index_faults",
                                       "schema name, relation name, index name, key text, fault text"};

class IndexFaultsView final : public VirtualTable {
 public:
  StatusOr<std::vector<Row>> Rows(const runtime::Context&, VirtualContext& context) const override {
    std::vector<Row> rows;
    if (!context.index_faults) return rows;
    ASSIGN_OR_RETURN(const std::vector<IndexFaultRow> faults, context.index_faults());
    for (const IndexFaultRow& fault : faults)
      rows.push_back({Text(fault.schema), Text(fault.table), Text(fault.index), Text(fault.key), Text(fault.fault)});
    return rows;
  }
};

Datum NameArray(const std::vector<AuthenticationRule::Name>& names) {
  std::vector<Datum> texts;
  for (const AuthenticationRule::Name& name : names) texts.push_back(Text(name.text));
  return Array::OfList(oid::kText, std::move(texts)).Pack();
}

// The cluster's rules in the place of a file's.
class AuthenticationRulesView final : public VirtualTable {
 public:
  explicit AuthenticationRulesView(BuiltInRules built_in) : built_in_(built_in) {}

  StatusOr<std::vector<Row>> Rows(const runtime::Context& context, VirtualContext& source) const override {
    ASSIGN_OR_RETURN(const AccessPtr access, source.catalog.FindAccess(context));
    const std::string& own = access->cluster().authentication_rules;
    std::vector<Row> rows;
    int64_t number = 0;
    for (const AuthenticationRule& rule :
         ParseAuthenticationRules(own.empty() ? BuiltInAuthenticationRules(built_in_) : own)) {
      rows.push_back(RowOf(rule));
      if (source.wants_later_columns) rows.back().push_back(rule.error.empty() ? Datum::Int(++number) : Datum());
    }
    return rows;
  }

 private:
  static Row RowOf(const AuthenticationRule& rule) {
    const auto text = [](const std::string& value) { return value.empty() ? Datum() : Text(value); };
    const Datum line = Datum::Int(rule.line_number);
    if (!rule.error.empty()) return {line, {}, {}, {}, {}, {}, {}, {}, text(rule.error)};
    const bool is_local = rule.type == AuthenticationRule::Type::kLocal;
    std::vector<Datum> options;
    if (rule.certificate != AuthenticationRule::Certificate::kNotAsked) {
      const bool is_own = rule.certificate == AuthenticationRule::Certificate::kOwn;
      options.push_back(Text(is_own ? "clientcert=verify-full" : "clientcert=verify-ca"));
    }
    for (const auto& [name, value] : rule.options)
      options.push_back(Text(name + "=" + (name == "ldapbindpasswd" ? "********" : value)));
    return {line,
            text(rule.type_name),
            NameArray(rule.databases),
            NameArray(rule.users),
            text(rule.address ? ToString(*rule.address)
                 : is_local   ? ""
                              : "all"),
            text(rule.mask ? ToString(*rule.mask) : ""),
            text(rule.method_name),
            options.empty() ? Datum() : Array::OfList(oid::kText, options).Pack(),
            {}};
  }

  const BuiltInRules built_in_;
};

}  // namespace

std::vector<TablePtr> BuildVirtualTables(const ServerViews& views) {
  std::vector<TablePtr> tables = BuildSystemCatalogs();
  for (TablePtr& table : tables) {
    if (table->name() != "pg_hba_file_rules") continue;
    auto rules = std::make_shared<Table>(*table);
    rules->virtual_table = std::make_shared<AuthenticationRulesView>(views.built_in_rules);
    table = std::move(rules);
  }
  for (const TablePtr& view : views.provided) {
    const auto empty = std::ranges::find(tables, view->id(), &Table::id);
    if (empty == tables.end()) tables.push_back(view);
    else *empty = view;
  }
  auto index_faults = MakeVirtualTable({"orrery", kOrrerySchemaId}, kIndexFaults);
  index_faults->virtual_table = std::make_shared<IndexFaultsView>();
  tables.push_back(std::move(index_faults));
  for (TablePtr& view : BuildRangeViews(views.ranges)) tables.push_back(std::move(view));
  return tables;
}

std::vector<TablePtr> BuildVirtualTables() { return BuildVirtualTables(ServerViews()); }

}  // namespace orrery::sql
