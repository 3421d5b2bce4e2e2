#include "discovery/pod_home.hpp"

#include <string_view>

namespace starling {
namespace {

std::string as_full_name(std::string name) {
  for (char& c : name) c = static_cast<char>(c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c);
  return name.ends_with('.') ? name : name + ".";
}

}  // namespace

std::optional<PodHome> pod_home(std::span<const Neighbor> neighbors, const SearchList& search) {
  if (neighbors.empty() || search.domains().empty()) return {};
  const std::string domain = as_full_name(search.domains().front());
  const std::size_t dot = domain.find('.');
  if (!std::string_view(domain).substr(dot).starts_with(".svc.")) return {};
  PodHome home{.name_space = domain.substr(0, dot), .service = {}};
  for (const Neighbor& neighbor : neighbors) {
    // SERVICE, SERVICE.NAMESPACE, SERVICE.NAMESPACE.svc or the full name.
    const std::string name = as_full_name(neighbor.name);
    const std::size_t end = name.find('.');
    const bool is_service = !neighbor.address && domain.starts_with(std::string_view(name).substr(end + 1));
    if (is_service && home.service.empty())
      home.service = name.substr(0, end);
    else
      home.lists_others = true;
  }
  return home;
}

}  // namespace starling
