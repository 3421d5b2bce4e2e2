#include "cli/commands/override_load.hpp"

#include <fmt/format.h>

#include <charconv>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "admin/override_batch.hpp"
#include "admin/override_json.hpp"
#include "cli/client/asking.hpp"
#include "cli/client/input_file.hpp"
#include "cli/client/override_file.hpp"
#include "cli/client/override_pages.hpp"
#include "cli/client/whoami.hpp"
#include "cli/views/override_view.hpp"
#include "io/loop.hpp"

namespace starling::cli {
namespace {

struct LoadCall {
  Asking asking;
  std::string path;
  std::string as = whoami();
  bool is_dry_run = false;
  bool prunes = false;
  bool is_forced = false;
};

Json subject_of_listed(const Json& entry) {
  Json subject;
  for (const char* key : {"kind", "rule", "match", "principal"}) subject[key] = member_of(entry, key);
  return subject;
}

class OverrideLoad {
 public:
  using Outcome = tl::expected<void, std::string>;

  explicit OverrideLoad(const LoadCall& call) : call_(call) {}

  /// Finds out what the file changes.
  Outcome plan(std::span<const FileOverride> file);
  Outcome apply();
  Json report();

 private:
  /// Sends the first batch of `rest`, and removes it there. Returns a result for each of its entries.
  tl::expected<Json, std::string> send(std::span<const FileOverride>& rest, bool is_dry_run);
  Outcome note(const FileOverride& entry, Json result);
  Outcome find_missing();

