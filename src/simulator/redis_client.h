// RedisClient: a connection to the Redis port of a simulated node, for requests that return a number. Not thread-safe.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "simulator/cluster.h"

namespace orrery::cli {

class RedisClient {
 public:
  using Number = std::optional<int64_t>;

  RedisClient(ClientEnv& env, uint64_t node) : context_(env.context.WithTimeout(10s)) {
    auto stream = env.context.runtime().network().Connect(context_, RespAddress(NodeId(node)));
    if (stream.ok()) stream_ = std::move(*stream);
  }

  bool Send(std::string_view requests) { return stream_ && stream_->Write(context_, requests).ok(); }
  // The next reply, unless it is an error.
  std::optional<Number> Read(bool& is_connected) {
    const std::optional<std::string> head = Line();
    is_connected = head.has_value();
    if (head && (*head)[0] == ':') return Number(std::stoll(head->substr(1)));
    if (!head || (*head)[0] != '$') return std::nullopt;
    if (*head == "$-1") return Number();
    const std::optional<std::string> body = Line();
    is_connected = body.has_value();
    return body ? std::optional(Number(std::stoll(*body))) : std::nullopt;
  }

 private:
  std::optional<std::string> Line() {
    while (received_.find("\r\n") == std::string::npos) {
      char buffer[4096];
      const auto count = stream_->Read(context_, buffer, sizeof buffer);
      if (!count.ok() || *count == 0) return std::nullopt;
      received_.append(buffer, *count);
    }
    const size_t end = received_.find("\r\n");
    std::string line = received_.substr(0, end);
    received_.erase(0, end + 2);
    return line.empty() ? std::nullopt : std::optional(std::move(line));
  }

  const runtime::Context context_;
  std::unique_ptr<runtime::ByteStream> stream_;
  std::string received_;
};

}  // namespace orrery::cli
