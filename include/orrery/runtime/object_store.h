// ObjectStore: immutable objects by name, in an S3-compatible service, in a folder, or simulated. What backups and the
// archive rest on is what all of these can do: no conditional writes, no renaming, and a listing may lag behind (W4).
// Thread-safe; every call may wait and take as long as its context allows. Errors: Unavailable may pass, others do not.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/base/status.h"
#include "orrery/base/status_or.h"
#include "orrery/runtime/context.h"

namespace orrery::runtime {

// Where objects are, and who asks for them.
struct ObjectStoreAddress {
  // s3://bucket/prefix?endpoint=http://host:port&region=name, or file:///folder
  std::string url;
  // Empty: what the node was started with.
  std::string access_key;
  std::string secret_key;
  std::string session_token;
  template <class V>
  void Visit(V& v) {
    v(1, url);
    v(2, access_key);
    v(3, secret_key);
    v(4, session_token);
  }
};

struct ObjectInfo {
  std::string name;  // below the address's prefix: "backups/…"
  uint64_t bytes = 0;
};
struct ObjectPage {
  std::vector<ObjectInfo> objects;  // by name
  bool is_last = true;
};

class ObjectStore {
 public:
  virtual ~ObjectStore() = default;
  // The whole object, or nothing of it: whoever reads the name meanwhile gets the object before, if there was one.
  virtual Status Put(const Context& context, std::string_view name, std::string_view bytes) = 0;
  // NotFound if there is none.
  virtual StatusOr<std::string> Get(const Context& context, std::string_view name) = 0;
  // Objects whose names begin with `prefix` and come after `after`, in the order of their bytes; a page of them.
  virtual StatusOr<ObjectPage> List(const Context& context, std::string_view prefix, std::string_view after) = 0;
  // OK also if there is none.
  virtual Status Delete(const Context& context, std::string_view name) = 0;
  // Its address without secrets, for messages.
  virtual std::string name() const = 0;
};

}  // namespace orrery::runtime
