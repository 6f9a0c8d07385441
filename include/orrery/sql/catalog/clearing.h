// What becomes of rows that a schema change has left behind: they are erased, but not before the last backup, and the
// archive, that may need them have read them.
#pragma once

#include <string>
#include <string_view>

#include "orrery/base/status.h"
#include "orrery/kv/client/database.h"

namespace orrery::sql {

// A record of the cluster span, its name followed by the span's start: any node erases the span when its time has come.
inline constexpr std::string_view kWaitingClears = "to_clear/";  // docs/formats/keys.md
struct WaitingClear {
  kv::Span span;
  Timestamp since;  // nobody can address it
  template <class V>
  void Visit(V& v) {
    v(1, span);
    v(2, since);
  }
};

// Of a span that nobody can address from now on: at once if nobody needs it, or later.
Status ClearWhenUnneeded(const runtime::Context& context, kv::Database& database, kv::Span span);
// Those whose time has come.
Status ClearWhatHasWaited(const runtime::Context& context, kv::Database& database);

}  // namespace orrery::sql
