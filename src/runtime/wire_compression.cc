#include "orrery/runtime/wire_compression.h"

#include <lz4.h>

namespace orrery::runtime {
namespace {

constexpr std::string_view kCompressedMark("\0LZ4", 4);  // no message has a field 0
constexpr size_t kCompressedBytesMin = 256;
constexpr size_t kCompressedBytesMax = size_t{64} << 20;

bool CarriesRows(Method method) {
  return method == Method::kRaftMessages || method == Method::kKvBatch || method == Method::kRaftSnapshot ||
         method == Method::kFragment;
}

class CompressingTransport final : public Transport {
 public:
  CompressingTransport(WireCompression& compression, std::unique_ptr<Transport> inner)
      : compression_(compression), inner_(std::move(inner)) {}

  void SetIdentity(NodeId node, std::string_view cluster_id) override { inner_->SetIdentity(node, cluster_id); }
  StatusOr<std::string> Start(const Context& context, std::string_view address) override {
    return inner_->Start(context, address);
  }
  void Stop() override { inner_->Stop(); }
  void SetAddress(NodeId node, std::string_view address) override { inner_->SetAddress(node, address); }
  StatusOr<std::string> CallAddress(const Context& context, std::string_view address, Method method,
                                    std::string_view request) override {
    return inner_->CallAddress(context, address, method, request);
  }

  StatusOr<std::string> Call(const Context& context, NodeId to, Method method, std::string_view request) override {
    if (!CarriesRows(method)) return inner_->Call(context, to, method, request);
    const std::optional<std::string> packed = compression_.Compress(to, request);
    StatusOr<std::string> response = inner_->Call(context, to, method, packed ? *packed : request);
    if (!response.ok() || !response->starts_with(kCompressedMark)) return response;
    std::string buffer;
    if (!WireCompression::Expand(*response, buffer).ok()) return AmbiguousError("malformed compressed response");
    return buffer;
  }

  void Send(NodeId to, Method method, std::string message) override {
    std::optional<std::string> packed = CarriesRows(method) ? compression_.Compress(to, message) : std::nullopt;
    inner_->Send(to, method, std::move(packed ? *packed : message));
  }

  void Serve(Method method, CallHandler handler) override {
    if (!CarriesRows(method)) return inner_->Serve(method, std::move(handler));
    inner_->Serve(method,
                  [this, handler](const Context& c, NodeId from, std::string_view bytes) -> StatusOr<std::string> {
                    std::string buffer;
                    ASSIGN_OR_RETURN(const std::string_view request, WireCompression::Expand(bytes, buffer));
                    ASSIGN_OR_RETURN(std::string response, handler(c, from, request));
                    std::optional<std::string> packed = compression_.Compress(from, response);
                    return std::move(packed ? *packed : response);
                  });
  }

  void ServeOneWay(Method method, MessageHandler handler) override {
    if (!CarriesRows(method)) return inner_->ServeOneWay(method, std::move(handler));
    inner_->ServeOneWay(method, [handler](const Context& context, NodeId from, std::string_view bytes) {
      std::string buffer;
      if (const auto message = WireCompression::Expand(bytes, buffer); message.ok()) handler(context, from, *message);
    });
  }

 private:
  WireCompression& compression_;
  const std::unique_ptr<Transport> inner_;
};

}  // namespace

void WireCompression::SetPeers(std::set<NodeId> peers) {
  const MutexLock lock(mutex_);
  peers_ = std::move(peers);
  has_peers_ = !peers_.empty();
}

std::optional<std::string> WireCompression::Compress(NodeId to, std::string_view payload) {
  if (!has_peers_ || payload.size() < kCompressedBytesMin || payload.size() > kCompressedBytesMax) return std::nullopt;
  if (const MutexLock lock(mutex_); !peers_.contains(to)) return std::nullopt;
  std::string packed(kCompressedMark);
  wire::AppendVarint(packed, payload.size());
  const size_t header = packed.size();
  packed.resize(payload.size() - 1);
  const int size =
      LZ4_compress_default(payload.data(), packed.data() + header, int(payload.size()), int(packed.size() - header));
  if (size <= 0) return std::nullopt;  // it would not shrink
  packed.resize(header + size_t(size));
  bytes_saved_.fetch_add(payload.size() - packed.size(), std::memory_order_relaxed);
  return packed;
}

StatusOr<std::string_view> WireCompression::Expand(std::string_view payload, std::string& buffer) {
  if (!payload.starts_with(kCompressedMark)) return payload;
  payload.remove_prefix(kCompressedMark.size());
  uint64_t size = 0;
  if (wire::ReadVarint(payload, size) && size <= kCompressedBytesMax && payload.size() < size) {
    buffer.resize(size);
    if (LZ4_decompress_safe(payload.data(), buffer.data(), int(payload.size()), int(size)) == int(size))
      return std::string_view(buffer);
  }
  return DataLossError("malformed compressed payload");
}

std::unique_ptr<Transport> WireCompression::Wrap(std::unique_ptr<Transport> transport) {
  return std::make_unique<CompressingTransport>(*this, std::move(transport));
}

}  // namespace orrery::runtime