  const LoadCall& call_;
  // Subjects are the node's, in which an API key and its fingerprint are the same.
  std::map<std::pair<std::string, bool>, std::size_t> numbers_;  // by subject, and whether it is temporary
  std::set<std::string> new_subjects_;
  // By kind and rule: how many entries of the file the node has already.
  std::map<std::pair<std::string, std::string>, std::size_t> groups_;
  std::vector<FileOverride> to_set_;
  std::vector<Json> to_delete_;
  Json changes_ = Json::array();
  std::map<std::string, std::size_t> counts_;  // by result
  std::size_t room_ = 0;
};

tl::expected<Json, std::string> OverrideLoad::send(std::span<const FileOverride>& rest, bool is_dry_run) {
  Json list = Json::array();
  for (std::size_t bytes = 0; list.size() < std::min(rest.size(), admin::override_batch_max) &&
                              bytes < admin::override_body_bytes_max / 2;) {
    const FileOverride& entry = rest[list.size()];
    list.push_back(entry.body);
    list.back()["set_by"] = call_.as;
    const std::string text = list.back().dump(-1, ' ', false, Json::error_handler_t::ignore);
    bytes += text.size();
    if (text.size() > admin::override_body_bytes_max / 4 || Json::parse(text) != list.back())
      return tl::unexpected(
          fmt::format("entry {}: expected a few hundred bytes of UTF-8, found far more or another encoding",
                      entry.number));
  }
  const auto batch = std::exchange(rest, rest.subspan(list.size())).first(list.size());
  auto answer = tell(call_.asking, "PUT", "/v1/overrides/batch",
                     {{"overrides", std::move(list)}, {"dry_run", is_dry_run}});
  if (answer && member_of(*answer, "overrides").is_array() &&
      member_of(*answer, "overrides").size() == batch.size()) {
    room_ = static_cast<std::size_t>(number_of(*answer, "room"));
    return std::move((*answer)["overrides"]);
  }
  if (answer || answer.error().find(" answered 404") != std::string::npos)
    return tl::unexpected(fmt::format("{} cannot load overrides; upgrade the node", call_.asking.server));
  constexpr std::string_view mark = " answered 400: entry ";
  const std::string& error = answer.error();
  const std::size_t at = error.find(mark);
  if (at == std::string::npos) return answer;
  std::size_t position = 0;
  const char* reason =
      std::from_chars(error.data() + at + mark.size(), error.data() + error.size(), position).ptr;
  if (position == 0 || position > batch.size()) return answer;
  return tl::unexpected(fmt::format("entry {}{}{}", batch[position - 1].number,
                                    caller_in_file(batch[position - 1].body), reason));
}

OverrideLoad::Outcome OverrideLoad::note(const FileOverride& entry, Json result) {
  const std::string subject = subject_of_listed(result).dump();
  const auto [first, is_new] = numbers_.try_emplace({subject, entry.body.contains("expires")}, entry.number);
  const std::string verdict = text_of(result, "result");
  if (!is_new)
    return tl::unexpected(fmt::format(
        "entry {}{}: expected each caller once in a rule, found it in entry {} too; remove one of them",
        entry.number, caller_in_file(result), first->second));
  if (result.contains("doubt") && !call_.is_forced)
    return tl::unexpected(fmt::format("entry {}{}: {}; correct the entry, or add --force", entry.number,
                                      caller_in_file(result), text_of(result, "doubt")));
  groups_[{text_of(result, "kind"), text_of(result, "rule", "")}] += flag_of(result, "needs_room") ? 0 : 1;
  ++counts_[verdict];
  if (verdict == "unchanged") return {};
  if (flag_of(result, "needs_room")) new_subjects_.insert(subject);
  to_set_.push_back(entry);
  changes_.push_back(std::move(result));
  return {};
}

OverrideLoad::Outcome OverrideLoad::find_missing() {
  for (const auto& [group, kept_count] : groups_) {
    const auto& [kind, rule] = group;
    const std::size_t before = to_delete_.size();
    auto list = list_overrides(call_.asking, {.kind = kind, .rule = rule});
    if (!list) return tl::unexpected(list.error());
    for (Json& entry : (*list)["overrides"]) {
      Json subject = subject_of_listed(entry);
      const bool names_caller =
          !member_of(entry, "match").empty() || !text_of(entry, "principal", "").empty();
      if (!names_caller || text_of(entry, "rule", "") != rule || !member_of(entry, "expires_at").is_null() ||
          numbers_.contains({subject.dump(), false}) || numbers_.contains({subject.dump(), true}))
        continue;
      subject["set_by"] = call_.as;
      to_delete_.push_back(std::move(subject));
      entry["result"] = "deleted";
      changes_.push_back(std::move(entry));
    }
    if (const std::size_t count = to_delete_.size() - before; count > kept_count && !call_.is_forced)
      return tl::unexpected(
          fmt::format("--prune would delete {} overrides of {}, and keep only {}; check that the export is "
                      "complete, or add --force",
                      count, rule.empty() ? "all rules" : "rule " + rule, kept_count));
  }
  return {};
}

OverrideLoad::Outcome OverrideLoad::plan(std::span<const FileOverride> file) {
  while (!file.empty()) {
    const auto batch = file;
    auto results = send(file, true);
    if (!results) return tl::unexpected(results.error());
    for (std::size_t i = 0; i < results->size(); ++i)
      if (auto noted = note(batch[i], std::move((*results)[i])); !noted) return noted;
  }
  if (auto found = call_.prunes ? find_missing() : Outcome(); !found) return found;
  if (new_subjects_.size() <= room_ + to_delete_.size()) return {};
  return tl::unexpected(fmt::format(
      "expected room for {} more overrides, found room for {}; raise --max-overrides on all nodes",
      new_subjects_.size(), room_ + to_delete_.size()));
}

OverrideLoad::Outcome OverrideLoad::apply() {
  for (const Json& subject : to_delete_)
    if (const auto deleted = tell(call_.asking, "DELETE", overrides_target, subject); !deleted)
      return tl::unexpected(deleted.error());
  for (std::span<const FileOverride> rest = to_set_; !rest.empty();)
    if (const auto set = send(rest, false); !set) return tl::unexpected(set.error());
  return {};
}

Json OverrideLoad::report() {
  return {{"dry_run", call_.is_dry_run},       {"added", counts_["added"]},
          {"changed", counts_["changed"]},     {"deleted", to_delete_.size()},
          {"unchanged", counts_["unchanged"]}, {"changes", std::move(changes_)}};
}

int load_overrides(const LoadCall& call) {
  const auto text = read_input_file(call.path, override_file_bytes_max);
  if (!text) return exit_failed;
  const auto file = read_override_file(*text, Loop::wall());
  OverrideLoad load(call);
  if (const auto planned = file ? load.plan(*file) : tl::unexpected(file.error()); !planned)
    return complain(fmt::format("{}: {}{} Nothing was changed.", printable(call.path), planned.error(),
                                planned.error().ends_with('?') ? "" : "."));
  if (const auto applied = call.is_dry_run ? OverrideLoad::Outcome() : load.apply(); !applied)
    return complain(fmt::format("{}: {}. A part of the file may be loaded; run the command again.",
                                printable(call.path), applied.error()));
  return show(call.asking, load.report(), [&](const Json& report) {
    return render_load(report, call.asking.wide(), call.asking.paint());
  });
}

}  // namespace

void add_override_load(CLI::App& parent, int& exit_code) {
  const auto call = std::make_shared<LoadCall>();
  CLI::App* command = parent.add_subcommand("load", "Set the overrides of a file that are missing or differ");
  add_change_options(*command, call->asking);
  command->add_option("file", call->path, "JSON or YAML, as `override list` writes it; - for standard input")
      ->type_name("FILE")
      ->required();
  command->add_flag("--dry-run", call->is_dry_run, "Only show what would change");
  command->add_flag("--prune", call->prunes,
                    "In the rules that the file names, also delete permanent overrides of other callers");
  command->add_option("--as", call->as, "Your name, shown with the overrides [default: $USER@HOSTNAME]")
      ->type_name("NAME");
  command->add_flag("--force", call->is_forced,
                    "Accept entries that seem to reach nobody, and let --prune delete more than it keeps");
  command->callback([call, &exit_code] { exit_code = load_overrides(*call); });
}

}  // namespace starling::cli
