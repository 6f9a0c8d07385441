// Deletes the keys of changed rows from an external Redis server.
#include <charconv>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "orrery/cache/key_name.h"
#include "orrery/feeds/feed_sink.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::feeds {
namespace {

using runtime::Context;

// Unusable after an error.
class RedisLink {
 public:
  using Words = std::vector<std::string>;
  explicit RedisLink(std::unique_ptr<runtime::ByteStream> stream) : stream_(std::move(stream)) {}

  // Returns the strings of the reply, with its arrays flattened.
  StatusOr<Words> Call(const Context& context, const Words& words) {
    std::string request = absl::StrCat("*", words.size(), "\r\n");
    for (const std::string& word : words) absl::StrAppend(&request, "$", word.size(), "\r\n", word, "\r\n");
    RETURN_IF_ERROR(stream_->Write(context, request));
    received_.clear();
    Words reply;
    for (size_t left = 1, at = 0; left > 0; --left) {
      while (received_.find("\r\n", at) == std::string::npos) RETURN_IF_ERROR(Receive(context));
      const std::string line = received_.substr(at, received_.find("\r\n", at) - at);
      at += line.size() + 2;
      if (line.starts_with('+') || line.starts_with(':')) continue;
      if (line.starts_with('-') && sql::IsValidText(line)) return UnavailableError("Redis replied: " + line.substr(1));
      uint32_t count = 0;
      if ((!line.starts_with('*') && !line.starts_with('$')) ||
          std::from_chars(line.data() + 1, line.data() + line.size(), count).ec != std::errc())
        return UnavailableError("the sink does not speak the Redis protocol");
      if (line.starts_with('*')) {
        left += count;
        continue;
      }
      while (received_.size() < at + count + 2) RETURN_IF_ERROR(Receive(context));
      reply.push_back(received_.substr(at, count));
      at += size_t{count} + 2;
    }
    return reply;
  }

 private:
  Status Receive(const Context& context) {
    constexpr size_t kReplyBytesMax = size_t{16} << 20;
    char buffer[16 << 10];
    ASSIGN_OR_RETURN(const size_t count, stream_->Read(context, buffer, sizeof buffer));
    if (count == 0) return UnavailableError("Redis closed the connection");
    received_.append(buffer, count);
    return received_.size() <= kReplyBytesMax ? OkStatus() : UnavailableError("the reply of Redis is too long");
  }

  const std::unique_ptr<runtime::ByteStream> stream_;
  std::string received_;
};

struct RedisTarget {
  std::string host;
  std::string database = "0";
  std::string prefix;
};

class RedisSink final : public FeedSink {
 public:
  RedisSink(SinkAddress address, RedisTarget target) : address_(std::move(address)), target_(std::move(target)) {}

  ChangeReader::Scans scans() const override { return ChangeReader::Scans::kSkipped; }
  size_t bytes() const override { return bytes_; }
  void AddResolved(Timestamp) override {}
  void Clear() override {
    keys_.clear();
    cursors_.clear();
    bytes_ = 0;
  }

  Status Add(const RowChange& change) override {
    const std::string table = target_.prefix + cache::TablePrefix("", change.table.schema_name, change.table.name());
    if (change.before.empty() && change.after.empty()) {
      cursors_[absl::StrReplaceAll(table, {{"\\", "\\\\"}, {"*", "\\*"}, {"?", "\\?"}, {"[", "\\["}}) + "*"] = "0";
      bytes_ += table.size();
    }
    for (const std::span<const sql::Datum> row : {change.before, change.after}) {
      if (row.empty()) continue;
      std::string key = table;
      for (const sql::Table::KeyPart& part : change.table.key()) {
        const sql::Oid type = change.table.columns()[part.ordinal].type;
        ASSIGN_OR_RETURN(const std::string text, sql::FormatBounded(type, row[part.ordinal], change.eval.format));
        key += cache::EncodePart(text) + ":";
      }
      key.pop_back();
      bytes_ += key.size() + sizeof(std::string);
      keys_.insert(std::move(key));
    }
    return OkStatus();
  }

  Status Probe(const Context& context) override {
    ASSIGN_OR_RETURN(const std::string secret, ReadSinkSecret(context, address_));
    ASSIGN_OR_RETURN(auto stream, context.runtime().network().Connect(context, target_.host));
    auto link = std::make_unique<RedisLink>(std::move(stream));
    if (!secret.empty()) RETURN_IF_ERROR(link->Call(context, {"AUTH", secret}).status());
    RETURN_IF_ERROR(link->Call(context, {"SELECT", target_.database}).status());
    link_ = std::move(link);
    return OkStatus();
  }

  Status Send(const Context& context, const std::string&) override {
    if (!link_) RETURN_IF_ERROR(Probe(context));
    Status status = Invalidate(context);
    if (!status.ok()) link_.reset();
    return status;
  }

 private:
  // A scan keeps its place, because it may take longer than one attempt.
  Status Invalidate(const Context& context) {
    while (!cursors_.empty()) {
      auto& [pattern, cursor] = *cursors_.begin();
      ASSIGN_OR_RETURN(RedisLink::Words found,
                       link_->Call(context, {"SCAN", cursor, "MATCH", pattern, "COUNT", "1000"}));
      if (found.empty()) return UnavailableError("Redis returned no cursor");
      std::string next = std::exchange(found[0], "UNLINK");
      if (found.size() > 1) RETURN_IF_ERROR(link_->Call(context, found).status());
      cursor = std::move(next);
      if (cursor == "0") cursors_.erase(cursors_.begin());
    }
    RedisLink::Words words{"UNLINK"};
    words.insert(words.end(), keys_.begin(), keys_.end());
    return keys_.empty() ? OkStatus() : link_->Call(context, words).status();
  }

  const SinkAddress address_;
  const RedisTarget target_;
  std::unique_ptr<RedisLink> link_;
  std::set<std::string> keys_;
  std::map<std::string, std::string> cursors_;  // by the pattern of a table whose keys are all deleted
  size_t bytes_ = 0;
};

}  // namespace

StatusOr<std::unique_ptr<FeedSink>> OpenRedisSink(const SinkAddress& address) {
  constexpr std::string_view kOption = "?prefix=";
  RedisTarget target;
  std::string rest = address.url.substr(std::string_view("redis://").size());
  if (const size_t option = rest.find(kOption); option != std::string::npos) {
    target.prefix = rest.substr(option + kOption.size());
    rest.resize(option);
  }
  target.host = rest.substr(0, rest.find('/'));
  if (rest.size() > target.host.size() + 1) target.database = rest.substr(target.host.size() + 1);
  if (target.host.empty() || rest.find('?') != std::string::npos || target.prefix.find('&') != std::string::npos)
    return InvalidArgumentError("a Redis sink has the form redis://host[:port][/database][?prefix=text]");
  if (const auto decoded = cache::PartsOf(target.prefix, 1)) target.prefix = decoded->front();  // percent-encoding
  if (target.host.ends_with(']') || target.host.find(':') == std::string::npos) target.host += ":6379";
  return std::unique_ptr<FeedSink>(std::make_unique<RedisSink>(address, std::move(target)));
}

}  // namespace orrery::feeds
