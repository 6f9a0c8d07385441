#include "sql/session/index_plan.h"

#include "orrery/sql/binder/binder.h"
#include "orrery/sql/catalog/extension_users.h"
#include "orrery/sql/catalog/routine_calls.h"
#include "orrery/sql/optimizer/optimizer.h"

namespace orrery::sql {

StatusOr<IndexPlan> PlanIndexes(const runtime::Context& context, const FunctionCatalog& functions,
                                const FormatContext& format, CatalogTxn& catalog, const TablePtr& table) {
  ASSIGN_OR_RETURN(const AccessPtr access, catalog.FindAccess(context));
  const DescriptorId home = catalog.database();
  IndexPlan out;
  if (const uint32_t extensions = ExtensionBitsOf(*access, home)) out.functions = BuildFunctionCatalog({}, extensions);
  if (const auto& routines = access->descriptor().routines)
    out.functions = WithRoutines(out.functions ? *out.functions : functions, *routines, home);
  if (const DatabaseDescriptor* const database = access->FindDatabase(home)) out.dialect = database->dialect;
  FormatContext of_database = format;
  of_database.dialect = out.dialect;
  const BinderOptions options{.functions = out.functions ? *out.functions : functions,
                              .catalog = catalog,
                              .format = of_database,
                              .collation = access->CollationOf(home)};
  ASSIGN_OR_RETURN(const BoundStatement bound, Binder(options).BindJob(context, {.from = table, .to = table}));
  ASSIGN_OR_RETURN(out.plan, Optimize(bound, {.functions = options.functions}));
  return out;
}

}  // namespace orrery::sql
