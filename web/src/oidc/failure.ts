type Reason = "denied" | "refused" | "expired" | "state" | "unreachable" | "invalid" | "insecure";

/** LoginFailure says why a login or a renewal failed. `message` has the provider's own words, if any. */
export class LoginFailure extends Error {
  constructor(
    readonly reason: Reason,
    detail = "",
  ) {
    super(detail.slice(0, 300));
  }
}
