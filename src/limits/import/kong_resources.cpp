#include "import/kong_resources.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/shown_text.hpp"
#include "import/foreign_value.hpp"

namespace starling {
namespace {

std::string_view text_below(const YamlNode& node, std::string_view map, std::string_view key) {
  const YamlNode* outer = node.find(map);
  const YamlNode* inner = outer != nullptr ? outer->find(key) : nullptr;
  return inner != nullptr ? inner->text() : std::string_view();
}

bool is_plugin(const YamlNode& resource) {
  const std::string_view kind = manifest_kind(resource);
  return kind == "KongPlugin" || kind == "KongClusterPlugin";
}

/// A resource's own name for a plugin that it uses.
struct Reference {
  std::string_view space;  ///< its namespace; empty: not known
  std::string_view name;
};

/// `list` is the value of an annotation: "one, two, other-namespace:three".
std::vector<Reference> references_in(std::string_view list, std::string_view own_namespace) {
  std::vector<Reference> all;
  while (!list.empty()) {
    const std::size_t comma = std::min(list.find(','), list.size());
    std::string_view one = list.substr(0, comma);
    list.remove_prefix(std::min(comma + 1, list.size()));
    while (one.starts_with(' ')) one.remove_prefix(1);
    while (one.ends_with(' ')) one.remove_suffix(1);
    const std::size_t colon = one.find(':');
    if (one.empty()) continue;
    if (colon == std::string_view::npos)
      all.push_back({.space = own_namespace, .name = one});
    else
      all.push_back({.space = one.substr(0, colon), .name = one.substr(colon + 1)});
  }
  return all;
}

/// "SERVICE." if all paths of an Ingress lead to one service: Kong's routes have it in their names, and it
/// keeps the pattern for `web` from fitting those of an Ingress `web.eu`. Else empty.
std::string only_service_of(const YamlNode& ingress) {
  std::set<std::string_view> services;
  const YamlNode* spec = ingress.find("spec");
  const YamlNode* rules = spec != nullptr ? spec->find("rules") : nullptr;
  if (rules == nullptr || spec->find("defaultBackend") != nullptr) return {};
  for (const YamlNode& rule : rules->items()) {
    const YamlNode* http = rule.find("http");
    const YamlNode* paths = http != nullptr ? http->find("paths") : nullptr;
    if (paths == nullptr) continue;
    for (const YamlNode& path : paths->items()) {
      const YamlNode* backend = path.find("backend");
      services.insert(backend != nullptr ? text_below(*backend, "service", "name") : std::string_view());
    }
  }
  if (services.size() != 1 || services.begin()->empty()) return {};
  return fmt::format("{}.", *services.begin());
}

/// The names that Kong's entities have if they are made of this resource.
KongScope scope_of(const YamlNode& resource) {
  const std::string_view kind = manifest_kind(resource);
  const std::string_view name = text_below(resource, "metadata", "name");
  const std::string_view space = text_below(resource, "metadata", "namespace");
  const std::string made = fmt::format("{}.{}.{}*", space.empty() ? "*" : space, name,
                                       kind == "Ingress" ? only_service_of(resource) : std::string());
  constexpr std::array<std::pair<std::string_view, std::string_view>, 5> of_gateway_api{
      {{"HTTPRoute", "httproute"},
       {"GRPCRoute", "grpcroute"},
       {"TCPRoute", "tcproute"},
       {"TLSRoute", "tlsroute"},
       {"UDPRoute", "udproute"}}};
  KongScope scope{.has_patterns = true};
  if (kind == "Service") {
    scope.service = made;
  } else if (kind == "KongConsumer") {
    for (const std::string_view key : {"username", "custom_id"})
      if (const YamlNode* said = resource.find(key); said != nullptr && scope.consumer.empty())
        scope.consumer = said->text();
    if (scope.consumer.empty()) scope.consumer = name;
  } else if (kind == "KongConsumerGroup") {
    scope.consumer_group = name;
  } else {
    const auto* const found = std::find_if(of_gateway_api.begin(), of_gateway_api.end(),
                                           [&](const auto& each) { return each.first == kind; });
    scope.route = found == of_gateway_api.end() ? made : fmt::format("{}.{}", found->second, made);
  }
  return scope;
}

/// A resource that uses plugins.
struct User {
  YamlNode resource;
  KongScope scope;
  std::vector<Reference> references;
};

/// What a plugin is attached to, if these resources use it: each consumer or group together with each route
/// and service.
std::vector<KongScope> combined(const std::vector<const KongScope*>& users) {
  const auto those_with = [&](std::string KongScope::*dimension) {
    std::vector<const KongScope*> some;
    for (const KongScope* user : users)
      if (!(user->*dimension).empty()) some.push_back(user);
    return some;
  };
  std::vector<const KongScope*> callers = those_with(&KongScope::consumer);
  if (callers.empty()) callers = those_with(&KongScope::consumer_group);
  std::vector<const KongScope*> targets = those_with(&KongScope::service);
  for (const KongScope* route : those_with(&KongScope::route)) targets.push_back(route);
  std::vector<KongScope> scopes;
  if (callers.empty() || targets.empty()) {
    for (const KongScope* one : callers.empty() ? targets : callers) scopes.push_back(*one);
    return scopes;
  }
  for (const KongScope* caller : callers)
    for (const KongScope* target : targets) {
      KongScope scope = *target;
      scope.consumer = caller->consumer;
      scope.consumer_group = caller->consumer_group;
      scopes.push_back(std::move(scope));
    }
  return scopes;
}

class ResourceReader {
 public:
  explicit ResourceReader(ImportReport& report) : report_(report) {}

