#include "engine/secret_overrides.hpp"

#include <algorithm>
#include <utility>

#include "engine/override_view.hpp"

namespace starling {
namespace {

/// Older nodes compare a fingerprint with values, so they would give the override to a client that sends the
/// fingerprint. With this key, which no request has, it fits no caller there.
constexpr std::string_view guard_key = "~fingerprint";

bool is_guard(const Matcher& matcher) {
  return matcher.key == guard_key;
}

RuntimeOverride with_guard(RuntimeOverride what) {
  if (what.match.empty() || what.match.size() >= match_keys_max || !names_fingerprint(what)) return what;
  const auto after = std::find_if(what.match.begin(), what.match.end(),
                                  [](const Matcher& matcher) { return matcher.key > guard_key; });
  what.match.insert(after, Matcher{.key = std::string(guard_key), .kind = Matcher::Kind::any});
  return what;
}

RuntimeOverride with_fingerprints(RuntimeOverride what, const SecretCallers& secrets) {
  if (secrets.is_secret_principal(what.rule, what.principal))
    what.principal = Fingerprint::of(what.principal).text();
  for (Matcher& matcher : what.match)
    if (matcher.kind == Matcher::Kind::equal && secrets.is_secret(matcher.key, matcher.text))
      matcher.text = Fingerprint::of(matcher.text).text();
  return what;
}

RuntimeOverride hidden_form(RuntimeOverride what, const SecretCallers& secrets) {
  what = applied_form(std::move(what));
  if (secrets.keys().are_shown()) return what;
  return with_fingerprints(std::move(what), secrets);
}

bool mean_the_same(std::string_view a, std::string_view b) {
  return a == b || Fingerprint::meant_by(a) == Fingerprint::meant_by(b);
}

/// `subject` has no guard.
bool is_twin(const RuntimeOverride& subject, const RuntimeOverride& other) {
  if (subject.kind != other.kind || subject.rule != other.rule) return false;
  auto own = subject.match.begin();
  for (const Matcher& matcher : other.match) {
    if (is_guard(matcher)) continue;
    if (own == subject.match.end() || own->key != matcher.key || own->kind != matcher.kind ||
        !mean_the_same(own->text, matcher.text))
      return false;
    ++own;
  }
  return own == subject.match.end() && mean_the_same(subject.principal, other.principal);
}

std::vector<RuntimeOverride> twins_of_same_name(const RuntimeOverride& subject, const OverrideTable& table,
                                                const SecretCallers& secrets) {
  std::vector<RuntimeOverride> twins;
  if (const auto hidden = with_fingerprints(applied_form(subject), secrets); names_fingerprint(hidden)) {
    table.visit_after(0, [&](OverrideTable::Place, const OverrideEntry& entry) {
      if (is_twin(hidden, entry.what)) twins.push_back(entry.what);
      return true;
    });
    return twins;
  }
  // The usual case does not read the whole table. A value that is no secret here may still have been given by
  // its fingerprint.
  const auto look_for = [&](RuntimeOverride form) {
    if (table.find(table.place(form)) != nullptr) twins.push_back(std::move(form));
  };
  look_for(subject);
  for (std::size_t i = 0; i < std::max<std::size_t>(subject.match.size(), 1); ++i) {
    RuntimeOverride form = subject;
    std::string& value = form.match.empty() ? form.principal : form.match[i].text;
    value = Fingerprint::of(value).text();
    look_for(with_guard(std::move(form)));
  }
  return twins;
}

/// Nothing unless its rule is renamed.
std::optional<RuntimeOverride> with_other_name(const RuntimeOverride& what, const SecretCallers& secrets) {
  const Rule* rule = secrets.rule_named(what.rule);
  if (rule == nullptr || rule->renamed_from.empty()) return std::nullopt;
  RuntimeOverride other = what;
  other.rule = what.rule == rule->name ? rule->renamed_from : rule->name;
  return other;
}

OverrideView shown_layer(const OverrideEntry& entry, const SecretCallers& secrets) {
  OverrideView view = view_of(entry);
  view.what = hidden_form(std::move(view.what), secrets);
  if (const Rule* rule = secrets.rule_named(view.what.rule)) {
    view.what.rule = rule->name;
    view.unit = rule->unit;
  }
  return view;
}

}  // namespace

bool names_fingerprint(const RuntimeOverride& what) {
  return is_fingerprint(what.principal) ||
         std::any_of(what.match.begin(), what.match.end(),
                     [](const Matcher& matcher) { return matcher.names_fingerprint(); });
}

RuntimeOverride with_first_name(RuntimeOverride what, const SecretCallers& secrets) {
  if (const Rule* rule = secrets.rule_named(what.rule)) what.rule = rule->counted_name();
  return what;
}

bool is_superseded(const OverrideEntry& entry, const OverrideTable& table, WallTime wall,
                   const SecretCallers& secrets) {
  const auto other = with_other_name(entry.what, secrets);
  const OverrideEntry* twin = other ? table.find(table.place(*other)) : nullptr;
  return twin != nullptr && twin->holds_at(wall) && twin->stamp > entry.stamp;
}

RuntimeOverride stored_form(RuntimeOverride what, const SecretCallers& secrets) {
  return with_guard(hidden_form(std::move(what), secrets));
}

RuntimeOverride applied_form(RuntimeOverride what) {
  if (names_fingerprint(what)) std::erase_if(what.match, is_guard);
  return what;
}

OverrideView shown_form(const OverrideEntry& entry, const SecretCallers& secrets) {
  OverrideView view = shown_layer(entry, secrets);
  for (const OverrideEntry& lasting : entry.lasting) view.lasting.push_back(shown_layer(lasting, secrets));
  return view;
}

std::vector<OverrideView> shown_forms(const OverrideTable& table, WallTime wall,
                                      const SecretCallers& secrets) {
  std::vector<OverrideView> views;
  bool is_sorted = true;
  for (const OverrideEntry* entry : table.holding(wall).entries) {
    if (is_superseded(*entry, table, wall, secrets)) continue;
    const RuntimeOverride& shown = views.emplace_back(shown_form(*entry, secrets)).what;
    is_sorted = is_sorted && shown.rule == entry->what.rule && !names_fingerprint(shown);
  }
  if (is_sorted) return views;
  std::sort(views.begin(), views.end(), [](const OverrideView& a, const OverrideView& b) {
    return same_subject(a.what, b.what) ? a.set_at > b.set_at : in_reading_order(a.what, b.what);
  });
  const auto same = [](const OverrideView& a, const OverrideView& b) { return same_subject(a.what, b.what); };
  views.erase(std::unique(views.begin(), views.end(), same), views.end());
  return views;
}

std::vector<RuntimeOverride> twins_of(const RuntimeOverride& subject, const OverrideTable& table,
                                      const SecretCallers& secrets) {
  std::vector<RuntimeOverride> twins = twins_of_same_name(subject, table, secrets);
  if (const auto other = with_other_name(subject, secrets))
    for (RuntimeOverride& twin : twins_of_same_name(*other, table, secrets)) twins.push_back(std::move(twin));
  return twins;
}

void change_twin(const OverrideEntry& changed, OverrideTable& table, WallTime wall,
                 const SecretCallers& secrets) {
  OverrideEntry twin = changed;
  twin.what = stored_form(std::move(twin.what), secrets);
  if (!same_subject(twin.what, changed.what) && table.find(table.place(twin.what)) != nullptr)
    (void)table.join(std::move(twin), wall);  // a refusal is counted there
}

}  // namespace starling
