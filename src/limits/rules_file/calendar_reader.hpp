/// Reads the calendar period of a limit: `per: month`, with `starts_on` and `time_zone`.
#pragma once

#include <starling/request.hpp>

#include <optional>
#include <string>
#include <string_view>

#include "calendar/calendar.hpp"
#include "rules_file/yaml_reader.hpp"

namespace starling {

class CalendarReader {
 public:
  explicit CalendarReader(YamlReader& reader) : reader_(reader) {}

  /// The keys of a limit, in any order.
  void read_starts_on(const YamlNode& value) { starts_on_.emplace(value); }
  void read_time_zone(const YamlNode& value) { time_zone_.emplace(value); }

  /// Call it when the whole limit is read. `period`: what its `per` names; `none` for a window of fixed
  /// length, which has no calendar. `limit`: the whole of it. Errors are reported to the reader.
  CalendarId finish(Period period, const YamlNode& limit);
  /// For the limit of an override: warns of keys that it leaves out although its rule sets them.
  void warn_of_defaults(CalendarId of_rule, const YamlNode& limit);

 private:
  std::optional<std::uint32_t> starts_on(Period period, const YamlNode& value);

  YamlReader& reader_;
  std::optional<YamlNode> starts_on_;
  std::optional<YamlNode> time_zone_;
};

/// What `starts_on` of this calendar is in a rules file: `15`, `sunday`, `04-06`; empty if it is the default.
std::string starts_on_text(const Calendar& calendar);

}  // namespace starling