  std::vector<KongPlugin> read(std::span<const YamlNode> resources);

 private:
  void read_plugin(const YamlNode& resource);
  std::vector<const KongScope*> users_of(const YamlNode& plugin) const;
  void tell_missing(std::span<const YamlNode> resources);

  ImportReport& report_;
  std::vector<User> users_;
  std::vector<KongPlugin> plugins_;
};

/// True if a resource that names a plugin so uses this one.
bool names(const Reference& reference, const YamlNode& plugin) {
  const std::string_view space = text_below(plugin, "metadata", "namespace");
  const bool everywhere = manifest_kind(plugin) == "KongClusterPlugin";
  return reference.name == text_below(plugin, "metadata", "name") &&
         (everywhere || space.empty() || reference.space.empty() || reference.space == space);
}

std::vector<const KongScope*> ResourceReader::users_of(const YamlNode& plugin) const {
  std::vector<const KongScope*> users;
  for (const User& user : users_)
    if (std::any_of(user.references.begin(), user.references.end(),
                    [&](const Reference& reference) { return names(reference, plugin); }))
      users.push_back(&user.scope);
  return users;
}

/// A plugin that is used and not there may have limits.
void ResourceReader::tell_missing(std::span<const YamlNode> resources) {
  for (const User& user : users_)
    for (const Reference& reference : user.references)
      if (std::none_of(resources.begin(), resources.end(),
                       [&](const YamlNode& each) { return is_plugin(each) && names(reference, each); }))
        report_.not_carried(user.resource.place(),
                            fmt::format("the plugin {}, which this resource uses: it is not in these files; "
                                        "import its file together with this one",
                                        in_quotes(reference.name)));
}

void ResourceReader::read_plugin(const YamlNode& resource) {
  const YamlNode* kind = resource.find("plugin");
  auto plugin =
      start_kong_plugin(kind != nullptr ? kind->text() : std::string_view(), resource, nullptr, report_);
  if (!plugin) return;
  const YamlNode* disabled = resource.find("disabled");
  if (disabled != nullptr && read_foreign_bool(*disabled, "disabled", report_).value_or(false))
    return report_.remark(resource.place(), "the plugin is disabled, so it is left out");
  plugin->instance_name = text_below(resource, "metadata", "name");
  const YamlNode* metadata = resource.find("metadata");
  if (manifest_kind(resource) == "KongClusterPlugin" && metadata != nullptr &&
      text_below(*metadata, "labels", "global") == "true") {
    plugins_.push_back(std::move(*plugin));
    return;
  }
  const std::vector<const KongScope*> users = users_of(resource);
  if (std::any_of(users.begin(), users.end(), [](const KongScope* user) { return !user->service.empty(); }))
    report_.remark(
        resource.place(),
        "the plugin is attached to a Service. The rule applies to Kong's services "
        "NAMESPACE.SERVICE.PORT, which Ingresses use; those of Gateway API routes have other names");
  for (KongScope& scope : combined(users)) {
    plugin->scope = std::move(scope);
    plugins_.push_back(*plugin);
  }
  if (!users.empty()) return;
  plugin->attached = false;
  plugins_.push_back(std::move(*plugin));
}

std::vector<KongPlugin> ResourceReader::read(std::span<const YamlNode> resources) {
  for (const YamlNode& resource : resources) {
    const YamlNode* metadata = resource.find("metadata");
    if (metadata == nullptr) continue;
    auto references = references_in(text_below(*metadata, "annotations", "konghq.com/plugins"),
                                    text_below(resource, "metadata", "namespace"));
    if (!references.empty()) users_.push_back({resource, scope_of(resource), std::move(references)});
  }
  for (const YamlNode& resource : resources)
    if (is_plugin(resource)) read_plugin(resource);
  tell_missing(resources);
  return std::move(plugins_);
}

}  // namespace

std::vector<KongPlugin> find_kong_resources(std::span<const YamlNode> resources, ImportReport& report) {
  return ResourceReader(report).read(resources);
}

}  // namespace starling
