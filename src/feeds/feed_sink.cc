#include "orrery/feeds/feed_sink.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "orrery/runtime/runtime.h"
#include "orrery/sql/types/json_text.h"
#include "orrery/sql/types/json_values.h"

namespace orrery::feeds {
namespace {

using runtime::Context;

enum class JsonColumns : uint8_t { kKey, kVisible };

StatusOr<std::string> RowAsJson(const RowChange& change, std::span<const sql::Datum> row, JsonColumns which) {
  if (row.empty()) return std::string("null");
  std::string out = "{";
  for (uint32_t i = 0; i < row.size(); ++i) {
    const sql::ColumnDescriptor& column = change.table.columns()[i];
    if (which == JsonColumns::kKey ? change.table.KeyPosition(i) < 0 : column.hidden) continue;
    if (out.size() > 1) out += ',';
    sql::AppendJsonString(column.name, out);
    out += ':';
    RETURN_IF_ERROR(sql::AppendJsonValue(change.eval, column.type, row[i], out));
  }
  // The type json preserves line breaks between its tokens.
  std::ranges::replace_if(
      out, [](char c) { return c == '\n' || c == '\r'; }, ' ');
  return std::move(out) + '}';
}

class JsonSink : public FeedSink {
 public:
  ChangeReader::Scans scans() const override { return ChangeReader::Scans::kWanted; }
  size_t bytes() const override { return lines_.size(); }
  bool Rewind(size_t bytes) override {
    lines_.resize(bytes);
    return true;
  }
  void Clear() override { std::string().swap(lines_); }
  void AddResolved(Timestamp ts) override { lines_ += R"({"op":"resolved","ts":")" + FeedTimestamp(ts) + "\"}\n"; }

  Status Add(const RowChange& change) override {
    using Kind = RowChange::Kind;
    constexpr const char* kOperations[] = {"insert", "update", "delete", "reset", "scan", "drop"};
    ASSIGN_OR_RETURN(const std::string old_key, RowAsJson(change, change.before, JsonColumns::kKey));
    ASSIGN_OR_RETURN(const std::string new_key, RowAsJson(change, change.after, JsonColumns::kKey));
    if (change.kind == Kind::kUpdate && old_key != new_key) {  // equal in SQL, as 1.0 and 1.00 are
      RETURN_IF_ERROR(Add({Kind::kDelete, change.table, change.ts, change.eval, change.before, {}}));
      return Add({Kind::kInsert, change.table, change.ts, change.eval, {}, change.after});
    }
    absl::StrAppend(&lines_, R"({"op":")", kOperations[size_t(change.kind)], R"(","ts":")", FeedTimestamp(change.ts),
                    R"(","schema":)");
    sql::AppendJsonString(change.table.schema_name, lines_);
    lines_ += R"(,"table":)";
    sql::AppendJsonString(change.table.name(), lines_);
    if (change.kind != Kind::kReset && change.kind != Kind::kDrop) {
      ASSIGN_OR_RETURN(const std::string before, RowAsJson(change, change.before, JsonColumns::kVisible));
      ASSIGN_OR_RETURN(const std::string after, RowAsJson(change, change.after, JsonColumns::kVisible));
      absl::StrAppend(&lines_, R"(,"key":)", change.after.empty() ? old_key : new_key, R"(,"before":)", before,
                      R"(,"after":)", after);
    }
    lines_ += "}\n";
    return OkStatus();
  }

 protected:
  const std::string& lines() const { return lines_; }

 private:
  std::string lines_;
};

class ObjectSink final : public JsonSink {
 public:
  explicit ObjectSink(std::unique_ptr<runtime::ObjectStore> store) : store_(std::move(store)) {}
  Status Probe(const Context& context) override { return store_->List(context, "", "").status(); }
  Status CheckNothingAfter(const Context& context, const std::string& name) override {
    ASSIGN_OR_RETURN(const runtime::ObjectPage page, store_->List(context, name.substr(0, name.find('/') + 1), name));
    for (const auto& object : page.objects) {
      if (object.name.ends_with(".ndjson") && absl::ascii_isdigit(object.name[name.find('/') + 1]))
        return {Code::kFailedPrecondition, kSinkIsAhead, "the sink already has " + object.name};
    }
    return OkStatus();
  }
  Status Send(const Context& context, const std::string& name) override {
    return store_->Put(context, name + ".ndjson", lines());
  }

 private:
  const std::unique_ptr<runtime::ObjectStore> store_;
};

class WebhookSink final : public JsonSink {
 public:
  WebhookSink(SinkAddress address, WebhookPost post) : address_(std::move(address)), post_(std::move(post)) {}
  Status Probe(const Context& context) override { return ReadSinkSecret(context, address_).status(); }
  Status Send(const Context& context, const std::string& name) override {
    ASSIGN_OR_RETURN(const std::string secret, ReadSinkSecret(context, address_));
    std::vector<std::string> headers{"Content-Type: application/x-ndjson", "Idempotency-Key: " + name,
                                     "Orrery-Feed: " + address_.feed};
    if (!secret.empty()) headers.push_back("Authorization: " + secret);
    return post_(context, address_.url, std::move(headers), lines());
  }

 private:
  const SinkAddress address_;
  const WebhookPost post_;
};

std::string UpToPath(const std::string& url) { return url.substr(0, url.find_first_of("/?#", url.find("://") + 3)); }

}  // namespace

std::string FeedTimestamp(Timestamp ts) {
  return absl::StrCat(absl::Dec(ts.wall_ns, absl::kZeroPad19), ".", absl::Dec(ts.logical, absl::kZeroPad10));
}

std::string ShownSinkUrl(const std::string& url) { return url.starts_with("http") ? UpToPath(url) : url; }

StatusOr<std::string> ReadSinkSecret(const Context& context, const SinkAddress& address) {
  if (address.secret_file.empty()) return std::string();
  ASSIGN_OR_RETURN(std::string secret, context.runtime().file_system().ReadFile(address.secret_file));
  absl::StripAsciiWhitespace(&secret);
  if (secret.empty() || std::ranges::any_of(secret, absl::ascii_iscntrl))
    return InvalidArgumentError(address.secret_file + " must contain exactly one line");
  return secret;
}

StatusOr<std::unique_ptr<FeedSink>> OpenFeedSink(runtime::Runtime& runtime, const SinkAddress& address,
                                                 WebhookPost post) {
  const std::string& url = address.url;
  constexpr size_t kUrlBytesMax = size_t{64} << 10;
  if (url.size() > kUrlBytesMax) return InvalidArgumentError("the sink's URL must not be longer than 64 KiB");
  if (url.find("://") == std::string::npos) return InvalidArgumentError("the sink must be a URL");
  if (UpToPath(url).find('@') != std::string::npos)
    return InvalidArgumentError("the sink's URL must not contain credentials").WithHint("Use secret_file.");
  const std::string scheme = url.substr(0, url.find("://"));
  if (scheme == "redis") return OpenRedisSink(address);
  if ((scheme == "http" || scheme == "https") && post)
    return std::unique_ptr<FeedSink>(std::make_unique<WebhookSink>(address, std::move(post)));
  if (scheme != "s3" && scheme != "file")
    return UnsupportedError("a change feed to " + scheme + "://").WithHint("Use s3, file, http, https or redis.");
  if (!address.secret_file.empty()) return InvalidArgumentError("secret_file applies only to webhooks and Redis");
  ASSIGN_OR_RETURN(auto store, runtime.OpenObjectStore({.url = url}));
  return std::unique_ptr<FeedSink>(std::make_unique<ObjectSink>(std::move(store)));
}

}  // namespace orrery::feeds
