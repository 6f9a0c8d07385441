// ResultDigest passes a request's output on to another sink and computes its SHA-256 hash. Output that is rewound still
// counts, so equal digests imply equal results but not the reverse. Not thread-safe.
#pragma once

#include <string>

#include "orrery/sql/session/client_session.h"

namespace orrery::sql {

class ResultDigest final : public ResultSink {
 public:
  explicit ResultDigest(ResultSink& next) : next_(next) {}

  void Add(int64_t number);
  void Add(std::string_view bytes);
  void Add(const Status& status);
  std::string Finish();

  Status Row(std::span<const Datum> values) override;
  void Describe(std::span<const ResultColumn> columns, const FormatCodes& formats) override {
    next_.Describe(columns, formats);
  }
  void StartRows(std::span<const ResultColumn> columns, const FormatCodes& formats,
                 const FormatContext& format) override;
  void CommandComplete(std::string_view tag) override;
  void SendNotice(const ClientNotice& notice) override;
  void EmptyQuery() override { next_.EmptyQuery(); }
  Status Deliver() override { return next_.Deliver(); }
  uint64_t Mark() const override { return next_.Mark(); }
  bool Rewind(uint64_t mark) override { return next_.Rewind(mark); }
  bool BeginHold() override { return next_.BeginHold(); }
  bool EndHold() override { return next_.EndHold(); }
  // COPY is never replayed.
  Status CopyOut(std::string_view bytes) override { return next_.CopyOut(bytes); }
  void StartCopyIn(size_t column_count, int16_t format) override { next_.StartCopyIn(column_count, format); }
  void StartCopyOut(size_t column_count, int16_t format) override { next_.StartCopyOut(column_count, format); }
  void FinishCopyOut() override { next_.FinishCopyOut(); }

 private:
  ResultSink& next_;
  std::string pending_;  // the hash of what came before, and the input since
  std::span<const ResultColumn> columns_;
  const FormatCodes* formats_ = nullptr;
  const FormatContext* format_ = nullptr;
};

}  // namespace orrery::sql
