// An object store in memory, for tests: it can fail, lag and lose. Thread-safe.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "orrery/runtime/runtime.h"
#include "orrery/runtime/sync.h"

namespace orrery::runtime {

class MemoryObjects {
 public:
  enum class Call : uint8_t { kPut, kGet, kList, kDelete };
  // Asked before each call: an error is the call's.
  using Fault = std::function<Status(Call, std::string_view name)>;
  void SetFault(Fault fault);
  // The next Put under this prefix takes effect, runs `meanwhile`, and then reports an error.
  void LoseAnswer(std::string prefix, std::function<void()> meanwhile);
  // No listing shows what is put from now on, or this one.
  void LagFromNowOn();
  void Unlist(std::string_view name);

  std::vector<std::string> Names() const;
  std::string Read(std::string_view name) const;  // empty: there is none
  void Write(std::string_view name, std::string_view bytes);
  void Remove(std::string_view name);

  std::unique_ptr<ObjectStore> Open();  // this outlives it

 private:
  class Store;
  Status Check(Call call, std::string_view name) const;

  mutable Mutex mutex_{"memory_objects"};
  Fault fault_ ABSL_GUARDED_BY(mutex_);
  std::string unanswered_prefix_ ABSL_GUARDED_BY(mutex_);
  std::function<void()> meanwhile_ ABSL_GUARDED_BY(mutex_);
  bool lags_ ABSL_GUARDED_BY(mutex_) = false;
  std::map<std::string, std::string, std::less<>> objects_ ABSL_GUARDED_BY(mutex_);
  std::set<std::string, std::less<>> unlisted_ ABSL_GUARDED_BY(mutex_);
};

// A runtime whose object stores all are these; everything else is the other one's. Both outlive it.
class RuntimeWithObjects final : public Runtime {
 public:
  RuntimeWithObjects(Runtime& runtime, MemoryObjects& objects) : runtime_(runtime), objects_(objects) {}
  Clock& clock() override { return runtime_.clock(); }
  Random& random() override { return runtime_.random(); }
  Scheduler& scheduler() override { return runtime_.scheduler(); }
  FileSystem& file_system() override { return runtime_.file_system(); }
  Transport& transport() override { return runtime_.transport(); }
  Network& network() override { return runtime_.network(); }
  StatusOr<std::unique_ptr<ObjectStore>> OpenObjectStore(const ObjectStoreAddress&) override { return objects_.Open(); }
  ProbeRegistry& probes() override { return runtime_.probes(); }

 private:
  Runtime& runtime_;
  MemoryObjects& objects_;
};

}  // namespace orrery::runtime
