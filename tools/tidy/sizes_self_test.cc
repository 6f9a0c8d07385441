#include <algorithm>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "class_parser.h"
#include "sizes.h"
#include "tidy.h"

namespace tidy {
namespace {

using Sources = std::vector<std::pair<std::string, std::string>>;  // path and text

std::vector<ClassSize> Measure(const Sources& sources) {
  std::vector<Class> classes;
  for (const auto& [path, text] : sources) {
    ParseClasses({.path = path, .lines = {}, .code = BlankCommentsAndLiterals(text)}, classes);
  }
  return MeasureClasses(classes);
}

// Each of these helpers returns the number of failures.
int ExpectMethods(int expected, const Sources& sources) {
  const std::vector<ClassSize> sizes = Measure(sources);
  const auto found = std::ranges::find_if(
      sizes, [&](const ClassSize& size) { return size.name == "n::A" && size.path == sources.front().first; });
  const int actual = found == sizes.end() ? -1 : found->methods;
  if (actual == expected) return 0;
  std::printf("self-test: %d methods instead of %d in: %s\n", actual, expected, sources.front().second.c_str());
  return 1;
}

int ExpectMethods(int expected, const std::string& text) {
  return ExpectMethods(expected, Sources{{"a.h", "namespace n {" + text + "}"}});
}

// An empty `expected` stands for no finding.
int ExpectFinding(const std::string& expected, const std::vector<Finding>& findings) {
  const auto matches = [&](const Finding& finding) { return finding.text.find(expected) != std::string::npos; };
  if (expected.empty() ? findings.empty() : std::ranges::any_of(findings, matches)) return 0;
  std::printf("self-test: expected '%s', found '%s'\n", expected.c_str(),
              findings.empty() ? "" : findings.front().text.c_str());
  return 1;
}

int TestMembers() {
  return ExpectMethods(5, "class A { public: A(); explicit A(int); ~A(); void F(); void F(int) const { G(); } };") +
         ExpectMethods(2, "struct A { A() : a_{1}, b_(2), c_{3} { F(); } int G() { return 1; } };") +
         ExpectMethods(3, "struct A { bool operator<(A); int operator()(); A& operator=(A&&) = default; };") +
         ExpectMethods(2, "struct A { template <class T = int> T F(T t = {}); [[nodiscard]] V<int> G() = 0; };") +
         ExpectMethods(1, "class ABSL_LOCKABLE A final { void F() ABSL_LOCKS_EXCLUDED(m_) {} };") +
         ExpectMethods(0, R"(struct alignas(8) A { A(A&) = delete; friend void F(); function<void(int)> f; int i = G();
             int j{G()}; int k ABSL_GUARDED_BY(m); void (*p)(int); using U = int(int); static_assert(G());
             enum class E { kA = G() }; /* void F(); */ };)");
}

int TestRelatives() {
  const std::string base = "struct B { virtual void F(); virtual void F(int); void G(); };";
  const std::pair<std::string, std::string> derived = {"a.h", "namespace n { struct A : B { struct C; }; }"};
  return ExpectMethods(4, base + "struct A : public B { void F() override; void H(); };") +
         ExpectMethods(4, base + "struct C : B { void H(); }; using D = C; struct A : private D {};") +
         ExpectMethods(1, "struct A : std::Unknown<int, int> { void F() override; };") +
         ExpectMethods(2, "struct A { struct B { void F(); struct C { void G(); }; }; };") +
         ExpectMethods(3, {derived, {"b.h", base}}) +
         ExpectMethods(1, {derived, {"c.cc", "namespace n { struct A::C final { void F(); }; }"}}) +
         ExpectMethods(0, {derived, {"b.h", "namespace m {" + base + "struct A::C { void F(); }; }"}}) +
         ExpectMethods(0, {derived, {"b.cc", "namespace n { namespace {" + base + "} }"}}) +
         ExpectMethods(0, Sources{{"a.cc", "namespace n { struct A {}; }"},
                                  {"b.cc", "namespace n { struct A { struct C; }; struct A::C { void F(); }; }"}});
}

int TestFriends() {
  const std::string other = "struct B { friend struct C; void F(); void G(); }; struct C { void H(); };";
  return ExpectMethods(3, other + "class A { friend class B; void F(); };") +
         ExpectMethods(2, other + "class A { friend n::B; };") +
         ExpectMethods(2, other + "struct A : B { friend struct B; };") +
         ExpectMethods(0, "struct A { friend class Unknown; };");
}

std::vector<Finding> CheckClass(const std::string& path, int methods) {
  std::string text = "class A {";
  for (int i = 0; i < methods; ++i) text += "void F();";
  std::vector<Finding> findings;
  CheckClasses(Measure({{path, text + "};"}}), findings);
  return findings;
}

int TestClassLimit() {
  return ExpectFinding("", CheckClass("src/kv/a.h", 100)) +
         ExpectFinding("A has 101 methods", CheckClass("src/kv/a.h", 101));
}

std::vector<Finding> CheckDirectory(const std::string& directory, int files) {
  std::vector<std::string> paths = {directory + "/below/a.cc"};
  for (int i = 0; i < files; ++i) paths.push_back(directory + "/" + std::to_string(i) + ".txt");
  std::vector<Finding> findings;
  CheckDirectories(paths, findings);
  return findings;
}

int TestDirectoryLimit() {
  return ExpectFinding("", CheckDirectory("src/a", 60)) + ExpectFinding("", CheckDirectory("tests/a", 61)) +
         ExpectFinding("directory of 61 files", CheckDirectory("src/a", 61));
}

}  // namespace

int SelfTestSizes() {
  return TestMembers() + TestRelatives() + TestFriends() + TestClassLimit() + TestDirectoryLimit();
}

}  // namespace tidy
