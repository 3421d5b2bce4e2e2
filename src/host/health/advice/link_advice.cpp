#include "health/advice/link_advice.hpp"

#include <algorithm>

#include "health/advice/advice_texts.hpp"

namespace starling {

void advise_on_tls(const NodeStatus& status, AdviceList& out) {
  const TlsStatus& tls = status.tls;
  if (tls.file.empty()) return;
  // cert-manager renews when a third of the time is left, however short that is.
  const std::int64_t warning_s =
      std::min<std::int64_t>((tls.valid_until_s - tls.valid_from_s) / 10, std::int64_t{14} * 86'400);
  const std::int64_t left_s =
      tls.valid_until_s - static_cast<std::int64_t>(ms_since_epoch(status.wall) / 1000);
  if (!tls.reload_error.empty())
    out.add("certificate_refused",
            "The changed files for TLS were refused and the old ones are in force: {}. Correct them; the "
            "node reads them by itself.",
            tls.reload_error);
  else if (left_s <= warning_s)
    out.add("certificate_expires", "The certificate in {} {}. Renew it; the node reads it by itself.",
            tls.file,
            left_s <= 0 ? "has expired, so clients refuse it"
                        : fmt::format("expires within {} hour(s)", left_s / 3600 + 1));
  if (const Incidents::View& failed = status[Incident::tls_failed]; failed.recent != 0 && left_s > 0)
    out.event({.code = "tls_failed",
               .quiet_for = failed.quiet_for,
               .fact = fmt::format("{} TLS handshake(s) failed {}, the last one {}.", failed.recent, lately,
                                   tls.last_failure),
               .remedy = "If that is a gateway, its requests are not limited: check that both sides use TLS "
                         "and trust each other's certificates."});
}

void advise_on_xds(const XdsStatus& xds, AdviceList& out) {
  if (xds.server.empty()) return;
  const std::string meanwhile =
      xds.refuses_requests ? "This node has no rules from it, so gateways get an error."
      : xds.from.empty()   ? "This node has no rules from it, so it limits nothing by them."
                           : fmt::format("Its rules of version {} are in force.", xds.version);
  if (!xds.error.empty())
    out.add("xds_unreachable",
            "No connection to the xDS server {}: {}. {} Check that it runs, and the certificates of both "
            "sides; the node tries again by itself.",
            xds.server, xds.error, meanwhile);
  else if (!xds.refusal.empty())
    out.add("xds_refused", "The last rules of the xDS server were refused: {}. {} Correct the policy there.",
            xds.refusal, meanwhile);
  else if (xds.from.empty() && xds.is_connected)
    out.add("xds_silent",
            "The xDS server {} has sent no rules yet. Check that it has a policy for --xds-node-id.",
            xds.server);
  else if (xds.is_empty)
    out.add(
        "xds_empty",
        "The xDS server {} has sent an empty list, so this node limits nothing. Check that it has a policy "
        "for --xds-node-id.",
        xds.server);
  if (!xds.loss.empty())
    out.add("xds_incomplete",
            "A part of the rules of the xDS server is not in force: {}. Change the policy there.", xds.loss);
  if (!xds.save_error.empty())
    out.add(
        "xds_not_saved",
        "The rules of the xDS server cannot be written to --state-dir: {}. The node works, and tries again.",
        xds.save_error);
}

}  // namespace starling
