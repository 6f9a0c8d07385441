// What each built-in extension brings, as rows of pg_proc and pg_operator with their evaluators.
#pragma once

#include <span>
#include <vector>

#include "orrery/sql/types/extensions.h"
#include "sql/types/builtins/builtin_tables.h"
#include "sql/types/evaluators.h"

namespace orrery::sql {

enum ExtensionBit : uint32_t {
  kFuzzyStringsExtension = 1,
  kTrigramsExtension = 2,
  kCryptoExtension = 4,
  kUnaccentExtension = 8,
  kUuidExtension = 16,
  kCitextExtension = 32,
  kHstoreExtension = 64,
  kVectorExtension = 128,
  kLtreeExtension = 256,
  kIntarrayExtension = 512,
  kSystemRowsExtension = 1024,
  kTablefuncExtension = 2048,
  kCubeExtension = 4096,
  kEarthDistanceExtension = 8192,
  kAmcheckExtension = 16384,
  kTupleStatisticsExtension = 32768,
  kIsnExtension = 65536,
};

struct ExtensionContents {
  ExtensionBit bit;
  std::span<const FunctionRow> functions;
  std::span<const OperatorRow> operators;
  void (*add)(EvaluatorTable& table);
  std::span<const CastRowData> casts = {};
  std::span<const SetFunctionRow> set_functions = {};
};

ExtensionContents FuzzyStringsContents();
ExtensionContents TrigramsContents();
ExtensionContents CryptoContents();
ExtensionContents UnaccentContents();
ExtensionContents UuidContents();
ExtensionContents CitextContents();
ExtensionContents HstoreContents();
ExtensionContents VectorContents();
ExtensionContents HalfVectorContents();  // and the distances of bit strings
ExtensionContents LtreeContents();
ExtensionContents IntarrayContents();
ExtensionContents SystemRowsContents();
ExtensionContents TablefuncContents();
ExtensionContents CubeContents();
ExtensionContents EarthDistanceContents();
ExtensionContents AmcheckContents();
ExtensionContents IsnContents();
ExtensionContents TupleStatisticsContents();
inline std::vector<ExtensionContents> AllExtensionContents() {
  return {FuzzyStringsContents(), TrigramsContents(), CryptoContents(),        UnaccentContents(),
          UuidContents(),         CitextContents(),   HstoreContents(),        VectorContents(),
          LtreeContents(),        IntarrayContents(), SystemRowsContents(),    TablefuncContents(),
          CubeContents(),         AmcheckContents(),  EarthDistanceContents(), TupleStatisticsContents(),
          HalfVectorContents(),   IsnContents()};
}

// Of pgcrypto, in a file of their own: crypt() and gen_salt().
void RegisterPasswordHashes(EvaluatorTable& table);
// Likewise: armor(), pgp_sym_encrypt() and related functions.
void RegisterPgpFunctions(EvaluatorTable& table);

}  // namespace orrery::sql
