#include "node/state_keeper.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <thread>
#include <utility>

#include "base/shown_text.hpp"
#include "config/config_permissions.hpp"
#include "io/background.hpp"

namespace starling {
namespace {

using std::chrono::milliseconds;

/// Number of counts that are looked at in one turn of the loop: less than 0.2 ms.
constexpr std::size_t entries_per_turn = 1000;
constexpr std::uint64_t turn_every_ms = 2;
constexpr std::size_t bytes_per_job = std::size_t{1} << 20;
/// A file is replaced when it has more than this beside what it began with, and is twice as large.
constexpr std::uint64_t growth_min = std::uint64_t{1} << 20;
constexpr Duration disk_patience = std::chrono::seconds(5);

/// Names of nodes come from users, those of files must be harmless.
std::string file_name_of(std::string_view node, OriginId origin) {
  std::string name;
  for (const char c : node.substr(0, 64)) {
    const bool is_plain =
        (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '-';
    name += is_plain ? c : '_';
  }
  return fmt::format("{}.{:016x}{}", name, origin.value, saved_file_ending);
}

}  // namespace

StateKeeper::StateKeeper(Loop& loop, Engine& engine, Options options, Log log)
    : loop_(loop), engine_(engine), options_(std::move(options)), log_(std::move(log)) {
  while (options_.directory.size() > 1 && options_.directory.ends_with('/')) options_.directory.pop_back();
  path_ = fmt::format("{}/{}", options_.directory, file_name_of(options_.node_name, options_.origin));
  counts_.directory = options_.directory;
}

void StateKeeper::read() {
  std::error_code error;
  if (std::filesystem::create_directories(options_.directory, error))
    std::filesystem::permissions(options_.directory, std::filesystem::perms::owner_all, error);
  std::vector<std::string> paths;
  for (auto entry = std::filesystem::directory_iterator(options_.directory, error);
       !error && entry != std::filesystem::directory_iterator(); entry.increment(error))
    if (entry->path().extension() == saved_file_ending) paths.push_back(entry->path().string());
  if (error)
    counts_.problems.push_back(fmt::format("{}: {}", in_quotes(options_.directory), error.message()));
  std::sort(paths.begin(), paths.end());
  for (const std::string& path : paths) read_file(path);
  counts_.counters_read = engine_.sizes().counters;
  for (const std::string& line : replaceable_by_all(path_)) log_->warn("{}", line);
  for (const std::string& problem : counts_.problems) log_->warn("--state-dir: {}", problem);
  log_->info(
      {{"directory", options_.directory}, {"files", counts_.files_read}, {"counters", counts_.counters_read}},
      "saved counts");
}

void StateKeeper::read_file(const std::string& path) {
  const Instant now = Loop::now();
  const WallTime wall = Loop::wall();
  std::size_t ahead = 0;
  std::size_t full = 0;
  std::size_t foreign = 0;
  std::vector<std::byte> last;
  const SavedRead read = read_saved_file(path, [&](std::span<const std::byte> record) {
    last.assign(record.begin(), record.end());
    const Result<void> taken = engine_.restore(record, now, wall);
    if (taken) return;
    if (taken.error().code == ErrorCode::wrong_cluster) ++foreign;
    if (taken.error().code == ErrorCode::table_full) ++full;
    if (taken.error().code == ErrorCode::window_out_of_range && engine_.is_from_the_future(record, wall))
      ++ahead;
  });
  const auto problem = [&](std::string_view what) {
    counts_.problems.push_back(fmt::format("{}: {}", in_quotes(path), what));
  };
  switch (read.end) {
    case SavedRead::End::whole:
    case SavedRead::End::cut_off:
      break;
    case SavedRead::End::damaged:
      problem("damaged; its counts are missing as far as no other file has them");
      break;
    case SavedRead::End::other:
      return problem("expected counts that this version can read, found something else; it is left alone");
    case SavedRead::End::unreadable:
      return problem(read.error);
  }
  ++counts_.files_read;
  if (foreign > 0) return problem("of a cluster with another --cluster name; it is left alone");
  if (ahead > 0)
    return problem("has counts from the future: set this machine's clock, and start the node again");
  if (full > 0) return problem("has more counters than --max-counters allows");
  if (read.end == SavedRead::End::whole && engine_.has_rights(last) &&
      cut_saved_file(path, read.size, read.last_begins))
    engine_.inherit(last);
  superseded_.push_back(path);
}

void StateKeeper::wake_after(milliseconds delay) {
  uv_timer_start(timer_.get(), call_owner<&StateKeeper::on_timer>, static_cast<std::uint64_t>(delay.count()),
                 turn_every_ms);
}

void StateKeeper::start() {
  timer_ = make_handle(uv_timer_init, loop_.get(), this);
  wake_after(options_.interval);
}

void StateKeeper::Job::run() {
  error = file->append(bytes);
  if (error.empty() && commits) error = file->commit();
  if (error.empty())
    for (const std::string& path : superseded) remove_saved_file(path);
  is_done = true;
}

void StateKeeper::begin_pass() {
  is_collecting_ = true;
  pass_began_ = Loop::now();
  const bool has_grown = file_ && first_bytes_ > 0 && file_->size() > 2 * first_bytes_ + growth_min;
  if (file_ && !has_grown) return;
  file_ = std::make_shared<SavedFile>(path_);
  first_bytes_ = 0;
  engine_.save_anew();
}

bool StateKeeper::collect(std::size_t entries_max) {
  return engine_.save(entries_max,
                      [this](std::span<const std::byte> record) { append_saved_record(bytes_, record); });
}

void StateKeeper::submit(bool commits) {
  job_ = std::make_shared<Job>();
  job_->file = file_;
  job_->bytes = std::exchange(bytes_, {});
  job_->commits = commits;
  if (commits) job_->superseded = std::exchange(superseded_, {});
}

void StateKeeper::harvest() {
  const std::shared_ptr<Job> job = std::exchange(job_, nullptr);
  if (!job->error.empty()) {
    superseded_.insert(superseded_.end(), job->superseded.begin(), job->superseded.end());
    return failed(job->error);
  }
  if (!job->commits) return;
  saved_at_ = pass_began_;
  counts_.file_bytes = file_->size();
  if (first_bytes_ == 0) first_bytes_ = file_->size();
  if (!counts_.error.empty()) log_->info({{"file", path_}}, "counts are saved again");
  counts_.error.clear();
}

void StateKeeper::failed(const std::string& error) {
  if (counts_.error != error) log_->error({{"file", path_}}, "counts are not saved: {}", error);
  counts_.error = error;
  ++counts_.failures;
  file_.reset();
  bytes_.clear();
  is_collecting_ = false;
}

void StateKeeper::on_timer() {
  if (job_ && !job_->is_done) return;
  if (job_) harvest();
  if (!is_collecting_) {
    const Duration since = Loop::now() - pass_began_;
    const auto left = std::chrono::duration_cast<milliseconds>(options_.interval - since);
    if (left.count() > 0) return wake_after(left);  // instead of waking every turn
    begin_pass();
  }
  const bool is_all = collect(entries_per_turn);
  if (!is_all && bytes_.size() < bytes_per_job) return;
  if (is_all) is_collecting_ = false;
  submit(is_all);  // also if nothing is new: the file may have been deleted
  run_in_background(loop_, [job = job_] { job->run(); });
}

void StateKeeper::finish() {
  if (!timer_) return;
  uv_timer_stop(timer_.get());
  if (job_ && !await_job()) return;
  if (!is_collecting_) begin_pass();
  while (!collect(entries_per_turn)) {
  }
  const std::vector<std::byte> will = engine_.will(Loop::now(), Loop::wall());
  if (!will.empty()) append_saved_record(bytes_, will);
  submit(true);
  // Not in libuv's threads: a stuck disk may hold all of them.
  try {
    std::thread([job = job_] { job->run(); }).detach();
  } catch (const std::system_error&) {
    job_->run();
  }
  await_job();
}

bool StateKeeper::await_job() {
  const Instant deadline = Loop::now() + disk_patience;
  while (!job_->is_done && Loop::now() < deadline) std::this_thread::sleep_for(milliseconds(1));
  if (!job_->is_done) {
    log_->error({{"file", path_}}, "the disk does not answer: counts are not saved");
    return false;
  }
  harvest();
  return true;
}

SavedCounts StateKeeper::status(Instant now) const {
  SavedCounts counts = counts_;
  if (saved_at_) counts.saved_ms_ago = std::chrono::duration_cast<milliseconds>(now - *saved_at_).count();
  return counts;
}

}  // namespace starling
