/// Expands a short host name to the full names to query, following `search` and `ndots` of resolv.conf(5).
///
/// c-ares can search too, but it does so separately for each address family. If a domain has only an A
/// record, the AAAA query continues in the next domains, and a wildcard record there may answer with the
/// address of an unrelated host. getaddrinfo takes both families from the same domain. To do the same, the
/// resolver must know the domains.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace starling {

class SearchList {
 public:
  static constexpr const char* system_resolv_conf = "/etc/resolv.conf";
  static constexpr std::size_t domains_max = 32;
  static constexpr std::size_t ndots_max = 15;

  /// Reads the current configuration of the system: the file at `resolv_conf`, the environment variables
  /// LOCALDOMAIN and RES_OPTIONS, and the domain of the host name if neither sets any domain.
  static SearchList of_system(const std::string& resolv_conf);

  /// Applies the text of a resolv.conf. If there are several `search` or `domain` lines, the last one
  /// applies.
  void read(std::string_view resolv_conf);
  /// Applies options such as "ndots:5 timeout:1". Only `ndots` is used.
  void read_options(std::string_view options);
  /// Replaces the domains by those in `text`, separated by white space.
  void set_domains(std::string_view text);

  const std::vector<std::string>& domains() const { return domains_; }
  /// The full names to query, in this order. Each ends with a dot, so that c-ares does not add search
  /// domains.
  std::vector<std::string> full_names(const std::string& name) const;

 private:
  std::vector<std::string> domains_;
  bool names_domains_ = false;  // domains were set, perhaps to an empty list
  std::size_t ndots_ = 1;
};

}  // namespace starling
