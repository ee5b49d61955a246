package io.github.parleychat

import kotlin.time.Duration

/**
 * What every call of the SDK throws when it fails.
 *
 * @property code Says what to do about it.
 * @property message For a developer to read, not for users.
 * @property reason The cause of a failure about link codes, archives or logging out.
 * @property retryAfter When the server wants to be asked again, if it said so.
 */
public class ParleyException(
    public val code: FailureCode,
    override val message: String,
    public val reason: FailureReason? = null,
    public val retryAfter: Duration? = null,
    cause: Throwable? = null,
) : Exception(message, cause) {
    override fun toString(): String = "${javaClass.name}: $code: $message"
}
