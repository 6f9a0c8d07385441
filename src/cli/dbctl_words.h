// WrongWords: what is wrong with a command line of nouns and verbs, in plain words, with what comes nearest. Pure.
#pragma once

#include <string>
#include <vector>

namespace CLI {
class App;
}

namespace orrery::cli {

// `words`: the arguments without the program's name. Empty: nothing that can be told without the values.
std::string WrongWords(const CLI::App& app, const std::vector<std::string>& words);

// Makes an empty value an error in all options and arguments of `app` and its commands, except where it has a meaning.
// Otherwise an unset variable of a script would select the default, such as no passphrase or the whole cluster.
void RefuseEmptyValues(CLI::App& app);

}  // namespace orrery::cli
