/// Writes metric families in Prometheus' text format, version 0.0.4.
///
/// prometheus-cpp does the same, but distributions have it only as a shared library that brings a web server,
/// and the binary of Starling is static.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>

#include "base/duration_histogram.hpp"

namespace starling::metrics {

/// Name and value of a label. The value must be valid UTF-8 (see `label_text`).
using Label = std::pair<std::string_view, std::string_view>;
using Labels = std::initializer_list<Label>;

class FamilyList {
 public:
  /// Begins a family; later calls of `add` append to it. Name and help are one line each.
  void counter(std::string_view name, std::string_view help) { begin(name, help, "counter"); }
  void gauge(std::string_view name, std::string_view help) { begin(name, help, "gauge"); }

  void histogram(std::string_view name, std::string_view help) { begin(name, help, "histogram"); }

  /// The same as `add` for a series of a histogram, such as "_sum".
  void add_part(std::string_view suffix, Labels labels, double value);
  /// Adds one series to the current family.
  void add(Labels labels, double value) { add_part({}, labels, value); }
  void add(Labels labels, std::uint64_t value) { add(labels, static_cast<double>(value)); }

  // Families of one series without labels.
  void counter(std::string_view name, std::string_view help, double value);
  void gauge(std::string_view name, std::string_view help, double value);
  /// In seconds.
  void histogram(std::string_view name, std::string_view help, const DurationHistogram& durations);

  const std::string& text() const { return text_; }

 private:
  void begin(std::string_view name, std::string_view help, std::string_view type);
  void write(double value);

  std::string text_;
  std::string family_;  ///< name of the current family
};

}  // namespace starling::metrics
