#include "server/console/json_results.h"

#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "orrery/base/ignore_error.h"
#include "orrery/sql/session/no_answer.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::server {
namespace {

class JsonSink final : public sql::NoAnswer {
 public:
  void StartRows(std::span<const sql::ResultColumn> columns, const sql::FormatCodes&,
                 const sql::FormatContext& format) override {
    columns_.assign(columns.begin(), columns.end());
    format_ = &format;
  }

  Status Row(std::span<const sql::Datum> values) override {
    constexpr size_t kRowsMax = 25'000;
    is_truncated_ |= rows_.size() == kRowsMax || bytes_ > kBytesMax;
    if (is_truncated_) return OkStatus();
    auto row = nlohmann::json::array();
    for (size_t i = 0; i < values.size() && bytes_ <= kBytesMax; ++i) {
      std::string text;
      if (!values[i].is_null()) RETURN_IF_ERROR(sql::AppendBounded(columns_[i].type.oid, values[i], *format_, text));
      bytes_ += text.size() + kValueBytes;
      row.push_back(values[i].is_null() ? nlohmann::json() : nlohmann::json(std::move(text)));
    }
    is_truncated_ = bytes_ > kBytesMax;
    if (!is_truncated_) rows_.push_back(std::move(row));
    return OkStatus();
  }

  void CommandComplete(std::string_view tag) override {
    constexpr size_t kResultsMax = 100;
    auto names = nlohmann::json::array(), numeric = nlohmann::json::array();
    for (const sql::ResultColumn& column : std::exchange(columns_, {})) {
      const sql::TypeInfo* const type = sql::FindType(column.type.oid);
      names.push_back(column.name);
      numeric.push_back(type != nullptr && char(type->category) == 'N');
    }
    if (results_.size() == kResultsMax) results_.erase(results_.begin());
    results_.push_back({{"columns", names},
                        {"numeric", numeric},
                        {"rows", std::exchange(rows_, {})},
                        {"command", tag},
                        {"truncated", std::exchange(is_truncated_, false)}});
    ++completed_;
  }

  void SendNotice(const sql::ClientNotice& notice) override { AddNotice(notice.status.message()); }
  void AddNotice(std::string_view text) {
    constexpr size_t kNoticesMax = 1000, kNoticeBytesMax = 1000;
    if (notices_.size() < kNoticesMax) notices_.emplace_back(text.substr(0, kNoticeBytesMax));
  }
  Status CopyOut(std::string_view) override { return UnsupportedError("COPY TO STDOUT in the console"); }
  uint64_t Mark() const override { return completed_ << 32 | rows_.size(); }
  bool Rewind(uint64_t mark) override {
    if (mark >> 32 != completed_) return false;
    rows_.resize(uint32_t(mark));
    is_truncated_ = false;
    return true;
  }

  nlohmann::json Finish() { return {{"results", std::move(results_)}, {"notices", notices_}}; }

 private:
  static constexpr size_t kBytesMax = 8 << 20;
  static constexpr size_t kValueBytes = 16;

  std::vector<sql::ResultColumn> columns_;
  const sql::FormatContext* format_ = nullptr;
  nlohmann::json::array_t rows_, results_;
  std::vector<std::string> notices_;
  uint64_t completed_ = 0;
  size_t bytes_ = 0;
  bool is_truncated_ = false;
};

}  // namespace

nlohmann::json ErrorJson(const Status& status) {
  return {{"code", status.sqlstate()},
          {"message", status.message()},
          {"detail", status.fields().detail},
          {"hint", status.fields().hint}};
}

nlohmann::json RunScript(const runtime::Context& context, sql::ClientSession& session, std::string_view script) {
  JsonSink sink;
  session.TakeReportedParameters();  // publishes application_name
  const Status valid = sql::CheckText(script);
  StatusOr<sql::Progress> progress = valid.ok() ? session.Query(context, script, sink) : valid;
  if (progress.ok() && *progress == sql::Progress::kCopyIn) {
    IgnoreError(session.CopyFail(context, "the console cannot send data"), "it returns the failure that it causes");
    progress = UnsupportedError("COPY FROM STDIN in the console");
  }
  if (session.transaction_status() != sql::TransactionStatus::kIdle)
    sink.AddNotice("The transaction was still open at the end of the script, and has been rolled back.");
  nlohmann::json response = sink.Finish();
  if (!progress.ok()) response["error"] = ErrorJson(progress.status());
  return response;
}

}  // namespace orrery::server
