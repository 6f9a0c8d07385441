// The text of a value can be exponentially longer than the value: the quotes of nested records double at each level.
// Code that formats a client's value outside a function call therefore uses these functions, as tidy checks.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "orrery/base/status_or.h"
#include "orrery/base/work_limits.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::sql {

// FormatText within the statement's limits of time and memory.
inline StatusOr<std::string> FormatBounded(Oid type, const Datum& value, const FormatContext& format) {
  return InterruptibleValue(0, [&]() -> StatusOr<std::string> { return FormatText(type, value, format); });
}

inline Status AppendBounded(Oid type, const Datum& value, const FormatContext& format, std::string& out) {
  return Interruptibly(0, [&] {
    AppendText(type, value, format, out);
    return OkStatus();
  });
}

// For messages and logs, which show an ellipsis for a value that exceeds the limits.
inline std::string FormatOrElide(Oid type, const Datum& value, const FormatContext& format) {
  StatusOr<std::string> text = FormatBounded(type, value, format);
  return text.ok() ? *std::move(text) : "...";
}

inline StatusOr<Datum> ParseBounded(Type type, std::string_view text, const FormatContext& format) {
  return InterruptibleValue(text.size(), [&] { return ParseText(type, text, format); });
}

// Columns can share one large value, so a row may need far more memory once it is encoded.
inline Status CheckSpaceToEncode(std::span<const Datum> row) {
  size_t bytes = 0;
  for (const Datum& value : row) bytes += value.kind() == Datum::Kind::kBytes ? value.as_bytes().size() : 0;
  return Interruptibly(0, [bytes] {
    AnnounceAllocation(bytes);
    return OkStatus();
  });
}

}  // namespace orrery::sql
