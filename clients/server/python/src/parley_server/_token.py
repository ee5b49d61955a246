import json
import math
import time
import uuid
from collections.abc import Mapping
from functools import lru_cache
from typing import Any

import jwt
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from ._error import ParleyError
from ._values import json_of, number_of, text_of, warn, wrong

# A token's iat is this far in the past, because the server refuses one from a clock that is ahead.
CLOCK_SKEW_SECONDS = 300


def sign_token(
    keys: str | bytes, user: str | int | uuid.UUID, *, ttl: float = 3600, kid: str | None = None, claims: dict[str, Any] | None = None
) -> str:
    """Sign a user's token without a request.

    :param keys: The content of a file from `parley keygen`, or a PKCS #8 private key in PEM.
    :param ttl: Seconds until the token expires.
    :param kid: Chooses a key of the key file, or gives a PEM key its ID.
    :param claims: Further claims, such as tenant, iss and aud.
    """
    if not isinstance(user, str | int | uuid.UUID) or user == "":
        raise wrong("user", "a string, an integer or a UUID", user)
    if number_of("ttl", ttl) in (0, math.inf):
        raise wrong("ttl", "a positive number of seconds", ttl)
    if not isinstance(keys, str | bytes):
        raise wrong("keys", "the content of a key file", keys)
    if not isinstance(kid, str | None):
        raise wrong("kid", "a string", kid)
    try:
        algorithm, key, kid = load_key(keys.encode() if isinstance(keys, str) else keys, kid)
    except ValueError, TypeError, KeyError, jwt.PyJWTError:
        detail = "found no signing key; pass the content of a file from `parley keygen`, or a PEM private key"
        raise ParleyError("bad_request", detail) from None  # the cause can hold the key
    payload = {
        "iat": int(time.time()) - CLOCK_SKEW_SECONDS,
        **claims_of({} if claims is None else claims),
        "sub": text_of("user", user),
        "exp": int(time.time() + ttl),
        "jti": str(uuid.uuid4()),
    }
    return jwt.encode(payload, key, algorithm, {"kid": kid} if kid else None)


def claims_of(claims: object) -> dict[str, Any]:
    if not isinstance(claims, Mapping):
        raise wrong("claims", "a dictionary", claims)
    if "tenant" in claims and claims["tenant"] in (None, ""):
        warn("claims: tenant is given without a value, so the token names no tenant")
    times = ("exp", "iat", "nbf")  # PyJWT writes a datetime in these as a number
    return {name: value if name in times else json_of(f"claims.{name}", value) for name, value in claims.items()}


@lru_cache(maxsize=8)  # loading an RSA key checks its primes, which costs far more than a signature
def load_key(keys: bytes, kid: str | None) -> tuple[str, Any, str | None]:
    if b"-----BEGIN" not in keys:
        for jwk in json.loads(keys)["keys"]:
            if "k" in jwk and (not kid or jwk.get("kid") == kid):
                return "HS256", jwt.PyJWK(jwk).key, jwk.get("kid")
        raise ValueError("no secret key")
    key = load_pem_private_key(keys, None)
    if isinstance(key, ed25519.Ed25519PrivateKey):
        return "EdDSA", key, kid
    if isinstance(key, ec.EllipticCurvePrivateKey) and isinstance(key.curve, ec.SECP256R1):
        return "ES256", key, kid
    if isinstance(key, rsa.RSAPrivateKey):
        return "RS256", key, kid
    raise ValueError("unsupported type of key")
