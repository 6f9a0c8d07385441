#include "server/replication/local_sql.h"

namespace orrery::server {
namespace {

class FirstValueSink final : public sql::ResultSink {
 public:
  Status Row(std::span<const sql::Datum> values) override {
    if (!values.empty()) value_ = values[0].Owned();
    return OkStatus();
  }
  Status CopyOut(std::string_view) override { return OkStatus(); }
  void Describe(std::span<const sql::ResultColumn>, const sql::FormatCodes&) override {}
  void StartRows(std::span<const sql::ResultColumn>, const sql::FormatCodes&, const sql::FormatContext&) override {}
  void CommandComplete(std::string_view) override {}
  void EmptyQuery() override {}
  void SendNotice(const sql::ClientNotice&) override {}
  void StartCopyIn(size_t, int16_t) override {}
  void StartCopyOut(size_t, int16_t) override {}
  void FinishCopyOut() override {}
  uint64_t Mark() const override { return 0; }
  bool Rewind(uint64_t) override {
    value_ = {};
    return true;
  }
  const sql::Datum& value() const { return value_; }

 private:
  sql::Datum value_;
};

}  // namespace

Status LocalSql::Run(const std::string& text) {
  FirstValueSink sink;
  return session_.Query(context_, text, sink).status();
}

StatusOr<sql::Datum> LocalSql::Execute(const std::string& text, Parameters parameters) {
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
  RETURN_IF_ERROR(session_.Execute(context_, "", 0, sql::AfterExecute::kSync, sink).status());
  RETURN_IF_ERROR(session_.Sync(context_));
  return sink.value();
}

Status LocalSql::CopyDone() {
  FirstValueSink sink;
  return session_.CopyDone(context_, sink).status();
}

}  // namespace orrery::server
