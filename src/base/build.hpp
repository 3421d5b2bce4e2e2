/// Which build this is, so that nodes of different builds can be told apart.
#pragma once

#include <cstddef>
#include <string_view>

namespace starling {

/// The commit that was built, "3f2a1bcdef01", with "-dirty" if files were changed since. Empty if the sources
/// were in no repository.
std::string_view build_commit();

/// The version with the commit, "1.2.3+3f2a1bcdef01". Nodes send it in their heartbeats.
std::string_view build_version();

/// The two parts of what another node sent as its `build_version`. The commit may be missing.
inline std::string_view version_part(std::string_view build) {
  return build.substr(0, build.find('+'));
}
inline std::string_view commit_part(std::string_view build) {
  const std::size_t plus = build.find('+');
  return plus == std::string_view::npos ? std::string_view() : build.substr(plus + 1);
}

}  // namespace starling
