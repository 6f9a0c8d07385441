// LCS: the longest common subsequence of two strings.
#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "cache/commands/command_functions.h"
#include "cache/values/collections.h"

namespace orrery::cache {

namespace {

// Consecutive bytes of the subsequence that are also consecutive in both strings.
struct CommonRun {
  std::array<size_t, 2> begins;
  size_t size = 0;
};

// The last run comes first.
std::vector<CommonRun> FindCommonRuns(const std::array<std::string, 2>& texts) {
  const auto& [a, b] = texts;
  const size_t width = b.size() + 1;
  std::vector<uint16_t> lengths((a.size() + 1) * width);  // for each pair of prefixes
  for (size_t i = 0; i < a.size(); ++i) {
    for (size_t j = 0, cell = i * width; j < b.size(); ++j, ++cell)
      lengths[cell + width + 1] =
          a[i] == b[j] ? uint16_t(lengths[cell] + 1) : std::max(lengths[cell + 1], lengths[cell + width]);
  }
  std::vector<CommonRun> runs;
  for (size_t i = a.size(), j = b.size(); i > 0 && j > 0;) {
    if (a[i - 1] != b[j - 1]) {
      --(lengths[(i - 1) * width + j] > lengths[i * width + j - 1] ? i : j);
      continue;
    }
    if (runs.empty() || runs.back().begins != std::array{i, j}) runs.emplace_back();
    runs.back() = {{--i, --j}, runs.back().size + 1};
  }
  return runs;
}

struct SubsequenceOptions {
  bool shows_length = false;
  bool shows_runs = false;
  bool shows_sizes = false;
  int64_t size_min = 0;
};

StatusOr<SubsequenceOptions> ReadSubsequenceOptions(const Call& call) {
  SubsequenceOptions options;
  for (size_t i = 3; i < call.words.size(); ++i) {
    if (call.HasValue(i, "minmatchlen")) {
      ASSIGN_OR_RETURN(options.size_min, IntegerIn(call.word(++i)));
      continue;
    }
    if (call.Is(i, "len")) options.shows_length = true;
    else if (call.Is(i, "idx")) options.shows_runs = true;
    else if (call.Is(i, "withmatchlen")) options.shows_sizes = true;
    else return SyntaxError();
  }
  if (options.shows_length && options.shows_runs)
    return Refusal("ERR If you want both the length and indexes, please just use IDX.");
  return options;
}

void AnswerSubsequence(ReplyWriter& reply, const std::array<std::string, 2>& texts, const SubsequenceOptions& options) {
  std::vector<CommonRun> runs = FindCommonRuns(texts);
  std::string common;
  for (const CommonRun& run : runs) common.insert(0, texts[0], run.begins[0], run.size);
  if (!options.shows_runs) return options.shows_length ? reply.Integer(std::ssize(common)) : reply.Bulk(common);
  std::erase_if(runs, [&](const CommonRun& run) { return int64_t(run.size) < options.size_min; });
  reply.Map(2);
  reply.Named("matches").Array(runs.size());
  for (const CommonRun& run : runs) {
    reply.Array(options.shows_sizes ? 3 : 2);
    for (const size_t begin : run.begins) {
      reply.Array(2);
      reply.Integer(int64_t(begin));
      reply.Integer(int64_t(begin + run.size - 1));
    }
    if (options.shows_sizes) reply.Integer(int64_t(run.size));
  }
  reply.Named("len").Integer(std::ssize(common));
}

}  // namespace

Status Lcs(Call& call) {
  constexpr size_t kCellsMax = size_t{128} << 20;  // so the shorter string's length fits in a cell
  ASSIGN_OR_RETURN(const Target first, FindString(call, call.word(1)));
  return ReadTogether(call, first, [&]() -> Status {
    std::array<std::string, 2> texts;
    for (size_t i = 0; i < texts.size(); ++i) {
      auto text = ReadStringAt(call, call.word(i + 1));
      if (!text.ok())
        return IsWrongType(text.status()) ? Refusal("ERR The specified keys must contain string values")
                                          : text.status();
      texts[i] = std::move(*text).value_or("");
    }
    ASSIGN_OR_RETURN(const SubsequenceOptions options, ReadSubsequenceOptions(call));
    const size_t cells = (texts[0].size() + 1) * (texts[1].size() + 1);
    if (cells > kCellsMax) return Refusal("ERR the strings are too long for LCS");
    sql::MemoryAccount memory(sql::MemoryPool::kUnlimited, call.connection.memory().account());
    RETURN_IF_ERROR(memory.Charge(cells * sizeof(uint16_t)));
    AnswerSubsequence(call.reply, texts, options);
    return OkStatus();
  });
}

}  // namespace orrery::cache
