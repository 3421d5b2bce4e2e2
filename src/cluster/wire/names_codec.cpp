// Encodes and decodes queries for the names of counters, their answers, and pages of clues.
#include <algorithm>

#include "starling_generated.h"
#include "wire/codec.hpp"
#include "wire/field.hpp"

namespace starling::wire {
namespace {

// Upper bound for the size of a name without its texts: offset, table, and for two texts length, end and
// padding.
constexpr std::size_t name_bytes = 4 + 48 + 2 * (4 + 1 + 3);
constexpr std::size_t holder_bytes = 2 * 8 + 24;  // with a table of offsets of its own

std::string_view text(const flatbuffers::String* string) {
  return string == nullptr ? std::string_view{} : string->string_view();
}

flatbuffers::Offset<fb::CluePage> write_clues(flatbuffers::FlatBufferBuilder& builder, const CluePage& page) {
  std::vector<fb::Clue> clues;
  for (const Clue& clue : page.clues)
    if (clues.size() < clues_per_page_max) clues.emplace_back(clue.question, clue.answer, clue.until_s);
  const auto clues_at = clues.empty() ? 0 : builder.CreateVectorOfStructs(clues);
  return fb::CreateCluePage(builder, static_cast<std::uint8_t>(page.role), page.from, page.to, page.digest,
                            clues_at);
}

Result<CluePage> read_clues(const fb::CluePage& table) {
  if (!is_aligned(table.clues())) return fail(ErrorCode::malformed);
  CluePage page{.role = static_cast<CluePage::Role>(table.role()),
                .from = table.from(),
                .to = table.to(),
                .digest = table.digest()};
  if (page.role > CluePage::Role::answer) return tl::unexpected(bad(Field::names_list));
  if (table.clues() == nullptr) return page;
  if (table.clues()->size() > clues_per_page_max) return tl::unexpected(bad(Field::names_list));
  for (const fb::Clue* clue : *table.clues())
    page.clues.push_back(
        {.question = clue->question(), .answer = clue->answer(), .until_s = clue->until_s()});
  return page;
}

}  // namespace

std::span<const std::byte> Encoder::encode(const NamesQuery& query) {
  builder_.Clear();
  std::vector<std::uint64_t> keys;
  for (const CounterKey key : query.keys) {
    if (keys.size() == keys_per_query_max) break;
    keys.push_back(key.value);
  }
  builder_.Finish(
      fb::CreateNamesQuery(builder_, query.sender.value, query.recipient.value, builder_.CreateVector(keys)));
  return finish(Kind::names_query);
}

std::span<const std::byte> Encoder::encode(const Names& names) {
  builder_.Clear();
  std::vector<flatbuffers::Offset<fb::CounterName>> all;
  for (const CounterName& name : names.names) {
    const auto rule = builder_.CreateSharedString(name.rule);  // most names belong to a few rules
    const auto principal = builder_.CreateString(name.principal);
    all.push_back(fb::CreateCounterName(builder_, name.key.value, name.limit, name.window_s, rule, principal,
                                        name.ends_s, name.caller, name.group));
  }
  const auto clues = names.clues ? write_clues(builder_, *names.clues) : 0;
  builder_.Finish(fb::CreateNames(builder_, names.sender.value, names.recipient.value,
                                  builder_.CreateVector(all), clues));
  return finish(Kind::names);
}

bool NamesSize::add(const CounterName& name) {
  // The name of a rule is written once, but counted each time: the bound need not be tight.
  const std::size_t more = name_bytes + name.rule.size() + name.principal.size() +
                           (name.caller == 0 && name.group == 0 ? 0 : holder_bytes);
  if (names_count_ == names_per_answer_max || bytes_ + more > datagram_bytes_max) return false;
  bytes_ += more;
  ++names_count_;
  return true;
}

Result<const NamesQuery*> Decoder::names_query() {
  const auto* table = verified_root<fb::NamesQuery>();
  if (table == nullptr || !is_aligned(table->keys(), alignof(std::uint64_t)))
    return fail(ErrorCode::malformed);
  if (!may_speak_for(OriginId{table->sender()})) return tl::unexpected(bad(Field::sender));
  if (table->keys() == nullptr || table->keys()->size() == 0 || table->keys()->size() > keys_per_query_max)
    return tl::unexpected(bad(Field::names_keys));
  names_query_.sender = OriginId{table->sender()};
  names_query_.recipient = OriginId{table->recipient()};
  names_query_.keys.clear();
  for (const std::uint64_t key : *table->keys()) names_query_.keys.push_back(CounterKey{key});
  return &names_query_;
}

Result<const Names*> Decoder::names() {
  const auto* table = verified_root<fb::Names>();
  if (table == nullptr) return fail(ErrorCode::malformed);
  if (!may_speak_for(OriginId{table->sender()})) return tl::unexpected(bad(Field::sender));
  names_.sender = OriginId{table->sender()};
  names_.recipient = OriginId{table->recipient()};
  names_.names.clear();
  names_.clues.reset();
  if (table->clues() != nullptr) {
    auto page = read_clues(*table->clues());
    if (!page) return tl::unexpected(page.error());
    names_.clues = std::move(*page);
    return &names_;
  }
  if (table->names() == nullptr || table->names()->size() == 0 ||
      table->names()->size() > names_per_answer_max)
    return tl::unexpected(bad(Field::names_list));
  for (const fb::CounterName* name : *table->names()) {
    if (name->window_s() == 0) return tl::unexpected(bad(Field::window_length));
    const std::string_view rule = text(name->rule());
    const std::string_view principal = text(name->principal());
    if (rule.size() > rule_name_bytes_max) return tl::unexpected(bad(Field::names_rule));
    if (principal.size() > principal_bytes_max) return tl::unexpected(bad(Field::names_principal));
    names_.names.push_back(CounterName{.key = CounterKey{name->key()},
                                       .limit = name->limit(),
                                       .window_s = name->window_s(),
                                       .rule = std::string(rule),
                                       .principal = std::string(principal),
                                       .ends_s = name->ends_s(),
                                       .caller = name->caller(),
                                       .group = name->group()});
  }
  return &names_;
}

}  // namespace starling::wire
