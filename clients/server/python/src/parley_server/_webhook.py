import base64
import re
from collections.abc import Iterable
from typing import Any, Protocol

from standardwebhooks import Webhook, WebhookVerificationError

from ._error import ParleyError
from ._values import wrong
from .types import CloudEvent


class Headers(Protocol):
    def items(self) -> Iterable[tuple[str, Any]]: ...


def verify_webhook(secrets: str | Iterable[str], body: bytes | str, headers: Headers) -> list[CloudEvent]:
    """Verify a request to a webhook or to the moderation hook, and return its events. The hook's request has one.

    :param secrets: A secret, several, or the content of the server's secret file.
    :param body: The request's body exactly as it arrived.
    """
    lines = list(secrets) if isinstance(secrets, Iterable) and not isinstance(secrets, str) else [secrets]
    if not all(isinstance(line, str) for line in lines):
        raise wrong("secrets", "a string or a list of strings", secrets)
    if not isinstance(body, str | bytes | bytearray):
        raise wrong("body", "the raw body of the request", body)
    if not hasattr(headers, "items"):
        raise wrong("headers", "the request's headers", headers)
    reason = ""
    for key in parse_secrets("\n".join(lines)):
        try:
            events = Webhook(key).verify(body, {name: str(value) for name, value in headers.items()})
        except WebhookVerificationError as error:
            reason = str(error)
        except (TypeError, ValueError) as cause:
            raise ParleyError("bad_request", "pass the raw body of the request, which must be JSON") from cause
        else:
            return events if isinstance(events, list) else [events]
    raise ParleyError("bad_signature", reason)


def parse_secrets(text: str) -> list[bytes]:
    try:
        keys = [base64.b64decode(secret + "==") for secret in re.findall(r"(?m)^[\s\ufeff]*whsec_(\S+)", text)]
    except ValueError:
        keys = []
    if not keys or not all(keys):
        raise ParleyError("bad_request", "a webhook secret must be whsec_ followed by base64")
    return keys
