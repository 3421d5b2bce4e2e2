#include "import/kong_resources.hpp"

#include <doctest/doctest.h>

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "imported_rules.hpp"

namespace starling {
namespace {

std::string resource(std::string_view kind, std::string_view name, std::string_view space,
                     std::string_view plugins) {
  return fmt::format(
      "---\napiVersion: v1\nkind: {}\nmetadata: {{name: {}, namespace: {}, annotations: "
      "{{konghq.com/plugins: "
      "\"{}\"}}}}\n",
      kind, name, space, plugins);
}

std::string resource(std::string_view name, std::string_view space, int minute) {
  return fmt::format(
      "---\napiVersion: v1\nkind: KongPlugin\nmetadata: {{name: {}, namespace: {}}}\nplugin: rate-limiting\n"
      "config: {{minute: {}, limit_by: ip}}\n",
      name, space, minute);
}

/// "consumer:bob route:shop.web.*" for each rule, sorted.
std::vector<std::string> attached(const std::string& text) {
  std::vector<std::string> all;
  for (const Rule& rule : import_good(ImportFrom::kong, text).rules.rules) {
    std::string out = rule.learning ? "learning" : "";
    for (const Matcher& matcher : rule.match)
      if (matcher.key != "client_ip")
        out += (out.empty() ? "" : " ") + matcher.key + ':' + matcher.to_string();
    all.push_back(out);
  }
  std::sort(all.begin(), all.end());
  return all;
}

using Attached = std::vector<std::string>;

}  // namespace

TEST_SUITE("import.kong_resources") {
  TEST_CASE("routes and services have the names that Kong's ingress controller gives them") {
    const auto to = [](std::string_view kind) {
      return attached(resource("p", "shop", 5) + resource(kind, "web", "shop", "p"));
    };
    CHECK(to("Ingress") == Attached{"route:shop.web.*"});
    CHECK(to("Service") == Attached{"service:shop.web.*"});
    CHECK(to("HTTPRoute") == Attached{"route:httproute.shop.web.*"});
    CHECK(to("GRPCRoute") == Attached{"route:grpcroute.shop.web.*"});
    CHECK(to("TCPIngress") == Attached{"route:shop.web.*"});
    CHECK(to("KongConsumer") == Attached{"consumer:web"});
    CHECK(to("KongConsumerGroup") == Attached{"consumer_group:web"});
  }

  TEST_CASE("a plugin belongs to its namespace, unless the annotation names another") {
    const std::string both = resource("p", "a", 1) + resource("p", "b", 2);
    CHECK(attached(both + resource("Ingress", "x", "a", "p")) == Attached{"learning", "route:a.x.*"});
    CHECK(attached(both + resource("Ingress", "x", "a", "other, b:p")) ==
          Attached{"learning", "route:a.x.*"});
  }

  TEST_CASE("a plugin of a consumer and a route applies to that consumer on that route") {
    CHECK(attached(resource("p", "a", 1) + resource("Ingress", "x", "a", "p") +
                   resource("Service", "s", "a", "p") + resource("KongConsumer", "bob", "a", "p")) ==
          Attached{"consumer:bob route:a.x.*", "consumer:bob service:a.s.*"});
  }

  TEST_CASE("without a namespace in the file any fits") {
    const std::string text =
        "apiVersion: v1\nkind: KongPlugin\nmetadata: {name: p}\nplugin: rate-limiting\nconfig: {minute: 1, "
        "limit_by: ip}\n---\napiVersion: v1\nkind: Ingress\nmetadata: {name: x, annotations: "
        "{konghq.com/plugins: p}}\n";
    CHECK(attached(text) == Attached{"route:*.x.*"});
  }

  TEST_CASE("what kubectl prints is a List") {
    const std::string list =
        "apiVersion: v1\nkind: List\nitems:\n- apiVersion: v1\n  kind: KongPlugin\n  metadata: {name: p, "
        "namespace: a}\n  plugin: rate-limiting\n  config: {minute: 5, limit_by: ip}\n- apiVersion: v1\n  "
        "kind: "
        "Ingress\n  metadata: {name: x, namespace: a, annotations: {konghq.com/plugins: p}}\n";
    CHECK(attached(list) == Attached{"route:a.x.*"});
  }

  TEST_CASE("with one backend the name of a route has its service, so that another Ingress does not fit") {
    const std::string paths =
        "spec: {rules: [{host: a.example, http: {paths: [{path: /, backend: {service: {name: front}}}]}}]}\n";
    CHECK(attached(resource("p", "a", 1) + resource("Ingress", "x", "a", "p") + paths) ==
          Attached{"route:a.x.front.*"});
  }

  TEST_CASE("a plugin that is used and not there is told, and what comes from Secrets") {
    check_lines(import_errors(ImportFrom::kong, resource("Ingress", "x", "a", "gone")),
                {"2:1 not carried over: the plugin \"gone\", which this resource uses",
                 "2:1 note: no active rate limiting plugin", "0:0 expected limits that rules can express"});
    const Imported patched =
        import_good(ImportFrom::kong, resource("p", "a", 1) + "configPatches: [{path: /minute}]\n" +
                                          resource("Ingress", "x", "a", "p"));
    CHECK(loses_something(patched));
  }

  TEST_CASE("a consumer is called by its username, else by its custom id, else by the resource's name") {
    const std::string consumer = resource("slow", "shop", 5) + resource("KongConsumer", "c", "shop", "slow");
    CHECK(attached(consumer + "custom_id: id7\nusername: bob\n") == Attached{"consumer:bob"});
    CHECK(attached(consumer + "custom_id: id7\n") == Attached{"consumer:id7"});
    CHECK(attached(consumer) == Attached{"consumer:c"});
  }
}

}  // namespace starling
