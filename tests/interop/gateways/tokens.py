"""JSON Web Tokens, and the consumer by which Kong's plugin `jwt` verifies them."""

import base64
import hmac
import json
import uuid

_issuer, _secret = "login", "only the login service knows this"
jwt_login = {"name": "jwt", "config": {}}
issuer = {
    "id": str(uuid.uuid4()),
    "username": _issuer,
    "jwt_secrets": [{"id": str(uuid.uuid4()), "key": _issuer, "secret": _secret, "algorithm": "HS256"}],
}


def _encoded(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=")


def bearer(claims, secret=_secret):
    """The value of the header Authorization. No two tokens are equal, as after a refresh."""
    parts = {"alg": "HS256", "typ": "JWT"}, {"iss": _issuer, "jti": str(uuid.uuid4()), **claims}
    signed = b".".join(_encoded(json.dumps(part, ensure_ascii=False).encode()) for part in parts)
    return (b"Bearer " + signed + b"." + _encoded(hmac.digest(secret.encode(), signed, "sha256"))).decode()
