#include "calendar/time_zones.hpp"

#include <absl/time/internal/cctz/include/cctz/zone_info_source.h>

#include <algorithm>
#include <cstring>
#include <functional>
#include <memory>
#include <string>

#include "calendar/zone_data.hpp"

namespace starling {
namespace {

std::string_view data_of(std::string_view name) {
  const auto found =
      std::lower_bound(zone_places.begin(), zone_places.end(), name,
                       [](const ZonePlace& place, std::string_view wanted) { return place.name < wanted; });
  if (found == zone_places.end() || found->name != name) return {};
  return zone_bytes.substr(found->begin, found->size);
}

class BuiltInZone final : public absl::time_internal::cctz::ZoneInfoSource {
 public:
  explicit BuiltInZone(std::string_view data) : rest_(data) {}

  std::size_t Read(void* to, std::size_t size) override {
    size = std::min(size, rest_.size());
    std::memcpy(to, rest_.data(), size);
    rest_.remove_prefix(size);
    return size;
  }
  int Skip(std::size_t offset) override {
    rest_.remove_prefix(std::min(offset, rest_.size()));
    return 0;
  }

 private:
  std::string_view rest_;
};

using Source = std::unique_ptr<absl::time_internal::cctz::ZoneInfoSource>;

/// Programs that embed a node may use other zones of Abseil: those are looked up as without this library.
Source open_zone(const std::string& name, const std::function<Source(const std::string&)>& usual) {
  const std::string_view data = data_of(name);
  return data.empty() ? usual(name) : std::make_unique<BuiltInZone>(data);
}

constexpr char lower(char c) {
  return c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
}

/// True if `text` is the name, or the part after its last slash, when case does not matter and a space is an
/// underscore.
bool resembles(std::string_view name, std::string_view text) {
  const auto equal = [](char a, char b) { return lower(a) == lower(b == ' ' ? '_' : b); };
  const std::string_view city = name.substr(name.rfind('/') + 1);
  return std::equal(name.begin(), name.end(), text.begin(), text.end(), equal) ||
         std::equal(city.begin(), city.end(), text.begin(), text.end(), equal);
}

}  // namespace

std::optional<absl::TimeZone> find_time_zone(std::string_view name) {
  absl::TimeZone zone;
  if (data_of(name).empty() || !absl::LoadTimeZone(absl::string_view(name.data(), name.size()), &zone))
    return std::nullopt;
  return zone;
}

std::string_view similar_time_zone(std::string_view name) {
  const auto found = std::find_if(zone_places.begin(), zone_places.end(),
                                  [&](const ZonePlace& place) { return resembles(place.name, name); });
  return found == zone_places.end() ? std::string_view() : found->name;
}

}  // namespace starling

// Abseil calls this to open a zone.
namespace absl {
ABSL_NAMESPACE_BEGIN
namespace time_internal::cctz_extension {
ZoneInfoSourceFactory zone_info_source_factory = starling::open_zone;
}  // namespace time_internal::cctz_extension
ABSL_NAMESPACE_END
}  // namespace absl
