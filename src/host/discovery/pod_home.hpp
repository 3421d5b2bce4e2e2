/// Finds out in which namespace of Kubernetes this process runs, and which Service of it lists the nodes.
///
/// The kubelet makes `NAMESPACE.svc.CLUSTER-DOMAIN` the first search domain of a pod. So this needs no
/// setting and no answer of DNS, which a new pod may not have yet.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "discovery/neighborhood.hpp"
#include "discovery/search_list.hpp"

namespace starling {

struct PodHome {
  std::string name_space;
  std::string service;        ///< the first one of this namespace in the neighborhood; empty: there is none
  bool lists_others = false;  ///< the neighborhood has other names or addresses

  friend bool operator==(const PodHome&, const PodHome&) = default;
};

/// Nothing outside of a pod, and for a node without a neighborhood.
std::optional<PodHome> pod_home(std::span<const Neighbor> neighbors, const SearchList& search);

}  // namespace starling
