// StorePart is the base of the classes that do a store's background work. The store owns them.
#pragma once

#include <memory>

#include "kv/replica/replica.h"
#include "orrery/kv/store/store.h"

namespace orrery::kv {

class StoreImpl;
using ReplicaPtr = std::shared_ptr<Replica>;

class StorePart {
 public:
  explicit StorePart(StoreImpl& store) : store_(store) {}

 protected:
  StoreImpl& store() const { return store_; }
  const StoreOptions& options() const;
  const StoreDeps& deps() const;
  MonoTime Now() const;
  static Status Sleep(const runtime::Context& context, Duration duration) {
    return context.runtime().scheduler().SleepFor(context, duration);
  }

 private:
  StoreImpl& store_;
};

}  // namespace orrery::kv
