// Numbers: a client that keeps the first column of each row, an integer.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "orrery/sql/session/session_manager.h"

namespace orrery::sql {

class Numbers final : public ResultSink {
 public:
  Status Row(std::span<const Datum> values) override {
    rows.push_back(values[0].as_int());
    return OkStatus();
  }
  Status CopyOut(std::string_view) override { return OkStatus(); }
  void Describe(std::span<const ResultColumn>, const FormatCodes&) override {}
  void StartRows(std::span<const ResultColumn>, const FormatCodes&, const FormatContext&) override {}
  void CommandComplete(std::string_view) override {}
  void EmptyQuery() override {}
  void SendNotice(const ClientNotice&) override {}
  void StartCopyIn(size_t, int16_t) override {}
  void StartCopyOut(size_t, int16_t) override {}
  void FinishCopyOut() override {}
  uint64_t Mark() const override { return rows.size(); }
  bool Rewind(uint64_t mark) override {
    rows.resize(mark);
    return true;
  }
  std::vector<int64_t> rows;
};

}  // namespace orrery::sql
