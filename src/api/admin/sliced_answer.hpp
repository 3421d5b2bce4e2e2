/// Writes a long answer in slices (`base/slice.hpp`), so that checks are answered meanwhile.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "admin/admin_json.hpp"
#include "admin/admin_service.hpp"
#include "http/response.hpp"
#include "io/slice_runner.hpp"

namespace starling::admin {

/// The client's connection owns it. So if that is lost, the work ends and its memory is freed.
class SlicedAnswer : public SlicedJob, public http::LateResponse {
 public:
  /// Returns true if the answer is in `response`, and false if the slice was over before.
  virtual bool answer(Slice& slice, http::Response& response) = 0;

  bool work(Slice& slice) final;
  void deliver_to(std::function<void(http::Response&)> take) final { take_ = std::move(take); }

 private:
  std::function<void(http::Response&)> take_;
};

/// A JSON object whose first member is a long list. Its rows must have been copied before, so that a change
/// in between loses none.
class SlicedList : public SlicedAnswer {
 public:
  /// `rest`: an object with the other members.
  SlicedList(std::string_view name, std::size_t rows_count, Json rest);

  bool answer(Slice& slice, http::Response& response) final;

 private:
  /// Is called once for each row, in order.
  virtual Json take_row(std::size_t index) = 0;

  std::size_t rows_count_;
  std::size_t written_count_ = 0;
  Json rest_;
  std::string text_;
};

/// Responds at once if the first slice is enough, and otherwise later.
void respond_in_slices(AdminService& service, const std::shared_ptr<SlicedAnswer>& job,
                       http::Response& response);

}  // namespace starling::admin
