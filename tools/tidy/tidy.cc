#include "tidy.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <regex>
#include <set>
#include <sstream>

#include "class_parser.h"
#include "sizes.h"

namespace tidy {
namespace {

namespace fs = std::filesystem;

struct Ban {
  std::string word;  // part of whatever the pattern finds: looking for it is a hundred times quicker
  std::regex pattern;
  std::string instead;
  std::vector<std::string> allowed_in;  // path prefixes
};

constexpr const char* kIgnoreError = "IgnoreError with a reason, if the result is a Status";

std::vector<Ban> MakeBans() {
  const std::vector<std::string> threads = {"src/runtime/threads/", "src/runtime/sim/baton", "tests/", "tools/"};
  const std::vector<std::string> sync = {"src/runtime/", "include/orrery/runtime/", "tests/", "tools/"};
  const std::vector<std::string> config = {"src/runtime/threads/", "src/server/", "src/cli/", "tests/", "tools/"};
  // These directories still discard results by casts. The list may only shrink.
  const std::vector<std::string> casting = {"src/base/containment.cc", "tests/", "tools/"};
  // These format within Interruptibly, or only the values of fixed types or the constants of a definition.
  const std::vector<std::string> formatting = {"src/sql/types/",
                                               "include/orrery/sql/types/",
                                               "src/sql/pgwire/",
                                               "src/sql/exec/copy/",
                                               "src/sql/binder/",
                                               "src/sql/catalog/partitions/",
                                               "src/sql/session/transaction/result_digest.cc",
                                               "src/server/api/message_rows.cc",
                                               "src/cache/row_keys.cc",
                                               "src/simulator/",
                                               "tests/",
                                               "tools/"};
  const auto ban = [](const char* word, const char* pattern, const char* instead, std::vector<std::string> allowed) {
    return Ban{word, std::regex(pattern), instead, std::move(allowed)};
  };
  return {
      ban("std::", R"(\bstd::(thread|jthread|async|this_thread)\b)", "runtime Scheduler", threads),
      ban("std::",
          R"(\bstd::(mutex|shared_mutex|recursive_mutex|condition_variable|lock_guard|unique_lock|scoped_lock)\b)",
          "runtime Mutex and CondVar", threads),
      ban("absl::", R"(\babsl::(Mutex|MutexLock|CondVar|Now|SleepFor)\b)", "runtime Mutex, CondVar, Clock", sync),
      ban("_clock", R"(\b(steady_clock|system_clock|high_resolution_clock)\b)", "runtime Clock", threads),
      ban("sleep", R"(\b(sleep|usleep|nanosleep|sleep_for|sleep_until)\s*\()", "Scheduler::SleepFor, or a condition",
          threads),
      ban("rand", R"(\b(std::random_device|std::rand|srand|drand48)\b|[^\w.>:]rand\s*\()", "runtime Random",
          {"src/runtime/threads/", "tests/", "tools/"}),
      ban("thread_local", R"(\bthread_local\b)", "state of a node or a task",
          {"src/runtime/", "src/base/task_state.cc", "src/sql/parser/postgres_scanner.cc"}),
      ban("getenv", R"(\bgetenv\s*\()", "server configuration", config),
      ban("time", R"([^\w.:>]time\s*\(\s*(NULL|nullptr|0)\s*\))", "runtime Clock", {}),
      ban("(", R"((::|\s)(socket|accept4|epoll_create1)\s*\()", "runtime Network",
          {"src/runtime/threads/", "tests/", "tools/"}),
      ban("void", R"(\(void\)\s*[\w(:!*]|static_cast<void>)", kIgnoreError, casting),
      ban("std::ignore", R"(\bstd::ignore\s*=(?!.*\.release\(\)))", kIgnoreError, casting),
      ban("maybe_unused", R"(maybe_unused\]\]\s*(const )?Status)", kIgnoreError, casting),
      ban("Text(", R"(\b(FormatText|AppendText)\((?![\w:(]*oid::k))", "sql/types/bounded_text.h", formatting),
      ban(".dump(", R"(\.dump\()", "DumpJson", {"include/orrery/base/json_dump.h", "tests/", "tools/"}),
      ban("grpc::", R"(\bgrpc::)", "runtime Transport", {"src/runtime/threads/"}),
      ban("rocksdb::", R"(\brocksdb::)", "storage Engine",
          {"src/storage/engine/", "tests/unit/storage", "tests/cluster/programs/"}),
      ban("using namespace", R"(\busing namespace\b(?! std::(chrono_literals|string_view_literals|string_literals)))",
          "qualified names", {}),
  };
}

const std::vector<std::string> kUnfinishedMarks = {"TO" "DO", "FIX" "ME", "XX" "X:", "HA" "CK"};

File Load(const fs::path& root, const fs::path& path) {
  File file;
  file.path = fs::relative(path, root).generic_string();
  std::ifstream in(path);
  std::stringstream text;
  text << in.rdbuf();
  std::stringstream lines(text.str());
  for (std::string line; std::getline(lines, line);) file.lines.push_back(line);
  file.code = BlankCommentsAndLiterals(text.str());
  return file;
}

bool StartsWithAny(const std::string& path, const std::vector<std::string>& prefixes) {
  return std::any_of(prefixes.begin(), prefixes.end(), [&](const auto& p) { return path.starts_with(p); });
}

void CheckBans(const File& file, std::vector<Finding>& findings) {
  static const std::vector<Ban> kBans = MakeBans();
  std::stringstream code(file.code);
  int number = 0;
  for (std::string line; std::getline(code, line);) {
    ++number;
    for (const Ban& ban : kBans) {
      if (line.find(ban.word) == std::string::npos || StartsWithAny(file.path, ban.allowed_in)) continue;
      if (file.is_older && ban.instead == kIgnoreError) continue;
      std::smatch match;
      if (std::regex_search(line, match, ban.pattern)) {
        findings.push_back({file.path, number, "banned: '" + match.str() + "'; use " + ban.instead});
      }
    }
  }
}

void CheckSizeAndMarks(const File& file, std::vector<Finding>& findings) {
  const bool header = file.path.ends_with(".h");
  const int limit = header ? kHeaderLinesMax : kSourceLinesMax;
  const bool excused = std::any_of(file.lines.begin(), file.lines.end(),
                                   [](const auto& l) { return l.find("tidy: long file: ") != std::string::npos; });
  if (int(file.lines.size()) > limit && !excused) {
    findings.push_back({file.path, 1, std::to_string(file.lines.size()) + " lines (limit " + std::to_string(limit) + ")"});
  }
  for (size_t i = 0; i < file.lines.size(); ++i) {
    for (const auto& mark : kUnfinishedMarks) {
      if (file.lines[i].find(mark) != std::string::npos) {
        findings.push_back({file.path, int(i + 1), "unfinished mark " + mark});
      }
    }
    // Characters, not bytes: a byte of the form 10xxxxxx continues one.
    const auto length = std::count_if(file.lines[i].begin(), file.lines[i].end(), [](char c) { return (c & 0xC0) != 0x80; });
    const int length_max = file.is_older ? kOlderLineMax : kLineMax;
    if (length > length_max) {
      findings.push_back({file.path, int(i + 1), "line over " + std::to_string(length_max) + " characters"});
    }
  }
  if (header && std::none_of(file.lines.begin(), file.lines.end(), [](const auto& l) { return l == "#pragma once"; })) {
    findings.push_back({file.path, 1, "header without #pragma once"});
  }
}

void CheckMarkdown(const File& file, std::vector<Finding>& findings) {
  if (file.lines.empty() || !file.lines.front().starts_with("# ")) {
    findings.push_back({file.path, 1, "a document begins with its title: '# …'"});
  }
}

// The compiler accepts two enumerators of one value, and a node notices them only if it serves both methods.
void CheckMethodNumbers(const File& file, std::vector<Finding>& findings) {
  const std::regex enumerator(R"(^\s+k\w+(?: = ([1-9]\d*),)?)");
  std::set<std::string> numbers;
  for (size_t i = 0; i < file.lines.size(); ++i) {
    std::smatch match;
    if (!std::regex_search(file.lines[i], match, enumerator)) continue;
    if (!match[1].matched || !numbers.insert(match[1]).second)
      findings.push_back({file.path, int(i + 1), "a method needs a unique decimal number"});
  }
}

// The encoding omits false, and an absent field keeps its default, so such a field would always arrive as true.
void CheckEncodedFlags(const File& file, std::vector<Finding>& findings) {
  static const std::regex kFlag(R"(\bbool (\w+) = true;)");
  const std::string& code = file.code;
  for (size_t at = code.find("void Visit(V&"); at != std::string::npos; at = code.find("void Visit(V&", at + 1)) {
    const size_t begin = std::min(code.rfind("struct ", at), at);
    const std::string fields = code.substr(begin, at - begin), visit = code.substr(at, code.find('}', at) - at);
    for (std::sregex_iterator flag(fields.begin(), fields.end(), kFlag), end; flag != end; ++flag) {
      if (visit.find(", " + flag->str(1) + ")") == std::string::npos) continue;
      const auto line = std::count(code.begin(), code.begin() + ptrdiff_t(begin) + flag->position(), '\n') + 1;
      findings.push_back({file.path, int(line), "encoded flag that is true by default; encode its opposite"});
    }
  }
}

void CheckFile(const File& file, std::vector<Finding>& findings) {
  if (file.path == "include/orrery/runtime/method.h") CheckMethodNumbers(file, findings);
  if (file.path.ends_with(".md")) return CheckMarkdown(file, findings);
  CheckArrows(file, findings);
  CheckBans(file, findings);
  CheckEncodedFlags(file, findings);
  CheckSizeAndMarks(file, findings);
  CheckFunctions(file, findings);
}

std::set<std::string> OlderFiles(const fs::path& root) {
  std::set<std::string> files;
  std::ifstream in(root / "tools/lint/older_files.txt");
  for (std::string line; std::getline(in, line);) files.insert(line);
  return files;
}

// The files of the directories that tidy checks, in a fixed order.
std::set<fs::path> ListFiles(const fs::path& root) {
  std::set<fs::path> paths;
  for (const char* folder : {"include", "src", "tests", "tools", "docs"}) {
    if (!fs::exists(root / folder)) continue;
    for (const auto& entry : fs::recursive_directory_iterator(root / folder)) {
      if (entry.path().generic_string().find("/node_modules/") != std::string::npos) continue;
      if (entry.is_regular_file()) paths.insert(entry.path());
    }
  }
  return paths;
}

bool IsCpp(const fs::path& path) { return path.extension() == ".h" || path.extension() == ".cc"; }

int PrintLargestClasses(const fs::path& root) {
  constexpr size_t kShown = 40;
  std::vector<Class> classes;
  for (const fs::path& path : ListFiles(root)) {
    if (IsCpp(path)) ParseClasses(Load(root, path), classes);
  }
  std::vector<ClassSize> sizes = MeasureClasses(classes);
  sizes.resize(std::min(sizes.size(), kShown));
  for (const ClassSize& size : sizes) std::printf("%d %s %s\n", size.methods, size.name.c_str(), size.path.c_str());
  return 0;
}

int CheckTree(const fs::path& root) {
  const std::set<std::string> older = OlderFiles(root);
  std::vector<Finding> findings;
  std::vector<std::string> paths;
  std::vector<Class> classes;
  int files = 0;
  for (const fs::path& path : ListFiles(root)) {
    paths.push_back(path.lexically_relative(root).generic_string());
    if (!IsCpp(path) && path.extension() != ".md") continue;
    File file = Load(root, path);
    file.is_older = older.contains(file.path);
    CheckFile(file, findings);
    if (IsCpp(path)) ParseClasses(file, classes);
    ++files;
  }
  CheckDirectories(paths, findings);
  CheckClasses(MeasureClasses(classes), findings);
  std::sort(findings.begin(), findings.end(), [](const Finding& a, const Finding& b) {
    return std::tie(a.path, a.line) < std::tie(b.path, b.line);
  });
  for (const Finding& f : findings) std::printf("%s:%d: %s\n", f.path.c_str(), f.line, f.text.c_str());
  std::printf("tidy: %d files, %zu findings\n", files, findings.size());
  return findings.empty() ? 0 : 1;
}

// A check that cannot fail is a defect: each rule must find its planted violation.
int SelfTest() {
  struct Planted {
    std::string path, text, expect;
  };
  std::string long_function = "void F() {\n";
  for (int i = 0; i < kFunctionLinesMax; ++i) long_function += "  x();\n";
  const std::vector<Planted> planted = {
      {"src/raft/a.cc", "#include \"orrery/kv/api/keys.h\"\n", "arrow raft -> kv/api"},
      {"src/kv/client/a.cc", "#include \"kv/replica/replica.h\"\n", "private header"},
      {"src/kv/client/a.cc", "std::mutex m;\n", "banned"},
      {"src/kv/client/a.cc", "auto t = std::chrono::steady_clock::now();\n", "banned"},
      {"src/sql/exec/a.cc", "thread_local int x;\n", "banned"},
      {"src/server/a.cc", "return body.dump();\n", "DumpJson"},
      {"src/sql/exec/a.cc", "(void)Write().ok();\n", "IgnoreError"},
      {"src/cache/a.cc", "static_cast<void>(Write());\n", "IgnoreError"},
      {"src/sql/exec/a.cc", "std::ignore = Write();\n", "IgnoreError"},
      {"src/sql/exec/a.cc", "[[maybe_unused]] const Status s = Write();\n", "IgnoreError"},
      {"src/sql/exec/a.cc", long_function + "}\n", "function of"},
      {"src/sql/exec/a.cc",
       "// TO"
       "DO later\n",
       "unfinished mark"},
      {"src/backup/a.cc", "struct A {\n  bool b = true;\n  void Visit(V& v) { v(1, b); }\n};\n", "encoded flag"},
      {"include/orrery/base/a.h", "int x;\n", "#pragma once"},
      {"src/sql/exec/a.cc", "// " + std::string(kLineMax, 'x') + "\n", "line over"},
      {"include/orrery/runtime/method.h", "  kA = 7,\n  kB = 7,\n", "unique decimal number"},
      {"include/orrery/runtime/method.h", "  kA = 7,\n  kB,\n", "unique decimal number"},
      {"docs/a.md", "no title\n", "title"},
  };
  int missed = 0;
  for (const auto& p : planted) {
    File file{.path = p.path, .lines = {}, .code = BlankCommentsAndLiterals(p.text)};
    std::stringstream lines(p.text);
    for (std::string line; std::getline(lines, line);) file.lines.push_back(line);
    std::vector<Finding> findings;
    CheckFile(file, findings);
    if (std::none_of(findings.begin(), findings.end(), [&](const auto& f) { return f.text.find(p.expect) != std::string::npos; })) {
      std::printf("self-test: not found: %s in %s\n", p.expect.c_str(), p.path.c_str());
      ++missed;
    }
  }
  missed += SelfTestSizes();
  std::printf("tidy self-test: %d failures\n", missed);
  return missed == 0 ? 0 : 1;
}

}  // namespace

std::string BlankCommentsAndLiterals(std::string_view text) {
  std::string out(text);
  const auto blank = [&](size_t from, size_t to) {
    for (size_t i = from; i < to && i < out.size(); ++i) {
      if (out[i] != '\n') out[i] = ' ';
    }
  };
  for (size_t i = 0; i < text.size(); ++i) {
    const std::string_view rest = text.substr(i);
    size_t end = i;
    if (rest.starts_with("//")) {
      end = std::min(text.find('\n', i), text.size());
      blank(i, end);
    } else if (rest.starts_with("/*")) {
      end = std::min(text.find("*/", i + 2), text.size() - 2) + 2;
      blank(i, end);
    } else if (rest.starts_with("R\"")) {
      const size_t open = text.find('(', i);
      const std::string close = ")" + std::string(text.substr(i + 2, open - i - 2)) + "\"";
      end = std::min(text.find(close, open), text.size() - close.size()) + close.size();
      blank(i + 1, end);
    } else if (rest.front() == '"' || (rest.front() == '\'' && (i == 0 || !std::isalnum(static_cast<unsigned char>(text[i - 1]))))) {
      if (rest.front() == '"') {
        const size_t start = text.rfind('\n', i) + 1;  // rfind's npos + 1 is 0
        if (text.substr(start).starts_with("#include")) continue;
      }
      for (end = i + 1; end < text.size() && text[end] != rest.front() && text[end] != '\n'; ++end) {
        if (text[end] == '\\') ++end;
      }
      ++end;
      blank(i + 1, end - 1);
    } else {
      continue;
    }
    i = std::max(end, i + 1) - 1;
  }
  return out;
}

}  // namespace tidy

int main(int argc, char** argv) {
  if (argc == 2 && std::string_view(argv[1]) == "--self-test") return tidy::SelfTest();
  if (argc == 3 && std::string_view(argv[1]) == "--classes") return tidy::PrintLargestClasses(argv[2]);
  if (argc != 2 || argv[1][0] == '-') {
    std::printf(
        "usage: tidy ROOT | tidy --classes ROOT | tidy --self-test\n"
        "Checks the source tree against docs/design/style.md. --classes prints the classes with the most methods.\n");
    return argc == 2 && std::string_view(argv[1]) == "--help" ? 0 : 2;
  }
  return tidy::CheckTree(argv[1]);
}
