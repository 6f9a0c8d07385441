// TsTokenizer splits text into the tokens of PostgreSQL's default parser. Stored tsvectors and index entries depend on
// its answers, so they must not change. Not thread-safe.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace orrery::sql {

struct TsToken {
  // As ts_token_type() numbers them.
  enum Kind : uint8_t {
    kAsciiWord = 1,
    kWord,
    kNumWord,
    kEmail,
    kUrl,
    kHost,
    kScientific,
    kVersion,
    kNumPart,
    kPart,
    kAsciiPart,
    kBlank,
    kTag,
    kProtocol,
    kNumCompound,
    kAsciiCompound,
    kCompound,
    kUrlPath,
    kFile,
    kDecimal,
    kSigned,
    kUnsigned,
    kEntity,
  };
  Kind kind = kBlank;
  std::string_view text;

  template <class... Kinds>
  bool Is(Kinds... kinds) const {
    return ((kind == kinds) || ...);
  }
  bool is_indexed() const { return !Is(kBlank, kTag, kProtocol, kEntity); }
  bool has_parts() const { return Is(kUrl, kNumCompound, kAsciiCompound, kCompound); }  // they follow as tokens
};

class TsTokenizer {
 public:
  explicit TsTokenizer(std::string_view text) : text_(text) {}
  std::optional<TsToken> Next();

 private:
  // A token that begins at `at_`. Here and in the functions below, an end of 0 means that there is none.
  struct Found {
    TsToken::Kind kind = TsToken::kBlank;
    size_t end = 0;
  };
  struct Letters {
    size_t end = 0;
    bool has_digit = false;
    bool has_letter = false;
    bool is_ascii = true;
  };
  struct Labels {
    size_t end = 0;
    size_t host_end = 0;
  };

  char At(size_t i) const { return i < text_.size() ? text_[i] : '\0'; }
  template <class Test>
  size_t Skip(size_t i, Test test) const {
    while (i < text_.size() && test(text_[i])) ++i;
    return i;
  }
  bool IsWordCharacter(size_t i) const;
  Letters ReadLetters(size_t i) const;
  Labels ReadLabels(size_t i) const;
  size_t ExponentEnd(size_t i) const;
  size_t EntityEnd() const;
  size_t FileEnd(size_t i);
  size_t TagEnd();
  size_t AttributesEnd(size_t i) const;
  size_t BlankEnd() const;
  Found Address();
  Found Number(size_t digits) const;
  Found Word();
  Found Compound(Letters first) const;
  Found Part();
  Found Symbol();

  const std::string_view text_;
  size_t at_ = 0;
  Found whole_;  // the last token that has parts
  bool in_script_ = false;
  // Failed attempts are not repeated, which would take quadratic time.
  size_t no_address_before_ = 0;
  size_t no_file_before_ = 0;
  bool has_no_comment_end_ = false;
};

}  // namespace orrery::sql
