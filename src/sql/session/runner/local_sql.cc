#include "orrery/sql/session/local_sql.h"

#include "orrery/base/assert.h"
#include "orrery/sql/session/no_answer.h"
#include "orrery/sql/types/bounded_text.h"
#include "orrery/sql/types/text_io.h"

namespace orrery::sql {
namespace {

class FirstValueSink final : public NoAnswer {
 public:
  Status Row(std::span<const Datum> values) override {
    if (!values.empty()) value_ = values[0].Owned();
    return OkStatus();
  }
  bool Rewind(uint64_t) override {
    value_ = {};
    return true;
  }
  const Datum& value() const { return value_; }

 private:
  Datum value_;
};

constexpr size_t kLocalTextBytesMax = 1 << 20;

class TextAnswer final : public NoAnswer {
 public:
  Status Row(std::span<const Datum> values) override {
    if (has_row_) text += '\n';
    has_row_ = true;
    for (size_t i = 0; i < values.size(); ++i) {
      if (i > 0) text += '|';
      if (!values[i].is_null()) RETURN_IF_ERROR(AppendBounded(columns_[i].type.oid, values[i], *format_, text));
    }
    if (text.size() <= kLocalTextBytesMax) return OkStatus();
    return {Code::kResourceExhausted, "54000", "the result is larger than a megabyte"};
  }
  Status CopyOut(std::string_view) override { return UnsupportedError("COPY TO STDOUT here"); }
  void StartRows(std::span<const ResultColumn> columns, const FormatCodes&, const FormatContext& format) override {
    columns_ = columns;
    format_ = &format;
  }
  uint64_t Mark() const override { return text.size(); }
  bool Rewind(uint64_t mark) override {
    text.resize(mark);
    has_row_ = mark > 0;
    return true;
  }

  std::string text;

 private:
  std::span<const ResultColumn> columns_;
  const FormatContext* format_ = nullptr;
  bool has_row_ = false;
};

}  // namespace

SessionStart NodeSessionStart(NodeSession session) {
  ORRERY_ASSERT(session.role != 0, "a session of the node has a role");
  ORRERY_ASSERT(!session.purpose.empty(), "a session of the node has a purpose");
  session.settings.emplace_back("application_name", std::move(session.purpose));
  if (session.search_path == NodeSession::SearchPath::kCatalog) {
    session.settings.emplace_back("search_path", kCatalogSearchPath);
    // ALTER DATABASE may have set a role, which need not be allowed to change the other settings.
    session.settings.emplace(session.settings.begin(), "role", "none");
  }
  return {.user = {},
          .database = std::move(session.database),
          .parameters = std::move(session.settings),
          .peer = "unix:node",
          .is_node = true,
          .role = session.role};
}

StatusOr<std::string> LocalSql::Print(const std::string& text) {
  TextAnswer answer;
  ASSIGN_OR_RETURN(const Progress progress, session_.Query(context_, text, answer));
  if (progress == Progress::kCopyIn) return UnsupportedError("COPY FROM STDIN here");
  return std::move(answer.text);
}

Status LocalSql::Run(const std::string& text) {
  FirstValueSink sink;
  return session_.Query(context_, text, sink).status();
}

StatusOr<Datum> LocalSql::Execute(const std::string& text, Parameters parameters) {
  constexpr size_t kPreparedMax = 2000;  // further texts use the unnamed statement
  FirstValueSink sink;
  const auto known = names_.find(text);
  const std::string name = known != names_.end()          ? known->second
                           : names_.size() < kPreparedMax ? std::to_string(names_.size())
                                                          : "";
  if (known == names_.end()) {
    RETURN_IF_ERROR(session_.Parse(context_, name, text, {}, sink));
    if (!name.empty()) names_[text] = name;
  }
  RETURN_IF_ERROR(session_.Bind(context_, "", name, {{}, std::move(parameters)}, {}, sink));
  RETURN_IF_ERROR(session_.Execute(context_, "", 0, AfterExecute::kSync, sink).status());
  RETURN_IF_ERROR(session_.Sync(context_));
  return sink.value();
}

Status LocalSql::CopyDone() {
  FirstValueSink sink;
  return session_.CopyDone(context_, sink).status();
}

}  // namespace orrery::sql
