#include "cli/table_file/text_source.h"

#include <iconv.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <system_error>

namespace orrery::cli {

namespace {

constexpr size_t kPieceBytes = 1 << 16;
constexpr size_t kHeldBytesMax = 32;  // of the characters that a converter holds back, in UTF-8

struct ByteOrderMark {
  std::string_view bytes;
  const char* encoding;
};
// The longer ones first: UTF-32's begins like UTF-16's.
constexpr ByteOrderMark kByteOrderMarks[] = {{{"\xFF\xFE\0\0", 4}, "UTF-32LE"},
                                             {{"\0\0\xFE\xFF", 4}, "UTF-32BE"},
                                             {{"\xEF\xBB\xBF", 3}, "UTF-8"},
                                             {{"\xFF\xFE", 2}, "UTF-16LE"},
                                             {{"\xFE\xFF", 2}, "UTF-16BE"}};

// Text in Latin letters has a zero in every second byte there.
const char* GuessByZeros(std::string_view start) {
  std::array<size_t, 2> zeros{};
  for (size_t i = 0; i < start.size(); ++i) zeros[i % 2] += start[i] == '\0';
  if (zeros[1] * 4 > start.size() && zeros[0] * 16 < start.size()) return "UTF-16LE";
  if (zeros[0] * 4 > start.size() && zeros[1] * 16 < start.size()) return "UTF-16BE";
  return "UTF-8";
}

bool IsOpen(iconv_t converter) { return reinterpret_cast<intptr_t>(converter) != -1; }

// Empty where the bytes mean nothing in the code page.
std::string Converted(std::string_view bytes, const char* encoding) {
  const iconv_t converter = iconv_open("UTF-8", encoding);
  if (!IsOpen(converter)) return "";
  std::string in(bytes);
  std::string out(bytes.size() * 4, '\0');
  char* from = in.data();
  size_t from_left = in.size();
  char* to = out.data();
  size_t to_left = out.size();
  const bool good = iconv(converter, &from, &from_left, &to, &to_left) != size_t(-1);
  iconv_close(converter);
  if (!good) return "";
  out.resize(out.size() - to_left);
  return out;
}

// The converters of windows-1255 and windows-1258 hold back each letter, because an accent may follow it.
bool AppendHeldCharacters(iconv_t converter, std::string& out) {
  std::array<char, kHeldBytesMax> held{};
  char* to = held.data();
  size_t to_left = held.size();
  const bool is_flushed = iconv(converter, nullptr, nullptr, &to, &to_left) != size_t(-1);
  out.append(held.data(), to);
  return is_flushed;
}

bool IsWordByte(char c) {
  const auto byte = uint8_t(c);
  return byte >= 0x80 || (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z');
}

}  // namespace

StatusOr<std::unique_ptr<TextSource>> TextSource::Open(const std::string& path, const std::string& encoding) {
  std::unique_ptr<TextSource> source(new TextSource());
  source->file_ = std::fopen(path.c_str(), "rbe");
  if (source->file_ == nullptr)
    return NotFoundError("cannot read " + path + ": " + std::generic_category().message(errno));
  if (std::fseek(source->file_, 0, SEEK_END) == 0) source->size_ = uint64_t(std::max(0L, std::ftell(source->file_)));
  std::rewind(source->file_);
  RETURN_IF_ERROR(source->Start(encoding));
  return source;
}

TextSource::~TextSource() {
  if (converter_ != nullptr) iconv_close(iconv_t(converter_));
  if (file_ != nullptr) std::fclose(file_);
}

Status TextSource::Start(const std::string& encoding) {
  pending_.resize(kPieceBytes);
  pending_.resize(std::fread(pending_.data(), 1, pending_.size(), file_));
  if (std::ferror(file_) != 0) return UnavailableError("cannot read the file");
  offset_ = pending_.size();
  encoding_ = encoding;
  was_told_ = !encoding.empty();
  for (const ByteOrderMark& mark : kByteOrderMarks) {
    if (!pending_.starts_with(mark.bytes)) continue;
    if (encoding_.empty()) encoding_ = mark.encoding;
    if (encoding_ == mark.encoding) pending_.erase(0, mark.bytes.size());
    was_told_ = true;
    break;
  }
  if (encoding_.empty()) encoding_ = GuessByZeros(pending_);
  const iconv_t converter = iconv_open("UTF-8", encoding_.c_str());
  if (!IsOpen(converter)) {
    return InvalidArgumentError("unknown encoding \"" + encoding_ +
                                "\" (`iconv -l` lists them: windows-1252, ISO-8859-2, …)");
  }
  converter_ = converter;
  return OkStatus();
}

StatusOr<bool> TextSource::Read(std::string& out) {
  const size_t before = out.size();
  while (out.size() == before) {
    if (pending_.size() < kPieceBytes && std::feof(file_) == 0) {
      const size_t kept = pending_.size();
      pending_.resize(kept + kPieceBytes);
      const size_t read = std::fread(pending_.data() + kept, 1, kPieceBytes, file_);
      if (std::ferror(file_) != 0) return Status(UnavailableError("cannot read the file"));
      pending_.resize(kept + read);
      offset_ += read;
    }
    if (pending_.empty()) {
      if (!AppendHeldCharacters(iconv_t(converter_), out)) return NoText("", 0);
      return out.size() > before;
    }
    out.resize(before + pending_.size() * 3 + kHeldBytesMax);
    char* from = pending_.data();
    size_t from_left = pending_.size();
    char* to = out.data() + before;
    size_t to_left = out.size() - before;
    const bool stopped = iconv(iconv_t(converter_), &from, &from_left, &to, &to_left) == size_t(-1);
    const int cause = stopped ? errno : 0;
    out.resize(out.size() - to_left);
    line_ += uint64_t(std::count(out.begin() + ptrdiff_t(before), out.end(), '\n'));
    const size_t done = pending_.size() - from_left;
    const bool is_cut = cause == EINVAL && std::feof(file_) != 0;  // in the middle of the last character
    if (cause == EILSEQ || is_cut) return NoText(pending_, done);
    pending_.erase(0, done);
    constexpr std::string_view kMark = "\xEF\xBB\xBF";
    if (!has_begun_ && std::string_view(out).substr(before).starts_with(kMark)) out.erase(before, kMark.size());
    has_begun_ = has_begun_ || done > 0;
  }
  return true;
}

Status TextSource::NoText(std::string_view bytes, size_t position) const {
  std::string message = "line " + std::to_string(line_) + ": invalid byte sequence for encoding " + encoding_;
  if (was_told_) return InvalidArgumentError(message + "; --encoding names another one");
  size_t begin = position;
  while (begin > 0 && position - begin < 20 && IsWordByte(bytes[begin - 1])) --begin;
  size_t end = position;
  while (end < bytes.size() && end - position < 20 && IsWordByte(bytes[end])) ++end;
  const std::string_view word = bytes.substr(begin, end - begin);
  message =
      "line " + std::to_string(line_) + ": the file is not in UTF-8, and does not declare its encoding. Specify it:";
  for (const char* page : {"windows-1252", "windows-1250", "windows-1251", "IBM850"}) {
    const std::string shown = Converted(word, page);
    if (!shown.empty()) message += std::string("\n  --encoding ") + page + " reads \"" + shown + "\"";
  }
  return InvalidArgumentError(message);
}

}  // namespace orrery::cli
