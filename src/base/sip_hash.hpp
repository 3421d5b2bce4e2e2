/// SipHash-2-4 that is fed word by word, so that the input need not be copied into one buffer first.
///
/// libsodium's `crypto_shorthash` computes the same from one buffer. A decision hashes 28 and 16 bytes, most
/// of which it already has as numbers; this version takes a quarter fewer instructions.
///
/// Source: Aumasson, Bernstein, "SipHash: a fast short-input PRF" (2012).
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace starling {

class SipHash {
 public:
  using Key = std::array<std::uint64_t, 2>;

  explicit SipHash(const Key& key)
      : v0_(key[0] ^ 0x736f6d6570736575),
        v1_(key[1] ^ 0x646f72616e646f6d),
        v2_(key[0] ^ 0x6c7967656e657261),
        v3_(key[1] ^ 0x7465646279746573) {}

  /// Eight bytes, the lowest first.
  void add(std::uint64_t word) {
    compress(word);
    bytes_ += sizeof word;
  }

  /// The hash of everything that was added, followed by `rest`. The object must not be used afterwards.
  /// Inlined, so that the state stays in registers. A call costs a check 53 instructions more (g++ 12).
  [[gnu::always_inline]] std::uint64_t finish(std::string_view rest) {
    bytes_ += rest.size();
    const char* at = rest.data();
    std::size_t left = rest.size();
    for (; left >= 8; left -= 8, at += 8) compress(load<std::uint64_t>(at));
    compress(bytes_ << 56 | load_last(at, left));
    v2_ ^= 0xff;
    for (int i = 0; i < 4; ++i) round();
    return v0_ ^ v1_ ^ v2_ ^ v3_;
  }

 private:
  void compress(std::uint64_t word) {
    v3_ ^= word;
    round();
    round();
    v0_ ^= word;
  }
  void round() {
    v0_ += v1_;
    v2_ += v3_;
    v1_ = std::rotl(v1_, 13) ^ v0_;
    v3_ = std::rotl(v3_, 16) ^ v2_;
    v0_ = std::rotl(v0_, 32);
    v2_ += v1_;
    v0_ += v3_;
    v1_ = std::rotl(v1_, 17) ^ v2_;
    v3_ = std::rotl(v3_, 21) ^ v0_;
    v2_ = std::rotl(v2_, 32);
  }

  /// Reads a little-endian number.
  template <class Word>
  static std::uint64_t load(const char* from) {
    if constexpr (std::endian::native == std::endian::little) {
      Word word;
      std::memcpy(&word, from, sizeof word);  // one load; compilers turn the loop into eight
      return word;
    } else {
      std::uint64_t word = 0;
      for (std::size_t i = 0; i < sizeof(Word); ++i)
        word |= std::uint64_t{static_cast<unsigned char>(from[i])} << (8 * i);
      return word;
    }
  }
  /// The same for fewer than eight bytes. Where the loads overlap, they have the same bits.
  static std::uint64_t load_last(const char* from, std::size_t count) {
    if (count >= 4)
      return load<std::uint32_t>(from) | load<std::uint32_t>(from + count - 4) << 8 * (count - 4);
    if (count == 0) return 0;
    const std::size_t middle = count / 2;
    return load<std::uint8_t>(from) | load<std::uint8_t>(from + middle) << 8 * middle |
           load<std::uint8_t>(from + count - 1) << 8 * (count - 1);
  }

  std::uint64_t v0_;
  std::uint64_t v1_;
  std::uint64_t v2_;
  std::uint64_t v3_;
  std::uint64_t bytes_ = 0;
};

}  // namespace starling
