package io.github.parleychat

import io.github.parleychat.internal.Bridge
import io.github.parleychat.internal.Platform
import io.github.parleychat.internal.describePush
import io.github.parleychat.internal.json
import io.github.parleychat.internal.writeClientOptions
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.ensureActive
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.StateFlow
import kotlinx.coroutines.flow.asStateFlow
import kotlinx.coroutines.flow.catch
import kotlinx.coroutines.flow.channelFlow
import kotlinx.coroutines.flow.conflate
import kotlinx.coroutines.flow.drop
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.flow.map
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import kotlinx.serialization.json.JsonObject
import okhttp3.OkHttpClient
import java.io.File

/**
 * One user's device: a durable outbox, a copy of the conversations, and a connection that comes back by itself.
 * [Parley.open] returns it.
 *
 * Any thread may call it, and no call blocks that thread. Calls start in the order in which they are made, and throw
 * [ParleyException]. Cancellation stops a transfer, a search or a flow. Any other call runs to its end, so a cancelled
 * [send] can still be sent. Flows are cold, and complete when the client stops.
 */
public class ParleyClient private constructor(
    bridge: Bridge,
) : ClientCalls(bridge) {
    /** The user, as the token names them. */
    public val user: String get() = bridge.state.user

    /** This device's ID. */
    public val device: String get() = bridge.state.device

    /** Whether the stores were found to be restored or copied. This is then a new device, and its queued drafts have failed. */
    public val restored: Boolean get() = bridge.state.restored

    /** How many bytes of UTF-8 a text may have. */
    public val bodyMax: Int get() = bridge.state.bodyMax

    /** Whether the client is connected and in sync with the server. */
    public val connection: StateFlow<Connection> = bridge.connection.asStateFlow()

    /** Safety numbers, device linking and backup. */
    public val encryption: EncryptionCalls = EncryptionCalls(bridge)

    /** Where this device receives notifications. */
    public val push: PushCalls = PushCalls(bridge)

    /** What [conversations] returns, now and after each change. A conversation that has not changed stays the same object. */
    public fun conversationLists(): Flow<List<Conversation>> =
        flow {
            val known = HashMap<String, Conversation>()
            conversationChangesCall().collect { (changed, order) ->
                changed.associateByTo(known) { it.id }
                if (known.size > order.size) known.keys.retainAll(order.toSet())
                emit(order.map(known::getValue))
            }
        }

    /**
     * The newest page of a conversation's [history], now and after each change. A slow collector gets the latest one.
     * The page is empty and partial while the device does not hold the conversation. For a chat screen, use [timeline].
     */
    public fun pages(
        id: String,
        limit: Int? = null,
    ): Flow<Page> =
        channelFlow {
            // The subscription starts before the first page is read, so that no change falls between them.
            val changes =
                launch(start = CoroutineStart.UNDISPATCHED) {
                    subscribe(id).collect {
                        if (it is MessagesEvent || it is AmendedEvent || it is RestoredEvent || it is GoneEvent) send(Unit)
                    }
                }
            send(Unit)
            val reconnects = launch { connection.drop(1).collect { if (it.status == ConnectionStatus.ONLINE) send(Unit) } }
            changes.join()
            reconnects.cancel()
        }.conflate()
            .map { newestPage(id, limit) }
            .catch { if (it !is ParleyException || connection.value.status != ConnectionStatus.STOPPED) throw it }

    private suspend fun newestPage(
        id: String,
        limit: Int?,
    ): Page =
        try {
            history(id, limit = limit)
        } catch (e: ParleyException) {
            if (e.code != FailureCode.UNKNOWN) throw e
            Page(emptyList(), from = 1, to = 0, before = false, after = false, partial = true)
        }

    /**
     * Starts a text message that readers see grow. In an encrypted conversation, or without a connection, only the final
     * text is sent. The other parameters are those of [send].
     */
    public suspend fun streamReply(
        id: String,
        replyTo: Long? = null,
        mentions: List<String>? = null,
        media: List<String>? = null,
        metadata: JsonObject? = null,
        markdown: Boolean? = null,
        thread: Long? = null,
        threadOnly: Boolean? = null,
    ): ReplyWriter {
        // A cancelled call would lose the only handle that can finish the reply.
        currentCoroutineContext().ensureActive()
        val reply = withContext(NonCancellable) { streamReplyCall(id, replyTo, mentions, media, metadata, markdown, thread, threadOnly) }
        return ReplyWriter(this, reply)
    }

    /**
     * Like [Parley.notificationOf], but with the text of an encrypted message. A paused client connects to fetch it, and confirms no
     * delivery. The wording stays generic after 7 seconds or a failure, and if this device's push address has `hidePreview`.
     */
    public suspend fun readNotification(
        data: Map<String, String>,
        texts: NotificationTexts? = null,
    ): PushNotification? {
        bridge.unlessClosed { return readNotificationCall(JsonObject(data.mapValues { json(it.value) }), texts) }
        return describePush(data, texts)
    }

    /**
     * Disconnects, and releases the stores and the thread, also in a cancelled coroutine. Queued messages are sent after
     * the client is opened again. Closing twice is harmless.
     */
    public suspend fun close() {
        withContext(NonCancellable) {
            try {
                bridge.unlessClosed { closeCall() }
            } finally {
                bridge.shutDown()
            }
        }
    }

    /** Closes the client, and deletes everything that it stores on this device. */
    public suspend fun erase() {
        withContext(NonCancellable) {
            try {
                eraseCall()
            } finally {
                bridge.shutDown()
            }
        }
    }

    /**
     * Sends the outbox, backs up, removes this device from the account, and erases it. Cancellation does not stop it.
     *
     * @param force Without it, the call fails and the client stays open if a draft is unsent or a step fails.
     */
    public suspend fun logOut(force: Boolean = false) {
        withContext(NonCancellable) {
            logOutCall(force)
            bridge.shutDown()
        }
    }

    internal companion object {
        suspend fun open(
            url: String,
            directory: File,
            options: ClientOptions,
            http: OkHttpClient?,
            token: suspend () -> String,
        ): ParleyClient {
            val named = options.copy(deviceName = options.deviceName ?: Platform.deviceName, platform = options.platform ?: Platform.NAME)
            val place = mapOf("url" to json(url), "directory" to json(directory.absolutePath))
            val bridge = Bridge(http, token)
            try {
                bridge.call("open", { listOf(JsonObject(writeClientOptions(named) + place)) }) {}
            } catch (e: Throwable) {
                bridge.shutDown()
                throw e
            }
            return ParleyClient(bridge)
        }
    }
}

/** How far one of the user's own messages has come, or null for a sequence that the conversation does not have. */
public fun Conversation.tick(seq: Long): Tick? = ticks.find { seq in it.from..it.to }?.tick
