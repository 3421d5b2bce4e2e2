#include "counter/row_ids.hpp"

#include <doctest/doctest.h>

#include "table_model.hpp"

namespace starling {
namespace {

constexpr RuleTag some_rule{77};

CounterId hits_in(std::uint32_t window_s) {
  return limit_counter(KeyedHash("test"), {.state = 1, .rule = some_rule}, window_s, 0, start);
}

TEST_SUITE("counter.row_ids") {
  TEST_CASE("the last digit of a limit's window does not decide whether it is saved") {
    for (const std::uint32_t window_s : {600U, 607U, 3597U, 3600U, 3607U}) {
      CAPTURE(window_s);
      const CounterId hits = hits_in(window_s);
      for (const CounterId& id :
           {hits, refunds_of(hits), refund_mark_in(hits.window), correction_of(hits, CorrectionPart::count)})
        CHECK(is_saved(id) == (window_s >= 3600));
    }
    CHECK(is_saved(call_counter(KeyedHash("test"), {}, RowKind::calls_begun, call_window_at(start, 60))));
  }

  TEST_CASE("a row without a label is saved as 0.3.0 saves it, and its key may tell its kind") {
    const auto bare = [](CounterId id) { return CounterId{.key = id.key, .window = id.window}; };
    CHECK(is_saved(bare(hits_in(607))));
    CHECK_FALSE(is_saved(bare(hits_in(600))));
    CHECK(row_kind_of(bare(hits_in(600))) == RowKind::unknown);
    CHECK(row_kind_of(bare(refund_mark_in({}))) == RowKind::refund_mark);
    CHECK(row_kind_of(bare(correction_of(hits_in(60), CorrectionPart::raises, 3))) == RowKind::correction);
    CHECK(row_kind_of(bare(correction_of(hits_in(3600), CorrectionPart::count))) ==
          RowKind::saved_correction);
  }

  TEST_CASE("a row without a label gets that of the next node that counts in it, keeps it, and expires") {
    CounterTable table(small_table());
    const CounterId id = hits_in(10);
    const auto label = [&] { return table.component(table.find(id), OriginIndex{1}).counter.label; };
    CounterId other = id;
    other.label = {};
    REQUIRE(join(table, OriginIndex{1}, other, 1));
    CHECK(label() == RowLabel{});
    other.label = RowLabel::of(RowKind::hits, unknown_rule_tag);
    REQUIRE(join(table, OriginIndex{2}, other, 1));
    CHECK(label() == other.label);
    REQUIRE(table.add_own(id, 1, start));
    CHECK(label() == id.label);
    REQUIRE(join(table, OriginIndex{3}, other, 1));
    CHECK(label() == id.label);
    CHECK(table.value(id) == 4);
    CHECK(table.expire(start + std::chrono::minutes(1), 100, [](CounterRow, OriginIndex, Version) {}) == 1);
    CHECK(table.next_expiry_ms() == hits_max);
  }
}

}  // namespace
}  // namespace starling
