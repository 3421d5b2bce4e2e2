#include "spoe/frame.hpp"

namespace starling::spoe {
namespace {

constexpr std::uint64_t first_byte_end = 240;
constexpr std::uint64_t further_byte_end = 128;

template <class Take>
void for_each_varint_byte(std::uint64_t number, Take take) {
  if (number >= first_byte_end) {
    take(static_cast<char>(number | first_byte_end));
    for (number = (number - first_byte_end) >> 4U; number >= further_byte_end;
         number = (number - further_byte_end) >> 7U)
      take(static_cast<char>(number | further_byte_end));
  }
  take(static_cast<char>(number));
}

void append_fixed32(TextBuffer& out, std::size_t number) {
  for (const unsigned shift : {24U, 16U, 8U, 0U}) out += static_cast<char>(number >> shift);
}

}  // namespace

FrameHead FrameReader::head() {
  return {.type = FrameType{byte()}, .flags = fixed32(), .stream_id = varint(), .frame_id = varint()};
}

std::uint8_t FrameReader::byte() {
  const std::string_view one = take(1);
  return one.empty() ? 0 : static_cast<std::uint8_t>(one.front());
}

std::uint32_t FrameReader::fixed32() {
  std::uint32_t number = 0;
  for (const char each : take(4)) number = number << 8U | static_cast<std::uint8_t>(each);
  return number;
}

std::uint64_t FrameReader::varint() {
  std::uint64_t number = byte();
  if (number < first_byte_end) return number;
  for (unsigned shift = 4; shift < 64; shift += 7) {
    const std::uint64_t next = byte();
    number += next << shift;
    if (next < further_byte_end) return failed_ ? 0 : number;
  }
  fail();
  return 0;
}

std::string_view FrameReader::name() {
  return take(varint());
}

Value FrameReader::value() {
  const unsigned first = byte();
  Value read{.type = static_cast<ValueType>(first & 0x0FU)};
  switch (read.type) {
    case ValueType::null:
      break;
    case ValueType::boolean:
      read.number = first >> 4U & 1U;
      break;
    case ValueType::int32:
    case ValueType::uint32:
    case ValueType::int64:
    case ValueType::uint64:
      read.number = varint();
      break;
    case ValueType::ipv4:
    case ValueType::ipv6:
      read.bytes = take(read.type == ValueType::ipv4 ? 4 : 16);
      break;
    case ValueType::string:
    case ValueType::binary:
      read.bytes = name();
      break;
    default:
      fail();
  }
  return failed_ ? Value{} : read;
}

std::string_view FrameReader::take(std::uint64_t count) {
  if (count > rest_.size()) fail();
  const std::string_view taken = rest_.substr(0, count);
  rest_.remove_prefix(taken.size());
  return taken;
}

void FrameReader::fail() {
  failed_ = true;
  rest_ = {};
}

void append_varint(TextBuffer& out, std::uint64_t number) {
  for_each_varint_byte(number, [&](char byte) { out += byte; });
}

void append_name(TextBuffer& out, std::string_view name) {
  append_varint(out, name.size());
  out += name;
}

void append_value(TextBuffer& out, std::string_view text) {
  out += static_cast<char>(ValueType::string);
  append_name(out, text);
}

void append_value(TextBuffer& out, std::uint32_t number) {
  out += static_cast<char>(ValueType::uint32);
  append_varint(out, number);
}

void append_frame(TextBuffer& out, const FrameHead& head, std::string_view payload) {
  std::size_t bytes = sizeof head.type + sizeof head.flags + payload.size();
  for (const std::uint64_t id : {head.stream_id, head.frame_id})
    for_each_varint_byte(id, [&](char) { ++bytes; });
  append_fixed32(out, bytes);
  out += static_cast<char>(head.type);
  append_fixed32(out, head.flags);
  append_varint(out, head.stream_id);
  append_varint(out, head.frame_id);
  out += payload;
}

}  // namespace starling::spoe
