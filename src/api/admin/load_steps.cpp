#include "admin/load_steps.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "io/loop.hpp"

namespace starling::admin {
namespace {

unsigned checked_flags(const OverrideBatch::Entry& entry) {
  const OverrideBatch::Subject& subject = entry.subject->second;
  unsigned flags = entry.has_ended ? 0 : entry.view.expires_at ? Checked::temporary : Checked::permanent;
  if (subject.has_layer_of_author(false)) flags |= Checked::owns_permanent;
  if (subject.has_layer_of_author(true)) flags |= Checked::owns_temporary;
  if (subject.permanent.existed || subject.temporary.existed) flags |= Checked::exists;
  if (subject.needs_room()) flags |= Checked::needs_room;
  if (!entry.has_ended && entry.result != OverrideBatch::Result::unchanged) flags |= Checked::differs;
  return flags;
}

/// Equal for duplicates, however they are spelled.
std::size_t value_hash(const OverrideChange& change) {
  const RuntimeOverride& what = change.what;
  std::string text =
      fmt::format("{} {} {} {}", what.unlimited, what.learning, what.at_once.value_or(hits_max),
                  ms_since_epoch(change.end(WallTime{}).value_or(WallTime{})));
  for (const Limit& limit : what.limits)
    text += fmt::format(" {} {} {} {}", limit.requests, limit.window_s, limit.burst, limit.calendar);
  return std::hash<std::string>()(text);
}

Json check_step(const JsonBody& items, OverrideBatch& batch) {
  Json rows = Json::array();
  for (std::size_t number = 0; number < items.size(); ++number)
    if (const auto added = batch.add(items[number], number); !added)
      rows.push_back(Json::array({number, added.error()}));
  for (const OverrideBatch::Entry& entry : batch.entries())
    rows.push_back(Json::array(
        {entry.number, entry.subject->first, checked_flags(entry), value_hash(entry.change), entry.doubt}));
  return rows;
}

tl::expected<Json, std::string> set_step(const JsonBody& body, OverrideBatch& batch, const Endpoint& client) {
  const JsonBody& items = body.at("overrides");
  const JsonBody& details = body.at("details");
  for (std::size_t number = 0; number < items.size(); ++number)
    if (const auto added = batch.add(items[number], number); !added) return tl::unexpected(added.error());
  batch.plan_deletions();
  Json rows = Json::array();
  for (const OverrideBatch::Entry& entry : batch.entries()) {
    const std::string result(OverrideBatch::result_names[static_cast<std::size_t>(entry.result)]);
    const std::string notes = batch.notes_of(entry);
    rows.push_back(Json::array({entry.subject->first, result, notes}));
    if (std::find(details.begin(), details.end(), result) != details.end())
      rows.back().push_back(batch.document_of(entry));
  }
  if (body.at("dry_run").get<bool>()) return rows;
  const auto written = batch.write(client);
  if (!written) return tl::unexpected(written.error().substr(written.error().find(": ") + 2));
  return rows;
}

tl::expected<Json, std::string> list_step(const JsonBody& body, const OverrideBatch::Options& options,
                                          const AdminService& service) {
  const auto* kind = std::ranges::find(override_kind_names, body.at("kind").get<std::string>());
  if (kind == override_kind_names.end())
    return tl::unexpected<std::string>("kind: expected a kind of override, found another text");
  const auto rule = body.at("rule").get<std::string>();
  OverrideQuery query{.count_max = 5 * load_entries_max};
  query.after = body.at("after").get<std::uint64_t>();
  query.kind = static_cast<RuntimeOverride::Kind>(kind - override_kind_names.begin());
  if (!rule.empty()) query.rule = rule;
  const auto page = service.overrides(query);
  if (!page)
    return tl::unexpected<std::string>("the list of overrides has changed too much; run the command again");
  Json rows = Json::array();
  for (const OverrideView& view : page->overrides) {
    const bool may_go = options.mode == OverrideBatch::Mode::prune
                            ? !view.expires_at
                            : view.set_by == options.author ||
                                  (!view.lasting.empty() && view.lasting.front().set_by == options.author);
    if (may_go && view.what.rule == rule && ms_since_epoch(view.set_at) <= options.began_ms &&
        !(view.what.match.empty() && view.what.principal.empty()))
      rows.push_back(subject_json(view.what));
  }
  return Json{{"rows", std::move(rows)}, {"next", page->next}};
}

}  // namespace

tl::expected<Json, std::string> answer_load_step(const http::RequestView& request, AdminService& service,
                                                 ReadCalendars& calendars) {
  const auto body = parse_object(request.body);
  if (!body) return tl::unexpected(body.error());
  try {
    using Mode = OverrideBatch::Mode;
    const JsonBody& mode = body->at("mode");
    if (body->at("step") == "begin") return Json{{"began_ms", ms_since_epoch(Loop::wall())}};
    const OverrideBatch::Options options{.mode = mode == "sync"    ? Mode::sync
                                                 : mode == "prune" ? Mode::prune
                                                                   : Mode::add,
                                         .author = body->at("set_by").get<std::string>(),
                                         .began_ms = body->at("began_ms").get<std::uint64_t>()};
    if (body->at("step") == "list") return list_step(*body, options, service);
    if (body->at("overrides").get_ref<const JsonBody::array_t&>().size() > load_entries_max)
      return tl::unexpected(fmt::format("overrides: expected at most {}, found more", load_entries_max));
    OverrideBatch batch(service, calendars, options);
    auto rows = body->at("step") == "set" ? set_step(*body, batch, request.from)
                                          : check_step(body->at("overrides"), batch);
    if (!rows) return rows;
    Json answer = {{"room", batch.room()}};
    answer["rows"] = std::move(*rows);
    return answer;
  } catch (const JsonBody::exception&) {
    return tl::unexpected<std::string>(
        "expected a step of `starling override load`, found another body; programs use /v1/overrides/batch");
  }
}

}  // namespace starling::admin
