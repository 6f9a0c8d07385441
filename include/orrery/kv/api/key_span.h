// KeySpan: the span a request touches, as views. What is asked of every request on its way (where it goes, whether it
// belongs to this range) copies no keys. Pure.
#pragma once

#include <string_view>

#include "orrery/kv/api/batch.h"

namespace orrery::kv {

// As SpanOf.
KeySpan KeySpanOf(const Request& request, const BatchHeader& header);
bool Contains(const RangeDescriptor& descriptor, const KeySpan& span);
// All that the request is about.
bool Contains(const RangeDescriptor& descriptor, const Request& request, const BatchHeader& header);

}  // namespace orrery::kv
