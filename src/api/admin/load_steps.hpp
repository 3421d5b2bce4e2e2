/// Serves `PUT /v1/overrides/load`, the node's part of `starling override load`.
///
/// The command sends the entries of its file unread, so that file and webhook have one reader. The first line
/// of a request is a JSON object that names the step. Each other line has entries of one subject, with tabs
/// between them. An answer is lines of fields with tabs, because JSON would take a fifth of the time.
///
/// - `begin` answers the time on the node's clock, which the other steps send back, and the free room.
///   If blocks have their own room, that follows.
/// - `check` changes nothing. For each entry it answers its line's number, subject, flags, value and doubt;
///   or the number and an error.
/// - `list` answers where to go on, and the subjects of a rule that the mode deletes unless the file has
/// them.
/// - `groups` answers each kind and rule that has overrides, as the subject of its first one.
/// - `set` answers subject, result and notes. It adds the document if `details` lists the result.
#pragma once

#include "admin/entry_parser.hpp"
#include "admin/override_batch.hpp"

namespace starling::admin {

/// Of a step. They delay checks for less time than a batch, whose answers are long.
inline constexpr std::size_t load_entries_max = 100;

/// The flags of `check`.
struct Checked {
  static constexpr unsigned permanent = 1;  ///< neither this nor the next: the entry has ended
  static constexpr unsigned temporary = 2;
  static constexpr unsigned owns_permanent = 4;  ///< the author has this layer of the subject
  static constexpr unsigned owns_temporary = 8;
  static constexpr unsigned exists = 16;
  static constexpr unsigned needs_room = 32;
  static constexpr unsigned differs = 64;
};

/// Removes the first field or line from `rest`, and returns it.
inline std::string_view take_field(std::string_view& rest, char separator = '\t') {
  const std::string_view field = rest.substr(0, rest.find(separator));
  rest.remove_prefix(std::min(field.size() + 1, rest.size()));
  return field;
}

std::expected<std::string, std::string> answer_load_step(const http::RequestView& request,
                                                         AdminService& service, ReadCalendars& calendars,
                                                         EntryParser& parser);

}  // namespace starling::admin
