#include "discovery/search_list.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdlib>
#include <fstream>
#include <iterator>

#include "discovery/neighborhood.hpp"

namespace starling {
namespace {

constexpr std::string_view blanks = " \t\r";
/// The rest of a longer resolv.conf is ignored.
constexpr std::size_t file_bytes_max = std::size_t{64} * 1024;

/// Removes the first word from `text` and returns it; empty at the end of the text.
std::string_view next_word(std::string_view& text) {
  text.remove_prefix(std::min(text.find_first_not_of(blanks), text.size()));
  const std::string_view word = text.substr(0, text.find_first_of(blanks));
  text.remove_prefix(word.size());
  return word;
}

std::string_view next_line(std::string_view& text) {
  const std::string_view line = text.substr(0, text.find('\n'));
  text.remove_prefix(std::min(line.size() + 1, text.size()));
  return line;
}

std::string text_of_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string text(file_bytes_max, '\0');
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  text.resize(static_cast<std::size_t>(file.gcount()));
  return text;
}

}  // namespace

SearchList SearchList::of_system(const std::string& resolv_conf) {
  SearchList list;
  list.read(text_of_file(resolv_conf));
  if (const char* domains = std::getenv("LOCALDOMAIN")) list.set_domains(domains);
  if (const char* options = std::getenv("RES_OPTIONS")) list.read_options(options);
  std::array<char, 256> host{};
  if (!list.names_domains_ && gethostname(host.data(), host.size() - 1) == 0) {
    const std::string_view name(host.data());
    if (const std::size_t dot = name.find('.'); dot != std::string_view::npos)
      list.set_domains(name.substr(dot + 1));
  }
  return list;
}

void SearchList::read(std::string_view resolv_conf) {
  while (!resolv_conf.empty()) {
    std::string_view line = next_line(resolv_conf);
    const std::string_view keyword = next_word(line);  // a comment matches none of these
    if (keyword == "search") set_domains(line);
    if (keyword == "domain") set_domains(next_word(line));
    if (keyword == "options") read_options(line);
  }
}

void SearchList::read_options(std::string_view options) {
  constexpr std::string_view ndots = "ndots:";
  for (std::string_view word = next_word(options); !word.empty(); word = next_word(options)) {
    if (!word.starts_with(ndots)) continue;
    word.remove_prefix(ndots.size());
    std::size_t number = 0;
    if (std::from_chars(word.data(), word.data() + word.size(), number).ec == std::errc{})
      ndots_ = std::min(number, ndots_max);
  }
}

void SearchList::set_domains(std::string_view text) {
  names_domains_ = true;
  domains_.clear();
  for (std::string_view word = next_word(text); !word.empty() && domains_.size() < domains_max;
       word = next_word(text)) {
    while (word.ends_with('.')) word.remove_suffix(1);  // "." is the root
    domains_.emplace_back(word);
  }
}

std::vector<std::string> SearchList::full_names(const std::string& name) const {
  if (name.ends_with('.')) return {name};
  const std::string as_it_is = name + ".";
  const auto dots = static_cast<std::size_t>(std::count(name.begin(), name.end(), '.'));
  std::vector<std::string> names;
  if (dots >= ndots_) names.push_back(as_it_is);
  for (const std::string& domain : domains_) {
    std::string full = domain.empty() ? as_it_is : as_it_is + domain + ".";
    const bool is_new = std::find(names.begin(), names.end(), full) == names.end();
    if (is_new && full.size() <= name_chars_max + 1) names.push_back(std::move(full));
  }
  if (std::find(names.begin(), names.end(), as_it_is) == names.end()) names.push_back(as_it_is);
  return names;
}

}  // namespace starling
