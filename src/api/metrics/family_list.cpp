#include "metrics/family_list.hpp"

#include <chrono>
#include <cmath>
#include <iterator>

#include "base/format.hpp"

namespace starling::metrics {
namespace {

void append_label_value(std::string& out, std::string_view text) {
  std::size_t copied = 0;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '\n' && text[i] != '\\' && text[i] != '"') continue;
    out += text.substr(copied, i - copied);
    out += {'\\', text[i] == '\n' ? 'n' : text[i]};
    copied = i + 1;
  }
  out += text.substr(copied);
}

}  // namespace

void FamilyList::begin(std::string_view name, std::string_view help, std::string_view type) {
  family_ = name;
  fmt::format_to(std::back_inserter(text_), "# HELP {0} {1}\n# TYPE {0} {2}\n", name, help, type);
}

/// 16 digits: an integer that a double holds exactly stands there exactly.
void FamilyList::write(double value) {
  // Most values are whole, and these take a tenth of the time.
  if (value >= 0 && value < 1e15 && value == std::floor(value))
    text_ += fmt::format_int(static_cast<std::uint64_t>(value)).c_str();
  else if (std::isinf(value))
    text_ += value > 0 ? "+Inf" : "-Inf";
  else
    fmt::format_to(std::back_inserter(text_), "{:.16g}", value);
  text_ += '\n';
}

void FamilyList::add_part(std::string_view suffix, Labels labels, double value) {
  text_ += family_;
  text_ += suffix;
  char before = '{';
  for (const auto& [name, content] : labels) {
    text_ += before;
    text_ += name;
    text_ += "=\"";
    append_label_value(text_, content);
    text_ += '"';
    before = ',';
  }
  text_ += labels.size() > 0 ? "} " : " ";
  write(value);
}

void FamilyList::counter(std::string_view name, std::string_view help, double value) {
  counter(name, help);
  add({}, value);
}

void FamilyList::gauge(std::string_view name, std::string_view help, double value) {
  gauge(name, help);
  add({}, value);
}

void FamilyList::histogram(std::string_view name, std::string_view help, const DurationHistogram& durations) {
  const auto seconds = [](Duration duration) { return std::chrono::duration<double>(duration).count(); };
  std::uint64_t total = 0;
  for (const std::uint64_t each : durations.counts()) total += each;
  begin(name, help, "histogram");
  fmt::format_to(std::back_inserter(text_), "{0}_count {1}\n{0}_sum ", name, total);
  write(seconds(durations.sum()));
  std::uint64_t count = 0;
  for (std::size_t i = 0; i < durations.counts().size(); ++i) {
    count += durations.counts()[i];
    if (i == durations.bounds().size())
      fmt::format_to(std::back_inserter(text_), "{}_bucket{{le=\"+Inf\"}} {}\n", name, count);
    else
      fmt::format_to(std::back_inserter(text_), "{}_bucket{{le=\"{:.16g}\"}} {}\n", name,
                     seconds(durations.bounds()[i]), count);
  }
}

}  // namespace starling::metrics
