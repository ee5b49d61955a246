from .types import Outcome, Problem


class ParleyError(Exception):
    """Any failure of this package."""

    code: str
    """The name of the server's error code, such as "frozen", or "network", "bad_response" or "bad_signature"."""
    status: int = 0
    """The HTTP status of the failure, or 0."""
    retry_after: float = 0
    """The seconds for which the server has asked the caller to wait, or 0."""
    problem: Problem | None = None
    outcomes: list[Outcome] | None = None
    """The result of each message, if a request with several may have stored some."""
    idempotency_key: str | None = None
    """The key with which the call can be repeated."""

    def __init__(self, code: str, detail: str) -> None:
        super().__init__(code, detail)  # both, so that task queues can pickle it
        self.code = code

    def __str__(self) -> str:
        prefix = f"{self.code}: "
        return prefix + ": ".join(self.args[1:]).removeprefix(prefix)

    @property
    def temporary(self) -> bool:
        """Whether the same request can succeed later. It may also have taken effect."""
        return self.code in ("network", "overloaded") or self.status in (408, 429, 502, 503, 504)


def error_of(problem: Problem, outcomes: list[Outcome] | None = None) -> ParleyError:
    flaws = [f"{flaw.get('where', 'request')}: {flaw['message']}" for flaw in problem.get("flaws", [])]
    error = ParleyError(problem["name"], "; ".join([problem.get("detail", problem["title"]), *flaws]))
    error.status, error.problem, error.outcomes = problem["status"], problem, outcomes
    return error
