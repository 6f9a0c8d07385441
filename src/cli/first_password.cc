#include "cli/first_password.h"

#include <cstdlib>
#include <fstream>
#include <iterator>

#include "orrery/sql/types/password.h"

namespace orrery::cli {

StatusOr<std::string> ReadFirstPassword(std::string_view file, runtime::Random& random) {
  const char* const variable = std::getenv("ORRERY_PASSWORD");
  std::string password = variable == nullptr ? "" : variable;
  if (!file.empty()) {
    if (!password.empty()) {
      return InvalidArgumentError("ORRERY_PASSWORD and --password-file (ORRERY_PASSWORD_FILE) cannot be used together");
    }
    std::ifstream in{std::string(file)};
    password.assign(std::istreambuf_iterator<char>(in), {});
    while (password.ends_with('\n') || password.ends_with('\r')) password.pop_back();
    if (password.empty()) {
      return InvalidArgumentError("--password-file " + std::string(file) + ": " +
                                  (in ? "there is no password in it" : "it cannot be read"));
    }
  }
  if (password.empty()) return std::string();
  std::string salt;
  while (salt.size() < sql::kScramSaltBytes) {
    for (uint64_t word = random.Next(), i = 0; i < sizeof word; ++i) salt += char(word >> 8 * i);
  }
  return sql::FormatScramVerifier(sql::MakeScramVerifier(password, salt));
}

}  // namespace orrery::cli
