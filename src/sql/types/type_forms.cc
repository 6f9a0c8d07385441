#include "sql/types/type_forms.h"

#include "orrery/sql/types/acl_item.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/system_types.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/acl_forms.h"
#include "sql/types/containers/range_forms.h"

namespace orrery::sql {

namespace {

const TypeForms kRefcursorForms = {
    .parse = [](std::string_view text, const FormatContext&) -> StatusOr<Datum> { return Datum::Bytes(text); },
    .append_text = [](const Datum& value, std::string& out) { out += value.as_bytes(); },
    .receive = [](BinaryReader& in) { return ReceiveBinary({oid::kText}, in.TakeAll()); },
    .append_binary = [](const Datum& value, std::string& out) { out += value.as_bytes(); },
    .is_valid = [](const Datum&) { return true; },
};

}  // namespace

const TypeForms* FindForms(Oid type) {
  switch (RepresentedAs(type)) {
    case oid::kBit: return &kBitForms;
    case oid::kVarbit: return &kVarbitForms;
    case oid::kTimetz: return &kTimetzForms;
    case oid::kInet: return &kInetForms;
    case oid::kCidr: return &kCidrForms;
    case oid::kMacaddr: return &kMacaddrForms;
    case oid::kMacaddr8: return &kMacaddr8Forms;
    case oid::kMoney: return &kMoneyForms;
    case oid::kXid:
    case oid::kCid: return &kXidForms;
    case oid::kXid8: return &kXid8Forms;
    case oid::kTid: return &kTidForms;
    case oid::kLsn: return &kLsnForms;
    case oid::kRefcursor: return &kRefcursorForms;
    case oid::kAclitem: return &kAclItemForms;
    case kCitext: return &kCitextForms;
    case kHstore: return &kHstoreForms;
    default: return IsCollated(type) ? &kCollatedForms : FindRangeForms(RepresentedAs(type));
  }
}

}  // namespace orrery::sql
