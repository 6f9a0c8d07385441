// Debian's gRPC is not instrumented. These wrappers (the linker's --wrap) show ThreadSanitizer how it orders its
// callbacks, so that reports about them need not be suppressed.
#if __has_feature(thread_sanitizer)
#include <absl/time/time.h>
#include <grpc/grpc.h>
#include <grpc/support/sync.h>
#include <sanitizer/tsan_interface.h>

extern "C" {

decltype(grpc_call_start_batch) __real_grpc_call_start_batch;
grpc_call_error __wrap_grpc_call_start_batch(grpc_call* call, const grpc_op* ops, size_t count, void* tag, void* more) {
  __tsan_release(tag);
  return __real_grpc_call_start_batch(call, ops, count, tag, more);
}

decltype(grpc_completion_queue_next) __real_grpc_completion_queue_next;
grpc_event __wrap_grpc_completion_queue_next(grpc_completion_queue* queue, gpr_timespec deadline, void* more) {
  const grpc_event event = __real_grpc_completion_queue_next(queue, deadline, more);
  if (event.type == GRPC_OP_COMPLETE) __tsan_acquire(event.tag);
  return event;
}

decltype(gpr_mu_lock) __real_gpr_mu_lock;
void __wrap_gpr_mu_lock(gpr_mu* mutex) {
  __real_gpr_mu_lock(mutex);
  __tsan_acquire(mutex);
}

decltype(gpr_mu_unlock) __real_gpr_mu_unlock;
void __wrap_gpr_mu_unlock(gpr_mu* mutex) {
  __tsan_release(mutex);
  __real_gpr_mu_unlock(mutex);
}

decltype(gpr_cv_wait) __real_gpr_cv_wait;
int __wrap_gpr_cv_wait(gpr_cv* condition, gpr_mu* mutex, gpr_timespec deadline) {
  __tsan_release(mutex);
  const int timed_out = __real_gpr_cv_wait(condition, mutex, deadline);
  __tsan_acquire(mutex);
  return timed_out;
}

// absl::Mutex::Lock and Unlock.
void __real__ZN4absl7debian35Mutex4LockEv(void* mutex);
void __wrap__ZN4absl7debian35Mutex4LockEv(void* mutex) {
  __real__ZN4absl7debian35Mutex4LockEv(mutex);
  __tsan_acquire(mutex);
}

void __real__ZN4absl7debian35Mutex6UnlockEv(void* mutex);
void __wrap__ZN4absl7debian35Mutex6UnlockEv(void* mutex) {
  __tsan_release(mutex);
  __real__ZN4absl7debian35Mutex6UnlockEv(mutex);
}

// absl::ReleasableMutexLock::Release and the waits of absl::CondVar, which unlock and lock without the calls above.
void __real__ZN4absl7debian319ReleasableMutexLock7ReleaseEv(void** lock);
void __wrap__ZN4absl7debian319ReleasableMutexLock7ReleaseEv(void** lock) {
  __tsan_release(*lock);  // the lock's only member points to its mutex
  __real__ZN4absl7debian319ReleasableMutexLock7ReleaseEv(lock);
}

void __real__ZN4absl7debian37CondVar4WaitEPNS0_5MutexE(void* condition, void* mutex);
void __wrap__ZN4absl7debian37CondVar4WaitEPNS0_5MutexE(void* condition, void* mutex) {
  __tsan_release(mutex);
  __real__ZN4absl7debian37CondVar4WaitEPNS0_5MutexE(condition, mutex);
  __tsan_acquire(mutex);
}

bool __real__ZN4absl7debian37CondVar15WaitWithTimeoutEPNS0_5MutexENS0_8DurationE(void*, void*, absl::Duration);
bool __wrap__ZN4absl7debian37CondVar15WaitWithTimeoutEPNS0_5MutexENS0_8DurationE(void* condition, void* mutex,
                                                                                 absl::Duration timeout) {
  __tsan_release(mutex);
  const bool timed_out =
      __real__ZN4absl7debian37CondVar15WaitWithTimeoutEPNS0_5MutexENS0_8DurationE(condition, mutex, timeout);
  __tsan_acquire(mutex);
  return timed_out;
}

}  // extern "C"
#endif
