// ICU's collators take quadratic time for a run of combining marks, and cannot be interrupted. These functions divide
// long runs as Unicode's Stream-Safe Text Format does (UAX #15). Pure; the texts must be UTF-8.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace orrery::sql {

// False if the text needs no splitting. It samples the text, and is always false for one of up to 1,000 bytes, so that
// the stored sort keys of such texts remain valid.
bool MayHaveLongMarkRun(std::string_view text);

enum class MarkOrder : uint8_t { kAsWritten, kCanonical };
// Inserts U+034F, which collations ignore, after every 30 consecutive marks. kCanonical first decomposes the text and
// sorts each whole run, as a collation with normalization would have done.
std::string SplitLongMarkRuns(std::string_view text, MarkOrder order);

}  // namespace orrery::sql
