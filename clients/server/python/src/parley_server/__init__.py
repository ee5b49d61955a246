"""Server SDK for the Parley chat server: the admin API, tokens and webhooks."""

from . import types
from ._async import AsyncParley
from ._attachment import Attachment
from ._blocking import Parley
from ._error import ParleyError
from ._pages import FeedPage
from ._token import sign_token
from ._webhook import verify_webhook

__all__ = ["AsyncParley", "Attachment", "FeedPage", "Parley", "ParleyError", "sign_token", "types", "verify_webhook"]
