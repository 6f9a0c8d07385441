// KeptRows: rows of a statement that its client takes in portions, or walks up and down. KeepingSink puts them there
// while the statement runs to its end. Not thread-safe.
#pragma once

#include <algorithm>
#include <span>
#include <string>
#include <vector>

#include "orrery/sql/exec/memory.h"
#include "orrery/sql/exec/row_store.h"
#include "orrery/sql/session/client_session.h"

namespace orrery::sql {

class KeptRows {
 public:
  // `first`: how many rows came before and are not kept.
  KeptRows(uint64_t limit_bytes, MemoryAccount& session, Workspace* workspace, uint64_t first)
      : memory_(limit_bytes, session), first_(first), rows_(memory_, workspace) {}

  Status Add(std::span<const Datum> row) { return rows_.Add(row); }
  void Truncate(size_t count) { rows_.Truncate(count); }
  size_t count() const { return rows_.size(); }
  // Rows are counted from 0 over all there were.
  uint64_t begin() const { return first_; }
  uint64_t end() const { return first_ + rows_.size(); }
  StatusOr<std::span<const Datum>> row(uint64_t i) {
    const std::span<const Datum> found = rows_.At(i - first_);
    RETURN_IF_ERROR(rows_.status());
    return found;
  }

 private:
  MemoryAccount memory_;
  const uint64_t first_;
  RowStore rows_;
};

class KeepingSink final : public ResultSink {
 public:
  KeepingSink(ResultSink& client, KeptRows& rows) : client_(client), rows_(rows) {}
  const std::string& tag() const { return tag_; }

  Status Row(std::span<const Datum> values) override { return rows_.Add(values); }
  Status CopyOut(std::string_view) override { return InternalError("COPY gives no rows"); }
  void Describe(std::span<const ResultColumn>, const FormatCodes&) override {}
  void StartRows(std::span<const ResultColumn>, const FormatCodes&, const FormatContext&) override {}
  void CommandComplete(std::string_view tag) override { tag_ = tag; }
  void EmptyQuery() override {}
  void SendNotice(const ClientNotice& notice) override { client_.SendNotice(notice); }
  void StartCopyIn(size_t, int16_t) override {}
  void StartCopyOut(size_t, int16_t) override {}
  void FinishCopyOut() override {}
  // Rows can always be taken back; notices as long as the client has not got them.
  uint64_t Mark() const override {
    marked_rows_ = rows_.count();
    return client_.Mark();
  }
  bool Rewind(uint64_t mark) override {
    if (!client_.Rewind(mark)) return false;
    rows_.Truncate(marked_rows_);
    return true;
  }

 private:
  ResultSink& client_;
  KeptRows& rows_;
  std::string tag_;
  mutable size_t marked_rows_ = 0;  // one mark is in use at a time
};

}  // namespace orrery::sql
