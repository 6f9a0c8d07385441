// The fiber back end: Boost.Context. Stacks have a guard page and are kept for the next task, since mapping
// one costs more than running most tasks; those of one simulated world also for the next.
#include <algorithm>
#include <boost/context/fiber.hpp>
#include <boost/context/protected_fixedsize_stack.hpp>
#include <map>
#include <utility>
#include <vector>

#include "orrery/base/task_state.h"
#include "runtime/sim/switch.h"

#if __has_feature(address_sanitizer)
#include <sanitizer/asan_interface.h>
#include <sanitizer/lsan_interface.h>
#endif

namespace orrery::runtime::sim {
namespace {

namespace bctx = boost::context;

// AddressSanitizer must be told of each switch of stacks, and makes frames large.
struct StackBounds {
  const void* bottom = nullptr;
  size_t bytes = 0;
};
#if __has_feature(address_sanitizer)
constexpr size_t kFiberStackBytesMin = size_t{1} << 20;
void StartSwitch(void** saved, StackBounds to) { __sanitizer_start_switch_fiber(saved, to.bottom, to.bytes); }
void FinishSwitch(void* saved, StackBounds& from) { __sanitizer_finish_switch_fiber(saved, &from.bottom, &from.bytes); }
// A failed run abandons its tasks, and what their stacks refer to is not a leak.
void BeginUse(StackBounds stack) { __lsan_register_root_region(stack.bottom, stack.bytes); }
// The first frames of a fiber never return, which would have removed their red zones.
void EndUse(StackBounds stack) {
  constexpr size_t kTopBytes = size_t{16} << 10;
  __asan_unpoison_memory_region(static_cast<const char*>(stack.bottom) + stack.bytes - kTopBytes, kTopBytes);
  __lsan_unregister_root_region(stack.bottom, stack.bytes);
}
#else
constexpr size_t kFiberStackBytesMin = 0;
void StartSwitch(void**, StackBounds) {}
void FinishSwitch(void*, StackBounds&) {}
void BeginUse(StackBounds) {}
void EndUse(StackBounds) {}
#endif

StackBounds BoundsOf(const bctx::stack_context& stack) {
  return {static_cast<char*>(stack.sp) - stack.size, stack.size};
}

class StackPool {
 public:
  ~StackPool() {
    for (auto& [bytes, stacks] : free_)
      for (auto& stack : stacks) bctx::protected_fixedsize_stack(bytes).deallocate(stack);
  }
  bctx::stack_context Take(size_t bytes) {
    auto& stacks = free_[bytes];
    if (stacks.empty()) return bctx::protected_fixedsize_stack(bytes).allocate();
    const bctx::stack_context stack = stacks.back();
    stacks.pop_back();
    return stack;
  }
  void Give(size_t bytes, const bctx::stack_context& stack) { free_[bytes].push_back(stack); }

 private:
  std::map<size_t, std::vector<bctx::stack_context>> free_;
};

// Boost's view of the pool.
struct PooledStack {
  std::shared_ptr<StackPool> pool;
  size_t bytes;
  StackBounds* taken = nullptr;
  bctx::stack_context allocate() {
    const bctx::stack_context stack = pool->Take(bytes);
    *taken = BoundsOf(stack);
    BeginUse(*taken);
    return stack;
  }
  void deallocate(bctx::stack_context& stack) {
    EndUse(BoundsOf(stack));
    pool->Give(bytes, stack);
  }
};

class FiberSwitch final : public Switch {
 public:
  FiberSwitch(PooledStack stack, absl::AnyInvocable<void()> body) : body_(std::move(body)) {
    stack.taken = &task_stack_;
    const size_t bytes = stack.bytes;
    task_ = bctx::fiber(std::allocator_arg, std::move(stack), [this, bytes](bctx::fiber&& loop) {
      FinishSwitch(nullptr, loop_stack_);
      BeginFiberState(bytes);
      loop_ = std::move(loop);
      body_();
      body_ = nullptr;
      StartSwitch(nullptr, loop_stack_);
      return std::move(loop_);
    });
  }
  void Resume() override { SwitchTo(task_, task_stack_); }
  void Suspend() override { SwitchTo(loop_, loop_stack_); }

 private:
  static void SwitchTo(bctx::fiber& other, StackBounds& stack) {
    const SavedTaskState state;
    void* saved = nullptr;
    StartSwitch(&saved, stack);
    other = std::move(other).resume();
    FinishSwitch(saved, stack);
  }

  absl::AnyInvocable<void()> body_;
  StackBounds task_stack_;
  StackBounds loop_stack_;
  bctx::fiber task_;
  bctx::fiber loop_;
};

class FiberFactory final : public SwitchFactory {
 public:
  std::unique_ptr<Switch> New(size_t stack_bytes, absl::AnyInvocable<void()> body) override {
    return std::make_unique<FiberSwitch>(PooledStack{pool_, std::max(stack_bytes, kFiberStackBytesMin)},
                                         std::move(body));
  }

 private:
  static const std::shared_ptr<StackPool>& Pool() {
    static const auto& pool = *new std::shared_ptr<StackPool>(std::make_shared<StackPool>());
    return pool;
  }
  const std::shared_ptr<StackPool> pool_ = Pool();
};

}  // namespace

std::unique_ptr<SwitchFactory> NewFiberFactory() { return std::make_unique<FiberFactory>(); }

}  // namespace orrery::runtime::sim
