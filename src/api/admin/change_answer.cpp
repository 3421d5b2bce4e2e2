#include "admin/change_answer.hpp"

#include <functional>
#include <memory>
#include <string_view>
#include <utility>

namespace starling::admin {
namespace {

/// The client's connection owns it while it waits.
class ChangeAnswer final : public http::LateResponse {
 public:
  explicit ChangeAnswer(Json document) : document_(std::move(document)) {}

  void deliver_to(std::function<void(http::Response&)> take) override { take_ = std::move(take); }

  void on_saved(std::string_view error) {
    if (!error.empty()) document_["unsaved"] = error;
    is_ready_ = true;
    if (!take_) return;
    http::Response response;
    write(response);
    take_(response);
  }

  bool is_ready() const { return is_ready_; }
  void write(http::Response& response) const { set_document(response, document_); }

 private:
  Json document_;
  bool is_ready_ = false;
  std::function<void(http::Response&)> take_;
};

}  // namespace

void answer_change(AdminService& service, Changed changed, Json document, http::Response& response) {
  if (Json nodes = unreached_document(service.status()); !nodes.empty())
    document["unreached"] = std::move(nodes);
  if (changed == Changed::nothing) return set_document(response, document);

  const auto answer = std::make_shared<ChangeAnswer>(std::move(document));
  service.save_now(changed, [awaited = std::weak_ptr(answer)](std::string_view error) {
    if (const auto waiting = awaited.lock()) waiting->on_saved(error);
  });
  if (answer->is_ready()) return answer->write(response);
  response.defer(answer);
}

}  // namespace starling::admin
