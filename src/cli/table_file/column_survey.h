// ColumnSurvey: what the values of one column show about its type, its decimal mark and the order of its dates.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cli/table_file/column.h"
#include "cli/table_file/record.h"
#include "cli/table_file/rules.h"
#include "cli/table_file/values.h"
#include "orrery/base/status.h"
#include "orrery/base/status_or.h"

namespace orrery::cli {

// The conventions that the columns of a file prove, for a column whose own values leave them open.
struct Conventions {
  std::array<bool, 2> marks{};     // by DecimalMark
  std::array<bool, 2> orders{};    // by DateOrder
  bool has_decimal_comma = false;  // a comma was seen, not only points between thousands
};

class ColumnSurvey {
 public:
  // The field is neither blank nor NULL.
  void Add(const Field& field, uint64_t line, ShortYears years = {});

  uint64_t count() const { return count_; }
  // Whether there are values, and all are numbers, or dates and times, or truth values.
  bool IsTyped() const { return count_ > 0 && (!marks_.has_misfit || !orders_.has_misfit || is_truth_); }
  // Whether the field has the sum of the column's numbers, give or take that fraction of it.
  bool IsSum(const Field& field, double tolerance) const;

  void AddTo(Conventions& conventions) const;
  // Sets the mark and the order of `column`, and its type unless that is declared.
  Status Settle(const Conventions& conventions, const ReadingRules& rules, FileColumn& column) const;

 private:
  struct Example {
    uint64_t line = 0;  // 0: there is none
    std::string text;
    explicit operator bool() const { return line != 0; }
  };
  // The first values that bear on the choice between two readings.
  struct Evidence {
    std::array<Example, 2> only;  // has this reading and not the other
    Example differs;              // has both, with different results
    bool has_misfit = false;      // some value has neither
    void Add(const std::array<std::optional<std::string>, 2>& readings, std::string_view text, uint64_t line);
    bool Fits(size_t way) const { return !has_misfit && !only[1 - way]; }
  };
  struct Numbers {
    bool has_fraction = false;
    bool has_exponent = false;
    bool fits_double = true;
    size_t digits = 0;
    double sum = 0;
    std::string grouped;  // the first value with separators between thousands
  };

  bool AddNumber(const Field& field, std::string_view text, uint64_t line);
  void AddSpelling(const Field& field, std::string_view text);
  void AddMoment(std::string_view text, uint64_t line, ShortYears years);
  void AddYear(std::string_view text, uint64_t line, DateOrder order, ShortYears years);
  Status SettleNumbers(const Conventions& conventions, const ReadingRules& rules, FileColumn& column) const;
  Status SettleDates(const Conventions& conventions, const ReadingRules& rules, FileColumn& column) const;
  Status SettleTimes(const ReadingRules& rules, FileColumn& column) const;
  bool HasPhoneNumbers(const FileColumn& column) const;
  bool HasNumbers() const;
  bool HasMoments() const;
  bool MayBeVersions() const;
  ColumnType NumberType(DecimalMark mark) const;
  ColumnType MomentType() const;
  StatusOr<DecimalMark> MarkOf(const Conventions& conventions, const ReadingRules& rules,
                               const FileColumn& column) const;
  StatusOr<DateOrder> OrderOf(const Conventions& conventions, const ReadingRules& rules,
                              const FileColumn& column) const;
  Status InferType(const Conventions& conventions, const ReadingRules& rules, FileColumn& column) const;

  uint64_t count_ = 0;
  uint64_t json_count_ = 0;
  bool is_truth_ = true;
  bool has_strings_ = false;

  Evidence marks_;
  std::array<Numbers, 2> numbers_;  // by DecimalMark
  uint64_t address_count_ = 0;      // 192.168.100.101
  uint64_t plus_count_ = 0;
  bool has_code_ = false;      // +15550100, 12E3
  bool has_quantity_ = false;  // what no code has: -3, 2.5, 1E-3

  Evidence orders_;
  std::array<bool, 4> kinds_{};  // by Moment::Kind
  bool has_duration_ = false;
  Example short_time_;            // 4:35: hours and minutes, or minutes and seconds
  bool has_points_ = false;       // 3.4.2024
  bool has_other_dates_ = false;  // 3/4/2024, 3-4-2024
  Example version_;               // 1.2.10: a date, or three numbers
  bool has_sure_date_ = false;
  bool has_short_part_ = false;  // a day or month of one digit
  bool has_late_day_ = false;    // a first part above 12
  Example short_year_;           // the date with the latest year of two digits
  int latest_short_year_ = 0;
  bool may_begin_with_year_ = true;  // every such date is like 24-12-30
};

}  // namespace orrery::cli
