#include "admin/sliced_answer.hpp"

#include <fmt/format.h>

namespace starling::admin {

bool SlicedAnswer::work(Slice& slice) {
  http::Response response;
  if (!answer(slice, response)) return false;
  take_(response);
  return true;
}

SlicedList::SlicedList(std::string_view name, std::size_t rows_count, Json rest)
    : rows_count_(rows_count), rest_(std::move(rest)), text_(fmt::format(R"({{"{}":[)", name)) {}

bool SlicedList::answer(Slice& slice, http::Response& response) {
  for (; written_count_ < rows_count_; ++written_count_) {
    if (slice.is_over()) return false;
    if (written_count_ > 0) text_ += ',';
    text_ += text_of(take_row(written_count_));
    slice.count();
  }

  // The other members follow without their opening brace.
  text_ += rest_.empty() ? "]}" : "]," + text_of(rest_).substr(1);
  response.set_json(text_);
  return true;
}

void respond_in_slices(AdminService& service, const std::shared_ptr<SlicedAnswer>& job,
                       http::Response& response) {
  Slice first = service.first_slice();
  if (job->answer(first, response)) return;
  if (service.run_in_slices(job)) return response.defer(job);

  // Too many answers wait already. Each of them holds its rows, so this one is finished at once.
  Slice rest = Slice::endless();
  job->answer(rest, response);
}

}  // namespace starling::admin
