package io.github.parleychat.internal

import kotlinx.serialization.json.JsonElement
import okhttp3.Response
import okhttp3.WebSocket
import okhttp3.WebSocketListener
import okio.ByteString
import java.util.concurrent.atomic.AtomicBoolean

/** One WebSocket of the core. OkHttp calls the listener's methods on the thread that reads the socket. */
internal class Socket(
    private val id: Long,
    private val inputs: Inputs,
    private val forget: () -> Unit,
) : WebSocketListener() {
    private var socket: WebSocket? = null
    private val ended = AtomicBoolean()

    @Volatile private var open = false

    fun connect(
        network: Network,
        url: String,
        protocols: List<String>,
    ) {
        try {
            socket = network.webSocket(url, protocols, this)
        } catch (e: IllegalArgumentException) {
            forget()
            throw e
        }
    }

    /** If OkHttp's queue is full, it closes the socket, and the core sends again on the next one. */
    fun send(request: Incoming) {
        val text = request["text"].present
        if (text == null) socket?.send(request.bytes("data")) else socket?.send(text.string)
    }

    fun close(code: Int) {
        // OkHttp refuses reserved codes.
        if (!open || runCatching { socket?.close(code, null) }.isFailure) cancel()
    }

    fun cancel() {
        socket?.cancel()
    }

    override fun onOpen(
        webSocket: WebSocket,
        response: Response,
    ) {
        open = true
    }

    override fun onMessage(
        webSocket: WebSocket,
        bytes: ByteString,
    ) = receive { "data" to json(bytes) }

    override fun onMessage(
        webSocket: WebSocket,
        text: String,
    ) = receive { "text" to json(text) }

    override fun onClosing(
        webSocket: WebSocket,
        code: Int,
        reason: String,
    ) {
        webSocket.close(NORMAL, null)
        end(code, reason)
    }

    override fun onFailure(
        webSocket: WebSocket,
        t: Throwable,
        response: Response?,
    ) = end(ABNORMAL, t.message.orEmpty())

    private fun receive(body: Encoder.() -> Pair<String, JsonElement>) {
        inputs.awaitSpace()
        inputs.add { fields("type" to json("socketMessage"), "socket" to json(id), body()) }
    }

    private fun end(
        code: Int,
        reason: String,
    ) {
        if (ended.getAndSet(true)) return
        forget()
        inputs.add { fields("type" to json("socketClosed"), "socket" to json(id), "code" to json(code), "reason" to json(reason)) }
    }

    private companion object {
        const val NORMAL = 1000
        const val ABNORMAL = 1006
    }
}
