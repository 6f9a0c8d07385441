// Types that stand apart from the core: bit strings, network addresses, money, times with a zone, the system's numbers.
// Each describes its values in a table; text_io.cc, compare.cc, row_codec.cc and cast.cc ask it where they do not know
// the type themselves. Constant data and pure functions: any thread.
#pragma once

#include <compare>
#include <string>
#include <string_view>

#include "orrery/base/ordered_encoding.h"
#include "orrery/base/status_or.h"
#include "orrery/sql/types/datum.h"
#include "orrery/sql/types/eval_context.h"
#include "orrery/sql/types/functions.h"
#include "sql/types/binary_reader.h"

namespace orrery::sql {

struct TypeForms {
  Datum::Kind kind = Datum::Kind::kBytes;  // how a Datum holds the values: kBytes or kInt
  // The text and binary forms, without a modifier.
  StatusOr<Datum> (*parse)(std::string_view text, const FormatContext& context) = nullptr;
  void (*append_text)(const Datum& value, std::string& out) = nullptr;
  StatusOr<Datum> (*receive)(BinaryReader& in) = nullptr;
  void (*append_binary)(const Datum& value, std::string& out) = nullptr;
  // Whether bytes or a number read from disk are a value.
  bool (*is_valid)(const Datum& value) = nullptr;

  // Null where values are ordered as their numbers or bytes are.
  std::strong_ordering (*compare)(const Datum& a, const Datum& b) = nullptr;
  void (*append_key)(const Datum& value, ordered::Direction direction, std::string& out) = nullptr;
  bool (*read_key)(std::string_view& in, ordered::Direction direction, Datum& out) = nullptr;

  // ApplyTypmod; null for types without modifiers.
  Status (*fit)(int32_t typmod, CastContext context, Datum* value) = nullptr;
  bool is_ordered = true;  // may be part of a key
};

// Null for types of the core.
const TypeForms* FindForms(Oid type);
const TypeForms* FindShapeForms(Oid type);  // geometry.cc

extern const TypeForms kBitForms, kVarbitForms;                      // bit_string.cc
extern const TypeForms kTimetzForms;                                 // timetz.cc
extern const TypeForms kInetForms, kCidrForms;                       // network.cc
extern const TypeForms kMacaddrForms, kMacaddr8Forms;                // mac_address.cc
extern const TypeForms kMoneyForms;                                  // money.cc
extern const TypeForms kCitextForms;                                 // extension_citext.cc
extern const TypeForms kHstoreForms;                                 // hstore.cc
extern const TypeForms kVectorForms, kHalfVectorForms;               // extension_vector.cc
extern const TypeForms kLtreeForms, kLqueryForms, kLtxtqueryForms;   // ltree.cc
extern const TypeForms kIntegerQueryForms;                           // extension_intarray.cc
extern const TypeForms kXmlForms;                                    // xml_type.cc
extern const TypeForms kCollatedForms;                               // row_codec.cc
extern const TypeForms kSnapshotForms;                               // snapshot_functions.cc
extern const TypeForms kXidForms, kXid8Forms, kTidForms, kLsnForms;  // system_numbers.cc

}  // namespace orrery::sql
