#include "app/token_reloader.hpp"

#include <utility>

#include "admin/token_file.hpp"

namespace starling {

struct TokenReloader::Look final : DiskWatcher::Look {
  std::string path;
  std::expected<std::string, std::string> token;

  void run(bool /*whatever_its_age*/) override { token = admin::read_token_file(path); }
};

TokenReloader::TokenReloader(Loop& loop, const std::string& path, admin::Access& access, NodeStatus& facts,
                             Log log)
    : path_(path), access_(access), facts_(facts), log_(std::move(log)), disk_(loop, {.path = path}, *this) {
  reload_now();
}

std::unique_ptr<DiskWatcher::Look> TokenReloader::next_look() {
  auto next = std::make_unique<Look>();
  next->path = path_;
  return next;
}

void TokenReloader::tell(DiskWatcher::Look& look, bool /*settled*/) {
  const auto& token = static_cast<const Look&>(look).token;
  const std::string former_error = std::exchange(facts_.token_error, token ? "" : token.error());
  if (token && access_.replace_token(*token)) log_->info({{"from", path_}}, "admin token changed");
  if (!token && token.error() != former_error)
    log_->error("admin token file refused, the old token stays: {}", token.error());
}

}  // namespace starling
