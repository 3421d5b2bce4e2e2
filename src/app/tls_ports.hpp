/// TLS for the front ends of a node, with files that are read again when they change.
///
/// The three files may be in three directories, and they are small. So they are not watched, but read once a
/// second in a thread. A certificate and its key change one after the other; files that do not fit are
/// therefore an error only when they have stayed so.
#pragma once

#include <chrono>
#include <cstddef>
#include <expected>
#include <list>
#include <optional>
#include <string>
#include <string_view>

#include "io/background.hpp"
#include "io/ticker.hpp"
#include "io/tls_acceptor.hpp"
#include "node/engine_driver.hpp"

namespace starling {

class TlsPorts {
 public:
  /// `loop`, `node` and `settings` must outlive this object.
  TlsPorts(Loop& loop, EngineDriver& node, const Settings& settings, Log log)
      : loop_(loop), node_(node), settings_(settings), log_(std::move(log)), job_(loop) {}

  /// Reads the files, if there are any. Error: one line.
  std::expected<void, std::string> start();

  /// How many of the `connections` of a front end are for handshakes; 0 if it has no TLS.
  std::size_t handshakes_of(std::string_view front_end, std::size_t connections) const;
  /// What the listener of a front end passes its connections to; null if it has no TLS.
  StreamListener::Acceptor* before(std::string_view front_end, StreamListener::Acceptor& next,
                                   std::size_t connections);

  void drain(std::chrono::milliseconds silence_max);
  bool drained() const;

 private:
  void look();
  void use(TlsContext context, TlsFiles contents);
  void on_problem(const std::string& problem);

  Loop& loop_;
  EngineDriver& node_;
  const Settings& settings_;
  Log log_;
  TlsContext context_;
  TlsFiles contents_;    // of which `context_` is made
  std::string problem_;  // of the last look
  std::list<TlsAcceptor> acceptors_;
  BackgroundJob job_;
  std::optional<Ticker> ticker_;
};

}  // namespace starling
