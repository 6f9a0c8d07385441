#include "sql/catalog/system_views/shown_types.h"

#include "orrery/sql/types/array.h"
#include "orrery/sql/types/system_types.h"
#include "orrery/sql/types/user_types.h"

namespace orrery::sql {

ShownType ShowType(Type type) {
  const UserType* const made = FindUserType(type.oid);
  const bool is_domain = made != nullptr && made->info.oid == type.oid && made->info.kind == 'd';
  const Oid shown = is_domain ? made->below : type.oid;
  const UserType* const below = FindUserType(shown);
  const TypeInfo* const info = FindType(shown);
  ShownType out;
  out.precision = PrecisionOf(type);
  if (info == nullptr) return out;
  const bool is_array = info->element != oid::kInvalid && info->length == -1 && info->kind == 'b';
  out.name = Datum::Bytes(is_array ? "ARRAY" : below != nullptr ? "USER-DEFINED" : info->sql_name);
  out.udt_schema = Datum::Bytes(below != nullptr ? std::string_view(below->schema) : "pg_catalog");
  out.udt_name = Datum::Bytes(info->name);
  return out;
}

Oid OperatorClassOf(Oid type) {
  switch (type) {
    case oid::kInt2: return 1979;
    case oid::kInt4: return 1978;
    case oid::kInt8: return 3124;
    case oid::kOid: return 1981;
    case oid::kText:
    case oid::kVarchar: return 3126;
    case oid::kDate: return 3122;
    case oid::kNumeric: return 3125;
    case oid::kFloat8: return 3123;
    case oid::kTimestamptz: return 3127;
    case oid::kTimestamp: return 3128;
    case oid::kBool: return 10003;
    case oid::kBpchar: return 10004;
    case oid::kBytea: return 10006;
    case oid::kChar: return 10007;
    case oid::kFloat4: return 10012;
    case oid::kInterval: return 10022;
    case oid::kName: return 10028;
    case oid::kTime: return 10038;
    case oid::kUuid: return 10065;
    case oid::kBit: return 10002;
    case oid::kCidr:
    case oid::kInet: return 10015;
    case oid::kMacaddr: return 10024;
    case oid::kMacaddr8: return 10026;
    case oid::kTimetz: return 10041;
    case oid::kVarbit: return 10043;
    case oid::kMoney: return 10047;
    case oid::kTid: return 10050;
    case oid::kXid8: return 10053;
    case oid::kLsn: return 10067;
    default:
      if (ElementTypeOf(type) != oid::kInvalid) return 10000;
      return FindEnum(type) != nullptr ? 10069 : IsRangeOrMultirange(type) ? 10076 : 0;
  }
}

}  // namespace orrery::sql
