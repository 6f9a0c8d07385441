// The functions that describe publications and manage replication slots.
#include <array>

#include "orrery/base/work_limits.h"
#include "orrery/sql/types/array.h"
#include "orrery/sql/types/catalog_info.h"
#include "orrery/sql/types/routine_caller.h"
#include "orrery/sql/types/server_additions.h"
#include "orrery/sql/types/system_types.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/evaluators.h"
#include "sql/types/text/string_helpers.h"

namespace orrery::sql {
namespace {

StatusOr<CatalogInfo*> PublicationCatalog(const EvalContext& context) {
  CatalogInfo* const catalog = context.format.session != nullptr ? context.format.session->catalog_info() : nullptr;
  if (catalog == nullptr) return UnsupportedError("this function without a catalog");
  return catalog;
}

Status GetPublicationTables(EvalContext& context, Args a, const EmitRow& emit) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, PublicationCatalog(context));
  ASSIGN_OR_RETURN(const auto tables, catalog->TablesOfPublication(a[0].as_bytes()));
  for (const CatalogInfo::PublishedColumns& table : tables) {
    const Datum row[] = {Datum::Int(table.table),
                         table.columns.empty() ? Datum() : MakeVector(oid::kInt2, table.columns),
                         table.filter_sql.empty() ? Datum() : Datum::Bytes(table.filter_sql)};
    RETURN_IF_ERROR(emit(row));
  }
  return OkStatus();
}

Status GetTablesOfPublications(EvalContext& context, Args a, const EmitRow& emit) {
  ForbidUnwinding();
  ASSIGN_OR_RETURN(RoutineCaller* const caller, RoutineCallerOf(context));
  for (const Datum& name : Array::Unpack(a[0]).elements) {
    if (name.is_null()) return {Code::kInvalidArgument, "22004", "the name of a publication must not be null"};
    std::vector<Type> columns;
    Datum id;
    RETURN_IF_ERROR(caller->RunQuery("SELECT oid FROM pg_catalog.pg_publication WHERE pubname OPERATOR(pg_catalog.=) " +
                                         QuoteLiteral(name.as_bytes()),
                                     columns, [&](Args row) { return SetInt(row[0].as_int(), &id); }));
    RETURN_IF_ERROR(GetPublicationTables(context, {&name, 1}, [&](Args row) {
      return emit(std::array{id, row[0], row[1], row[2]});
    }));
  }
  return OkStatus();
}

Status GetIdentityIndex(EvalContext& context, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, PublicationCatalog(context));
  ASSIGN_OR_RETURN(const auto traits, catalog->ReplicationOf(Oid(a[0].as_int())));
  *out = traits && traits->identity_index != 0 ? Datum::Int(traits->identity_index) : Datum();
  return OkStatus();
}

Status GetIsPublishable(EvalContext& context, Args a, Datum* out) {
  ASSIGN_OR_RETURN(CatalogInfo* const catalog, PublicationCatalog(context));
  ASSIGN_OR_RETURN(const auto traits, catalog->ReplicationOf(Oid(a[0].as_int())));
  *out = traits ? Datum::Bool(traits->is_publishable) : Datum();
  return OkStatus();
}

// ReplicationService::CallSlotFunction.
StatusOr<Datum> CallOnSlot(EvalContext& context, std::string_view function, const Datum& slot,
                           std::string_view argument = "") {
  if (context.volatile_source == nullptr) return UnsupportedError("this function without a session");
  const std::string arguments = std::string(slot.as_bytes()) + '\0' + std::string(argument);
  ASSIGN_OR_RETURN(const std::string lsn, context.volatile_source->Administer(function, arguments));
  return ParseText({oid::kLsn}, lsn, context.format);
}

Status CreateLogicalSlot(EvalContext& context, Args a, const EmitRow& emit) {
  if (a.size() > 2 && a[2].as_bool()) return UnsupportedError("a temporary slot outside a replication connection");
  if (a.size() > 3 && a[3].as_bool()) return UnsupportedError("two-phase decoding");
  Datum row[] = {a[0], Datum()};
  ASSIGN_OR_RETURN(row[1], CallOnSlot(context, "slots.create", a[0], a[1].as_bytes()));
  return emit(row);
}

Status AdvanceSlot(EvalContext& context, Args a, const EmitRow& emit) {
  Datum row[] = {a[0], Datum()};
  ASSIGN_OR_RETURN(row[1], CallOnSlot(context, "slots.advance", a[0], FormatText(oid::kLsn, a[1], context.format)));
  return emit(row);
}

Status DropSlot(EvalContext& context, Args a, Datum* out) {
  *out = Datum::Bytes("");  // void
  return CallOnSlot(context, "slots.drop", a[0]).status();
}

template <bool kIsExact>
Status CurrentLsn(EvalContext& context, Args, Datum* out) {
  ASSIGN_OR_RETURN(*out, CallOnSlot(context, "slots.current", Datum::Bytes(""), kIsExact ? "exact" : ""));
  return OkStatus();
}

// No node is a physical standby.
Status NoStandbyLsn(EvalContext&, Args, Datum* out) {
  *out = Datum();
  return OkStatus();
}

// A standby cluster has no position that it could report here.
Status LastReplayTime(EvalContext& context, Args, Datum* out) {
  if (context.format.session != nullptr && context.format.session->is_standby())
    return UnsupportedError("pg_last_xact_replay_timestamp() on a standby");
  *out = Datum();
  return OkStatus();
}

// The other columns describe PostgreSQL's control file.
Status ControlSystem(EvalContext& context, Args, const EmitRow& emit) {
  if (context.volatile_source == nullptr) return UnsupportedError("this function without a session");
  ASSIGN_OR_RETURN(const std::string system, context.volatile_source->Administer("slots.system", ""));
  Datum row[4];
  ASSIGN_OR_RETURN(row[2], ParseText({oid::kInt8}, system, context.format));
  return emit(row);
}

}  // namespace

void RegisterReplicationFunctions(EvaluatorTable& table) {
  table.AddRows("pg_get_publication_tables", &GetPublicationTables);
  table.AddRows(kTablesOfPublications, &GetTablesOfPublications);
  table.Add("pg_get_replica_identity_index", &GetIdentityIndex);
  table.Add("pg_relation_is_publishable", &GetIsPublishable);
  table.AddRows("pg_create_logical_replication_slot", &CreateLogicalSlot);
  table.AddRows("pg_replication_slot_advance", &AdvanceSlot);
  table.Add("pg_drop_replication_slot", &DropSlot);
  for (const char* name : {"pg_current_wal_lsn", "pg_current_wal_flush_lsn"}) table.Add(name, &CurrentLsn<true>);
  table.Add("pg_last_xact_replay_timestamp", &LastReplayTime);
  table.AddRows("pg_control_system", &ControlSystem);
  table.Add("pg_current_wal_insert_lsn", &CurrentLsn<false>);
  for (const char* name : {"pg_last_wal_receive_lsn", "pg_last_wal_replay_lsn"}) table.Add(name, &NoStandbyLsn);
}

}  // namespace orrery::sql
