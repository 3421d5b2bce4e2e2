/// Reads and checks the `domain` / `descriptors` tree of Envoy's reference rate limit service
/// (envoyproxy/ratelimit).
///
/// What the reference service refuses to load is an error here too, because its meaning is unclear: no
/// domain, no key, an unknown key or unit, the same key and value twice. Keys and values that the reference
/// service accepts and Starling cannot express are reported and left out.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "import/import.hpp"
#include "import/report.hpp"
#include "rules/rules.hpp"
#include "yaml/manifests.hpp"

namespace starling {

inline constexpr std::size_t envoy_descriptors_max = 250'000;

struct EnvoyReplaced {
  std::string name;
  Place place;
};

struct EnvoyLimit {
  bool unlimited = false;
  Hits requests = 0;
  std::uint32_t window_s = 1;
  std::string name;  ///< empty: none
  std::vector<EnvoyReplaced> replaces;
};

/// One entry of a `descriptors` list.
struct EnvoyDescriptor {
  /// The order in which Envoy tries the descriptors of one list.
  enum class Tried : std::uint8_t { exact_value, wildcard, bare_key };

  Place place;
  Matcher matcher;
  Tried tried = Tried::bare_key;
  std::optional<EnvoyLimit> limit;
  bool shadow = false;                       ///< never denies
  bool quota = false;                        ///< denies only together with all other such limits
  bool shared = false;                       ///< all values of its wildcard share a counter
  std::vector<EnvoyDescriptor> descriptors;  ///< in the order in which they are tried
};

struct EnvoyTree {
  std::string domain;
  std::vector<EnvoyDescriptor> descriptors;  ///< in the order in which they are tried
};

/// Returns a tree for each domain, in the order of the documents. Kubernetes resources are skipped. After an
/// error `report` has the errors.
std::vector<EnvoyTree> read_envoy_trees(std::span<const YamlDocument> documents, ImportFor use,
                                        ImportReport& report);

}  // namespace starling
