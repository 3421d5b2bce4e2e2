#include "base/secret_keys.hpp"

#include <doctest/doctest.h>

namespace starling {

TEST_SUITE("base.secret_keys") {
  TEST_CASE("keys and headers of credentials are known in any spelling") {
    for (const char* name : {"api_key", "Api-Key", "apikey", "X_API_KEY", "Authorization", "cookie",
                             "Ocp-Apim-Subscription-Key"}) {
      CHECK(SecretKeys().has(name));
      CHECK(is_credential_header(name));
    }
    for (const char* name : {"", "principal", "api_kez", "X-User", "Idempotency-Key", "X-Tokens"}) {
      CHECK_FALSE(SecretKeys().has(name));
      CHECK_FALSE(is_credential_header(name));
    }
  }

  TEST_CASE("a list marks whole keys") {
    std::array entries{Entry{"a", "1"}, Entry{"ab", "2"}, Entry{"c", "3"}};
    mark_secrets(",a , c,", entries);
    CHECK(entries[0].is_secret);
    CHECK_FALSE(entries[1].is_secret);
    CHECK(entries[2].is_secret);
  }

  TEST_CASE("names and addresses do not look like credentials") {
    for (const char* value : {"anonymous", "alice@example.com", "203.113.113.113", "2001:db8:1:2::/64"})
      CHECK_FALSE(looks_like_credential(value));
    for (const char* value : {"sk-0123456789", "user=a@example.com; session=1"})
      CHECK(looks_like_credential(value));
  }
}

}  // namespace starling
