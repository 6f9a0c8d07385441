// The libFuzzer target of plpgsql.sh: any text must parse or be refused.
#include "orrery/sql/parser/plpgsql.h"

#include <cstddef>
#include <cstdint>
#include <string_view>

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using orrery::sql::PlSignature;
  std::string_view body(reinterpret_cast<const char*>(data), size);
  body = body.substr(0, body.find('\0'));  // SQL text has no zero bytes
  const PlSignature signature{.name = "f",
                              .parameters = {"a", "", "p"},
                              .implicit = {"found", "new", "old"},
                              .returns = PlSignature::Returns(size % 4),
                              .has_outputs = size % 7 == 0};
  (void)orrery::sql::ParsePlpgsql(body, signature);
  (void)orrery::sql::ParseSqlBody(body, signature);
  return 0;
}
