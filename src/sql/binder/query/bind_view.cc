// Views where they are read: the kept query takes the view's place, so that the optimizer sees through it.
#include <algorithm>
#include <utility>

#include "orrery/sql/catalog/privilege_rules.h"
#include "sql/binder/bind_context.h"
#include "sql/binder/catalog_resolver.h"
#include "sql/binder/query/query_binder.h"

namespace orrery::sql {

Status QueryBinder::CheckPopulated(const Table& table) const {
  const TableDescriptor& d = table.descriptor;
  if (d.kind != RelationKind::kMaterializedView || !d.view.awaits_refresh || context_.mode().keeps) return OkStatus();
  return Status(Code::kFailedPrecondition, "55000", "materialized view \"" + d.name + "\" has not been populated")
      .WithHint("Use the REFRESH MATERIALIZED VIEW command.");
}

// In the view's own words: nothing of the statement's is to be seen from there.
StatusOr<Output> QueryBinder::ViewOutput(const Table& view, const LockClauses& locking) {
  if (std::find(context_.nesting().views.begin(), context_.nesting().views.end(), view.id()) !=
      context_.nesting().views.end())
    return context_.Error("42P17", "infinite recursion detected in rules for relation \"" + view.name() + "\"");
  ASSIGN_OR_RETURN(ParsedSelectPtr query, catalog_.StoredQuery(view.descriptor.view.query_sql));
  view_queries_.push_back(std::move(query));
  const ParsedSelect& kept = *view_queries_.back();
  const Requirements::InView in_view(context_.required(),
                                     view.descriptor.view.security_invoker ? 0 : OwnerOf(view.descriptor));
  CteFrame* const ctes = std::exchange(context_.nesting().ctes, nullptr);
  std::vector<const ParsedCte*> hidden = std::exchange(context_.nesting().hidden_ctes, {});
  QueryNotes* const notes = std::exchange(context_.mode().notes, nullptr);
  const bool places = std::exchange(context_.mode().places, false);
  const bool folds = std::exchange(context_.mode().folds, true);
  context_.nesting().views.push_back(view.id());
  auto output = Select(kept, nullptr, Unknowns::kToText, locking);
  context_.nesting().views.pop_back();
  context_.mode().folds = folds;
  context_.mode().places = places;
  context_.mode().notes = notes;
  context_.nesting().hidden_ctes = std::move(hidden);
  context_.nesting().ctes = ctes;
  if (!output.ok()) return output;
  const std::vector<ColumnDescriptor>& columns = view.columns();
  for (size_t i = 0; i < output->result.size() && i < columns.size(); ++i) {
    if (columns[i].type != output->result[i].type.oid)
      return InternalError("view \"" + view.name() + "\" has a column of another type than its query");
    output->result[i].name = columns[i].name;
    output->result[i].table_oid = uint32_t(view.id().value());
    output->result[i].column_number = uint16_t(columns[i].id);
  }
  return output;
}

StatusOr<RelationPtr> QueryBinder::FromView(const ParsedFrom& item, const TablePtr& view, Scope& scope) {
  const std::string alias = item.alias.name.empty() ? view->name() : item.alias.name;
  const bool locks = LockOf(scope, alias).strength != RowLock::kNone;
  const uint32_t mention = context_.required().Mention(*view, privilege::kSelect | (locks ? privilege::kUpdate : 0));
  ASSIGN_OR_RETURN(Output output, ViewOutput(*view, LocksWithin(scope, alias)));
  const size_t first = scope.columns.size();
  RETURN_IF_ERROR(AddOutput(output, item.alias, view->name(), scope));
  scope.tables.back().schema = view->schema_name;
  scope.tables.back().table_name = view->name();
  for (size_t i = first; i < scope.columns.size(); ++i) scope.columns[i].mention = mention;
  if (view->descriptor.view.security_barrier) {  // only leakproof conditions move below this limit
    auto barrier = std::make_shared<Relation>();
    barrier->kind = Relation::Kind::kLimit;
    barrier->columns = output.root->columns;
    barrier->offset = MakeGuard(MakeConstant({oid::kInt8}, Datum::Int(0)));
    barrier->inputs = {std::move(output.root)};
    output.root = std::move(barrier);
  }
  return WithPresence(std::move(output.root), scope);
}

}  // namespace orrery::sql
