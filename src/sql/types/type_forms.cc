#include "sql/types/type_forms.h"

#include "orrery/sql/types/acl_item.h"
#include "orrery/sql/types/collation.h"
#include "orrery/sql/types/extension_types.h"
#include "orrery/sql/types/stored_types.h"
#include "orrery/sql/types/system_types.h"
#include "orrery/sql/types/text_io.h"
#include "sql/types/acl_forms.h"
#include "sql/types/containers/range_forms.h"
#include "sql/types/extensions/cube.h"
#include "sql/types/extensions/isn.h"
#include "sql/types/text_search/ts_values.h"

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
  switch (const Oid form = RepresentedAs(type)) {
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
    case oid::kTxidSnapshot:
    case oid::kSnapshot: return &kSnapshotForms;
    case oid::kLsn: return &kLsnForms;
    case oid::kRefcursor: return &kRefcursorForms;
    case oid::kAclitem: return &kAclItemForms;
    case kTsVector: return &kTsVectorForms;
    case kTsQuery: return &kTsQueryForms;
    case kRegconfig: return &kRegconfigForms;
    case kRegdictionary: return &kRegdictionaryForms;
    case kCitext: return &kCitextForms;
    case kHstore: return &kHstoreForms;
    case kVector: return &kVectorForms;
    case kHalfVector: return &kHalfVectorForms;
    case kCubeType: return &kCubeForms;
    case kEarthType: return &kEarthForms;
    case kLtree: return &kLtreeForms;
    case kLquery: return &kLqueryForms;
    case kLtxtquery: return &kLtxtqueryForms;
    case kIntegerQuery: return &kIntegerQueryForms;
    case kXmlType: return &kXmlForms;
    default:
      if (IsCollated(type)) return &kCollatedForms;
      if (IsIsnType(form)) return FindIsnForms(form);
      return IsGeometricOrXml(form) ? FindShapeForms(form) : FindRangeForms(form);
  }
}

}  // namespace orrery::sql
