// Marks on the errors of an object store, for callers that draw conclusions from an error of a Repository.
#pragma once

#include <string>

#include "orrery/base/status.h"

namespace orrery::backup {

// A store rejects requests with the same codes with which a Repository reports missing or unusable backups. A marked
// error says nothing about the contents of the location.
inline Status MarkStoreFailure(const Status& status) {
  const Code code = status.code();
  const bool is_mistakable = code == Code::kFailedPrecondition || code == Code::kNotFound || code == Code::kDataLoss;
  return is_mistakable ? status.WithSqlState("58030") : status;
}
inline bool IsStoreFailure(const Status& status) { return status.sqlstate() == "58030"; }
inline bool IsCorruptObject(const Status& status) {
  return status.code() == Code::kDataLoss && !IsStoreFailure(status);
}

// W4. The request that writes a manifest got no answer, so the store may still carry it out, even after later requests.
// The manifest's objects must stay for now.
struct UnansweredManifest final : ErrorPayload {
  std::string DebugString() const override { return "the manifest may still be stored"; }
};

}  // namespace orrery::backup
