#include "xds/saved_rules.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sodium.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <charconv>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <system_error>

namespace starling::xds {
namespace {

constexpr std::string_view format_name = "starling xds 1 ";

std::string checksum_of(std::string_view bytes) {
  std::array<unsigned char, 16> sum{};
  crypto_generichash(sum.data(), sum.size(), reinterpret_cast<const unsigned char*>(bytes.data()),
                     bytes.size(), nullptr, 0);
  return fmt::format("{:02x}", fmt::join(sum, ""));
}

std::string file_text(const SharedRules& rules) {
  const std::string checked = fmt::format("{}\n{}", rules.stamp_ms, rules.bytes);
  return fmt::format("{}{}\n{}", format_name, checksum_of(checked), checked);
}

}  // namespace

std::string saved_rules_path(const std::string& directory, std::string_view owner) {
  return fmt::format("{}/{}.xds", directory, checksum_of(owner).substr(0, 16));
}

std::string save_rules(const std::string& path, const SharedRules& rules) {
  std::string fresh = path + ".XXXXXX";
  const int file = mkostemp(fresh.data(), O_CLOEXEC);
  if (file < 0) return std::generic_category().message(errno);
  const std::string text = file_text(rules);
  std::string_view rest = text;
  for (ssize_t count = 0; !rest.empty() && (count = write(file, rest.data(), rest.size())) > 0;)
    rest.remove_prefix(static_cast<std::size_t>(count));
  const bool is_saved = rest.empty() && fsync(file) == 0 && std::rename(fresh.c_str(), path.c_str()) == 0;
  const int error = errno;
  close(file);
  if (is_saved) return {};
  unlink(fresh.c_str());
  return std::generic_category().message(error);
}

std::expected<SharedRules, std::string> read_saved_rules(const std::string& path) {
  std::error_code error;
  const std::uintmax_t size = std::filesystem::file_size(path, error);
  if (error) return std::unexpected(error == std::errc::no_such_file_or_directory ? "" : error.message());
  std::string text(size <= 2 * wire::shared_rules_bytes_max ? size : 0, '\0');
  if (!std::ifstream(path, std::ios::binary).read(text.data(), static_cast<std::streamsize>(text.size())))
    return std::unexpected<std::string>("it cannot be read");
  const std::size_t stamp_at = text.find('\n') + 1;  // 0 if there is no such line
  SharedRules rules{.bytes = text.substr(text.find('\n', stamp_at) + 1)};
  std::from_chars(text.data() + stamp_at, text.data() + text.size(), rules.stamp_ms);
  if (text != file_text(rules) || rules.bytes.size() > wire::shared_rules_bytes_max)
    return std::unexpected<std::string>("it is damaged, or of a later version");
  return rules;
}

}  // namespace starling::xds
