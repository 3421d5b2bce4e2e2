#include "callers/clue_pages.hpp"

namespace starling {
namespace {

template <class Wanted>
wire::CluePage page_of_clues(const ClueBook& book, ClueBook::Position from, const Wanted& wanted) {
  constexpr std::size_t rows_read_max = 4096;
  wire::CluePage page{.from = from};
  page.to = book.read(from, rows_read_max, [&](const Clue& clue, ClueBook::Source source) {
    if (wanted(clue, source)) page.clues.push_back(clue);
    return page.clues.size() < wire::clues_per_page_max;
  });
  return page;
}

}  // namespace

wire::CluePage CluePages::all_from(ClueBook::Position from) const {
  return page_of_clues(book_, from, [](const Clue&, ClueBook::Source) { return true; });
}

wire::CluePage CluePages::own_from(ClueBook::Position from) const {
  return page_of_clues(book_, from,
                       [](const Clue&, ClueBook::Source source) { return source == ClueBook::Source::here; });
}

wire::CluePage CluePages::saved_from(ClueBook::Position from, WallTime wall) const {
  const std::uint64_t now_s = ms_since_epoch(wall) / 1000;
  return page_of_clues(book_, from, [&](const Clue& clue, ClueBook::Source) { return clue.until_s > now_s; });
}

void CluePages::take(const Page& page, WallTime /*wall*/) {
  const bool is_push = page.role == Page::Role::push;
  for (const Clue& clue : page.clues)
    book_.add(clue, is_push ? ClueBook::Source::pushed : ClueBook::Source::copied);
}

}  // namespace starling
