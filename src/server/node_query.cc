#include "server/node_query.h"

#include <memory>
#include <span>
#include <string_view>

#include "orrery/sql/types/text_io.h"

namespace orrery::server {
namespace {

constexpr size_t kAnswerBytesMax = 1 << 20;

class TextAnswer final : public sql::ResultSink {
 public:
  Status Row(std::span<const sql::Datum> values) override {
    if (has_row_) text += '\n';
    has_row_ = true;
    for (size_t i = 0; i < values.size(); ++i) {
      if (i > 0) text += '|';
      if (!values[i].is_null()) text += sql::FormatText(columns_[i].type.oid, values[i], *format_);
    }
    if (text.size() <= kAnswerBytesMax) return OkStatus();
    return {Code::kResourceExhausted, "54000", "the result is larger than a megabyte"};
  }
  Status CopyOut(std::string_view) override { return UnsupportedError("COPY TO STDOUT here"); }
  void Describe(std::span<const sql::ResultColumn>, const sql::FormatCodes&) override {}
  void StartRows(std::span<const sql::ResultColumn> columns, const sql::FormatCodes&,
                 const sql::FormatContext& format) override {
    columns_ = columns;
    format_ = &format;
  }
  void CommandComplete(std::string_view) override {}
  void EmptyQuery() override {}
  void SendNotice(const sql::ClientNotice&) override {}
  void StartCopyIn(size_t, int16_t) override {}
  void StartCopyOut(size_t, int16_t) override {}
  void FinishCopyOut() override {}
  uint64_t Mark() const override { return text.size(); }
  bool Rewind(uint64_t mark) override {
    text.resize(mark);
    has_row_ = mark > 0;
    return true;
  }

  std::string text;

 private:
  std::span<const sql::ResultColumn> columns_;
  const sql::FormatContext* format_ = nullptr;
  bool has_row_ = false;
};

}  // namespace

StatusOr<std::string> QueryAsNode(const runtime::Context& context, sql::SessionFactory& sessions,
                                  const std::string& database, const std::string& text) {
  ASSIGN_OR_RETURN(
      const auto session,
      sessions.Open(
          context, {.user = "postgres", .database = database, .parameters = {}, .peer = "unix:node", .is_node = true}));
  TextAnswer answer;
  ASSIGN_OR_RETURN(const sql::Progress progress, session->Query(context, text, answer));
  if (progress == sql::Progress::kCopyIn) return UnsupportedError("COPY FROM STDIN here");
  return std::move(answer.text);
}

}  // namespace orrery::server
