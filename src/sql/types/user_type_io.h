// Text and binary forms of values of types that users make, and how values lie inside arrays and rows.
#pragma once

#include <string>
#include <string_view>

#include "orrery/base/status_or.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/type.h"
#include "orrery/sql/types/user_types.h"

namespace orrery::sql {

// Of an enum, domain or composite type. A domain's rules are the caller's to check.
StatusOr<Datum> ParseUserType(Oid type, std::string_view text, const FormatContext& context);
StatusOr<Datum> ReceiveUserType(Oid type, std::string_view bytes);
// False for other types.
bool AppendUserText(Oid type, const Datum& value, const FormatContext& context, std::string& out);

// Inside arrays and rows, and so in tables, values are as on the wire, but for those of enums: eight bytes with the
// number of the label, which a new name for it does not change.
void AppendPacked(Oid type, const Datum& value, std::string& out);
// The result owns its bytes. 22P03 for bytes that are not of the type.
StatusOr<Datum> ReadPacked(Type type, std::string_view bytes);
// Whether values of the type have to be written anew for a client (AppendWire). Only for those that are numbers, arrays
// and rows.
bool DiffersOnWire(Oid type);
void AppendWire(Oid type, const Datum& value, std::string& out);
void AppendWireArray(const Datum& array, std::string& out);              // array.cc
void AppendWireRecord(Oid type, const Datum& record, std::string& out);  // record.cc

// For an OID in a client's data. It does not name a user's type, which may belong to another database.
inline std::string NameOfSentType(Oid oid) { return FindUserType(oid) != nullptr ? "???" : std::string(TypeName(oid)); }

}  // namespace orrery::sql
