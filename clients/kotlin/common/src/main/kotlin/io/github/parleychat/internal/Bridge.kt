package io.github.parleychat.internal

import io.github.parleychat.ClientState
import io.github.parleychat.Connection
import io.github.parleychat.ConnectionStatus
import io.github.parleychat.Failure
import io.github.parleychat.FailureCode
import io.github.parleychat.ParleyException
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.MutableStateFlow
import kotlinx.coroutines.flow.flow
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import kotlinx.coroutines.withTimeoutOrNull
import kotlinx.serialization.json.JsonElement
import okhttp3.OkHttpClient
import java.util.concurrent.ConcurrentHashMap
import java.util.concurrent.atomic.AtomicLong
import kotlin.time.Duration.Companion.seconds

internal typealias Arguments = Encoder.() -> List<JsonElement?>
internal typealias Reader<T> = Decoder.(JsonElement) -> T

/** Turns the core's calls into suspending functions, and its streams into flows. It starts an engine, and [shutDown] ends it. */
internal class Bridge(
    http: OkHttpClient?,
    token: suspend () -> String,
) {
    private class Call(
        val id: Long,
        val isStream: Boolean,
    ) {
        /** A stream's items, of which the core sends one at a time, or progress, of which only the newest matters. */
        val values = Channel<Incoming>(if (isStream) Channel.UNLIMITED else Channel.CONFLATED)

        /** The result or the error, or null if the engine has ended. */
        val outcome = CompletableDeferred<Incoming?>()

        fun end(message: Incoming?) {
            outcome.complete(message)
            values.close()
        }
    }

    /** It is set before `open` returns. */
    @Volatile lateinit var state: ClientState
        private set
    val connection = MutableStateFlow(Connection(ConnectionStatus.OFFLINE))

    @Volatile private var draining = false
    private val inputs = Inputs()
    private val calls = ConcurrentHashMap<Long, Call>()
    private val lastId = AtomicLong()

    /** Completes when the engine has released everything, with what ended it unless that was [shutDown]. */
    private val ended = CompletableDeferred<Throwable?>()

    /** Delivers output in order, and off the engine's thread, where an unconfined coroutine would otherwise resume. */
    private val delivery = CoroutineScope(Dispatchers.IO.limitedParallelism(1))

    init {
        Engine(inputs, http, token, output = { delivery.launch { deliver(it) } }, ended = { delivery.launch { finish(it) } }).start()
    }

    /** Makes a call whose outcome nobody waits for. */
    fun post(method: String) {
        unlessClosed { start(method, { emptyList() }, isStream = false) }
    }

    /** For the calls that an app's lifecycle callbacks can still make after a logout. */
    inline fun unlessClosed(block: () -> Unit) {
        try {
            block()
        } catch (e: ParleyException) {
            if (e.code != FailureCode.CLOSED) throw e
        }
    }

    suspend fun <T> call(
        method: String,
        arguments: Arguments,
        read: Reader<T>,
    ): T = call(method, arguments, null, {}, read)

    /** Calls [onProgress] in the caller's context. */
    suspend fun <P, T> call(
        method: String,
        arguments: Arguments,
        onProgress: ((P) -> Unit)?,
        readProgress: Reader<P>,
        read: Reader<T>,
    ): T {
        val call = start(method, arguments, isStream = false)
        try {
            if (onProgress != null) while (true) onProgress((next(call, readProgress) ?: break).getOrThrow())
            return withContext(Dispatchers.Default) { (outcomeOf(call) ?: throw closed()).let { it.read(it["value"]) } }
        } finally {
            release(call)
        }
    }

    /** Each collector has a stream of its own, in which the core merges what waits. It completes when the client stops. */
    fun <T> stream(
        method: String,
        arguments: Arguments,
        read: Reader<T>,
    ): Flow<T> =
        flow {
            val call = start(method, arguments, isStream = true)
            try {
                while (true) {
                    emit((next(call, read) ?: break).getOrThrow())
                    signal("more", call)
                }
                outcomeOf(call)
            } finally {
                release(call)
            }
        }

    /** Ends the engine, and returns when its databases and files are closed. */
    suspend fun shutDown() {
        withContext(NonCancellable) {
            withTimeoutOrNull(DRAIN_MAX) { drain() }
            inputs.close()
            ended.await()
        }
    }

    /** Takes what the streams of a stopped client still hold, so that slow collectors get it after the engine has ended. */
    private suspend fun drain() {
        draining = true
        for (call in calls.values.filter { it.isStream }) {
            signal("more", call)
            call.outcome.await()
        }
    }

    private fun start(
        method: String,
        arguments: Arguments,
        isStream: Boolean,
    ): Call {
        val call = Call(lastId.incrementAndGet(), isStream)
        calls[call.id] = call
        try {
            inputs.add { fields("type" to json("call"), "id" to json(call.id), "method" to json(method), "args" to array(arguments())) }
        } catch (e: Throwable) {
            calls.remove(call.id)
            throw e
        }
        if (ended.isCompleted) calls.remove(call.id)?.end(null)
        return call
    }

    /** Decodes off the caller's thread, which can be the UI's. Returns null at the end. */
    private suspend fun <T> next(
        call: Call,
        read: Reader<T>,
    ): Result<T>? =
        withContext(Dispatchers.Default) {
            val message = call.values.receiveCatching().getOrNull()
            message?.runCatching { read(message["value"]) }
        }

    /** Returns the result, or null after [shutDown]. Throws an error. */
    private suspend fun outcomeOf(call: Call): Incoming? {
        val message = call.outcome.await() ?: return ended.await()?.let { throw broken(it) }
        if (message["op"].string == "result") return message
        val error = message.readCallError(message["error"])
        throw ParleyException(error.code, error.message, error.reason, error.retryAfter)
    }

    private fun release(call: Call) {
        if (calls.remove(call.id) == null) return
        call.end(null)
        signal("cancel", call)
    }

    private fun signal(
        type: String,
        call: Call,
    ) = inputs.add { fields("type" to json(type), "id" to json(call.id)) }

    private fun deliver(message: Incoming) {
        when (message["op"].string) {
            "state" -> update(message.readClientState(message["value"]))
            "progress", "item" -> calls[message["id"].long]?.let { offer(it, message) }
            else -> calls.remove(message["id"].long)?.end(message)
        }
    }

    private fun update(next: ClientState) {
        state = next
        connection.value = next.connection
    }

    private fun offer(
        call: Call,
        message: Incoming,
    ) {
        call.values.trySend(message)
        if (draining && call.isStream) signal("more", call)
    }

    private fun finish(fault: Throwable?) {
        if (fault != null) Platform.log("the engine has failed", fault)
        val error = fault?.let(::broken) ?: closed()
        if (connection.value.status != ConnectionStatus.STOPPED) {
            connection.value = Connection(ConnectionStatus.STOPPED, error = Failure(error.code, error.message))
        }
        ended.complete(fault)
        for (id in calls.keys) calls.remove(id)?.end(null)
    }

    private fun closed() = ParleyException(FailureCode.CLOSED, "the client was closed")

    private fun broken(fault: Throwable): ParleyException =
        if (fault is LinkageError) {
            ParleyException(FailureCode.UNSUPPORTED, "cannot load Parley's native library on this platform", cause = fault)
        } else {
            ParleyException(FailureCode.INTERNAL, "the client has failed; the log has the cause. Open it again")
        }

    private companion object {
        val DRAIN_MAX = 30.seconds
    }
}
