// TextSource: a text file as UTF-8, whatever it was saved in.
#pragma once

#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <string_view>

#include "orrery/base/status_or.h"

namespace orrery::cli {

class TextSource {
 public:
  // `encoding`: a name that iconv knows; empty: told by a byte-order mark, by zero bytes (UTF-16), or else UTF-8.
  static StatusOr<std::unique_ptr<TextSource>> Open(const std::string& path, const std::string& encoding);
  ~TextSource();
  TextSource(const TextSource&) = delete;
  TextSource& operator=(const TextSource&) = delete;

  // Appends the next piece of text; false if there is none. Bytes that are no text in the encoding are an error that
  // names their line, and says how some code pages would read them.
  StatusOr<bool> Read(std::string& out);
  const std::string& encoding() const { return encoding_; }
  double Progress() const { return size_ == 0 ? 1 : double(offset_) / double(size_); }

 private:
  TextSource() = default;
  Status Start(const std::string& encoding);
  Status NoText(std::string_view bytes, size_t position) const;

  std::FILE* file_ = nullptr;
  void* converter_ = nullptr;  // iconv_t
  std::string encoding_;
  bool was_told_ = false;  // by the caller, or by a byte-order mark
  std::string pending_;    // bytes not yet converted
  uint64_t size_ = 0;
  uint64_t offset_ = 0;
  uint64_t line_ = 1;  // of the text that comes next
  bool has_begun_ = false;
};

}  // namespace orrery::cli
