#include "base/utf8.hpp"

#include <utf8proc.h>

namespace starling {

Character first_character(std::string_view text) {
  utf8proc_int32_t code = 0;
  const utf8proc_ssize_t bytes = utf8proc_iterate(reinterpret_cast<const utf8proc_uint8_t*>(text.data()),
                                                  static_cast<utf8proc_ssize_t>(text.size()), &code);
  if (bytes <= 0) return {.code = static_cast<std::uint8_t>(text.front())};
  return {
      .code = static_cast<std::uint32_t>(code), .bytes = static_cast<std::size_t>(bytes), .is_utf8 = true};
}

std::size_t columns_of(const Character& character) {
  constexpr std::uint32_t first_combining = 0x300;
  if (character.code < first_combining) return 1;

  // Terminals differ from utf8proc in two ways. They give a spacing mark its column, and they join the vowel
  // and the final of a Hangul syllable with its first letter.
  const utf8proc_property_t& property = *utf8proc_get_property(static_cast<utf8proc_int32_t>(character.code));
  if (property.category == UTF8PROC_CATEGORY_MC) return 1;
  if (property.boundclass == UTF8PROC_BOUNDCLASS_V || property.boundclass == UTF8PROC_BOUNDCLASS_T) return 0;
  return property.charwidth;
}

}  // namespace starling
