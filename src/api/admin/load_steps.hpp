/// Serves `PUT /v1/overrides/load`, the node's part of `starling override load`.
///
/// The command sends the entries of its file unread, so that file and webhook have one reader. The answers
/// are short lists, because whole documents for 100,000 entries would take most of the time. The steps are:
///
/// - `begin` answers the time on the node's clock, which the other steps send back.
/// - `check` changes nothing. It answers `[number, subject, flags, value, doubt]` or `[number, error]` for
/// each entry.
/// - `list` names the subjects of one kind and rule that the mode deletes unless the file has them.
/// - `set` takes all entries of some subjects, and answers `[subject, result, notes]`. It adds the document
/// if
///   `details` lists the result.
#pragma once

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

tl::expected<Json, std::string> answer_load_step(const http::RequestView& request, AdminService& service,
                                                 ReadCalendars& calendars);

}  // namespace starling::admin
