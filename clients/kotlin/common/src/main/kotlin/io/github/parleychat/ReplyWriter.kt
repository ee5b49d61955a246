package io.github.parleychat

/** Writes a streamed reply: a text message that readers see grow, and that is stored once. Always end it with [finish] or [fail]. */
public class ReplyWriter internal constructor(
    private val client: ParleyClient,
    private val handle: Long,
) {
    private val appended = StringBuffer()

    /** All that was appended. */
    public val text: String get() = appended.toString()

    /** Returns the reply's sequence once its placeholder is stored, or 0 if only the final text is sent. */
    public suspend fun seq(): Long = client.replySeqCall(handle)

    /** Adds text without waiting for the server. A part that does not fit fails with [FailureCode.TOO_LARGE]. */
    public suspend fun append(text: String) {
        client.replyAppendCall(handle, text)
        appended.append(text)
    }

    /** Stores the reply, by default with all that was appended. After a failure it can be called again. */
    public suspend fun finish(text: String? = null): Unit = client.replyFinishCall(handle, text)

    /** Ends the reply as failed, with all that was appended. */
    public suspend fun fail(): Unit = client.replyFailCall(handle)

    /** Returns true when a reader stops the reply, or false when it is finished. It throws if the server refuses the reply. */
    public suspend fun awaitStop(): Boolean = client.replyStoppedCall(handle)
}
