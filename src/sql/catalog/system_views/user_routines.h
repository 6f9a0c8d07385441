// What the system catalogs show of user-defined routines, triggers and row types.
#pragma once

#include <span>
#include <vector>

#include "orrery/sql/catalog/routines.h"
#include "sql/catalog/system_views/virtual_tables.h"

namespace orrery::sql {

inline constexpr Oid kPgProcClass = 1255;
inline constexpr Oid kPgTriggerClass = 2620;
inline constexpr Oid kPgTsConfigClass = 3602;
// The catalog that lists it.
Oid CatalogOfRoutine(const RoutineDescriptor& routine);
// Those of the present database that this catalog lists.
std::vector<RoutinePtr> RoutinesIn(const CatalogView& view, Oid catalog);
std::vector<CatalogReader::Comment> CommentsOfRoutines(const Access& access, DescriptorId database,
                                                       const Relations& relations);

void AddUserFunctions(const CatalogView& view, std::vector<Row>& rows);
void AddUserAggregates(const CatalogView& view, std::vector<Row>& rows);
void AddUserOperators(const CatalogView& view, std::vector<Row>& rows);
void AddUserCasts(const CatalogView& view, std::vector<Row>& rows);
std::span<const RowMaker> TriggerRowMakers();
std::span<const RowMaker> SearchRowMakers();  // search_configurations.cc

}  // namespace orrery::sql
