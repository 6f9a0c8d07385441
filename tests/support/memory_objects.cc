#include "support/memory_objects.h"

namespace orrery::runtime {

class MemoryObjects::Store final : public ObjectStore {
 public:
  explicit Store(MemoryObjects& all) : all_(all) {}

  Status Put(const Context&, std::string_view name, std::string_view bytes) override {
    RETURN_IF_ERROR(all_.Check(Call::kPut, name));
    all_.Write(name, bytes);
    std::function<void()> meanwhile;
    {
      const MutexLock lock(all_.mutex_);
      if (name.starts_with(all_.unanswered_prefix_)) meanwhile.swap(all_.meanwhile_);
    }
    if (!meanwhile) return OkStatus();
    meanwhile();
    return CancelledError("the answer was lost");
  }
  StatusOr<std::string> Get(const Context&, std::string_view name) override {
    RETURN_IF_ERROR(all_.Check(Call::kGet, name));
    MutexLock lock(all_.mutex_);
    const auto found = all_.objects_.find(name);
    if (found == all_.objects_.end()) return NotFoundError("no such object");
    return found->second;
  }
  StatusOr<ObjectPage> List(const Context&, std::string_view prefix, std::string_view after) override {
    RETURN_IF_ERROR(all_.Check(Call::kList, prefix));
    MutexLock lock(all_.mutex_);
    ObjectPage page;
    for (const auto& [name, bytes] : all_.objects_) {
      if (!name.starts_with(prefix) || name <= after || all_.unlisted_.contains(name)) continue;
      page.is_last = page.objects.size() < kPageMax;
      if (!page.is_last) break;
      page.objects.push_back({name, bytes.size()});
    }
    return page;
  }
  Status Delete(const Context&, std::string_view name) override {
    RETURN_IF_ERROR(all_.Check(Call::kDelete, name));
    all_.Remove(name);
    return OkStatus();
  }
  std::string name() const override { return "memory"; }

 private:
  static constexpr size_t kPageMax = 3;  // so that every test turns pages
  MemoryObjects& all_;
};

std::unique_ptr<ObjectStore> MemoryObjects::Open() { return std::make_unique<Store>(*this); }

void MemoryObjects::LoseAnswer(std::string prefix, std::function<void()> meanwhile) {
  const MutexLock lock(mutex_);
  unanswered_prefix_ = std::move(prefix);
  meanwhile_ = std::move(meanwhile);
}

Status MemoryObjects::Check(Call call, std::string_view name) const {
  Fault fault;
  {
    MutexLock lock(mutex_);
    fault = fault_;
  }
  return fault ? fault(call, name) : OkStatus();
}

void MemoryObjects::SetFault(Fault fault) {
  MutexLock lock(mutex_);
  fault_ = std::move(fault);
}
void MemoryObjects::LagFromNowOn() {
  MutexLock lock(mutex_);
  lags_ = true;
}
void MemoryObjects::Unlist(std::string_view name) {
  MutexLock lock(mutex_);
  unlisted_.emplace(name);
}

std::vector<std::string> MemoryObjects::Names() const {
  MutexLock lock(mutex_);
  std::vector<std::string> out;
  for (const auto& [name, bytes] : objects_) out.push_back(name);
  return out;
}
std::string MemoryObjects::Read(std::string_view name) const {
  MutexLock lock(mutex_);
  const auto found = objects_.find(name);
  return found == objects_.end() ? std::string() : found->second;
}
void MemoryObjects::Write(std::string_view name, std::string_view bytes) {
  MutexLock lock(mutex_);
  if (lags_ && !objects_.contains(name)) unlisted_.emplace(name);
  objects_.insert_or_assign(std::string(name), std::string(bytes));
}
void MemoryObjects::Remove(std::string_view name) {
  MutexLock lock(mutex_);
  if (const auto found = objects_.find(name); found != objects_.end()) objects_.erase(found);
}

}  // namespace orrery::runtime
