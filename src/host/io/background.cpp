#include "io/background.hpp"

#include <uv.h>

#include <memory>
#include <utility>

#include "base/check.hpp"

namespace starling {
namespace {

struct BackgroundTask {
  uv_work_t request{};
  std::function<void()> work;
  std::function<void()> then;  ///< on the loop; may be empty
};

void queue_task(Loop& loop, BackgroundTask given) {
  auto task = std::make_unique<BackgroundTask>(std::move(given));
  const auto in_thread = [](uv_work_t* request) {
    auto* self = reinterpret_cast<BackgroundTask*>(request);
    std::exchange(self->work, nullptr)();  // deletes its data here, not in the loop
  };
  const auto in_loop = [](uv_work_t* request, int) {
    const std::unique_ptr<BackgroundTask> done(reinterpret_cast<BackgroundTask*>(request));
    if (done->then) done->then();
  };
  STARLING_CHECK(uv_queue_work(loop.get(), &task->request, in_thread, in_loop) == 0);
  (void)task.release();  // `in_loop` deletes it
}

}  // namespace

void run_in_background(Loop& loop, std::function<void()> work) {
  queue_task(loop, {.work = std::move(work)});
}

void BackgroundJob::start(std::function<Sequel()> work) {
  STARLING_CHECK(!std::exchange(*is_running_, true));
  const auto sequel = std::make_shared<Sequel>();
  queue_task(loop_, {.work = [sequel, work = std::move(work)] { *sequel = work(); },
                     .then =
                         [sequel, owner = std::weak_ptr(is_running_)] {
                           if (const auto is_running = owner.lock()) {
                             *is_running = false;
                             (*sequel)();
                           }
                         }});
}

}  // namespace starling
