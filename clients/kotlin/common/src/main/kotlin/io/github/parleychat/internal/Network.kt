package io.github.parleychat.internal

import okhttp3.Call
import okhttp3.Dispatcher
import okhttp3.MediaType
import okhttp3.OkHttpClient
import okhttp3.Request
import okhttp3.RequestBody
import okhttp3.RequestBody.Companion.toRequestBody
import okhttp3.WebSocket
import okhttp3.WebSocketListener
import okio.BufferedSink
import java.io.InputStream
import java.io.OutputStream
import java.nio.file.Files
import java.nio.file.Path
import java.util.concurrent.Executors
import java.util.concurrent.TimeUnit

/** Shared by all clients. Its threads end when idle, and do not keep a JVM running. */
private val defaultClient by lazy {
    val threads = Executors.newCachedThreadPool { Thread(it, "parley-network").apply { isDaemon = true } }
    // Each open WebSocket counts as a request.
    OkHttpClient.Builder().dispatcher(Dispatcher(threads).apply { maxRequests = Int.MAX_VALUE }).build()
}

/** Makes WebSockets and file transfers with OkHttp. The core has its own timeouts. */
internal class Network(
    base: OkHttpClient?,
) {
    private val direct =
        (base ?: defaultClient)
            .newBuilder()
            .cache(null)
            .followRedirects(false)
            .callTimeout(0, TimeUnit.SECONDS)
            .readTimeout(0, TimeUnit.SECONDS)
            .writeTimeout(0, TimeUnit.SECONDS)
            .webSocketCloseTimeout(CLOSE_SECONDS, TimeUnit.SECONDS)
            .build()

    private val following = direct.newBuilder().followRedirects(true).build()

    fun webSocket(
        url: String,
        protocols: List<String>,
        listener: WebSocketListener,
    ): WebSocket = direct.newWebSocket(request(url).header("Sec-WebSocket-Protocol", protocols.joinToString()).build(), listener)

    fun upload(
        url: String,
        path: Path,
        type: String,
        progress: (Long, Long) -> Unit,
    ): Call {
        val body =
            object : RequestBody() {
                override fun contentType(): MediaType? = null

                override fun contentLength(): Long = Files.size(path)

                override fun writeTo(sink: BufferedSink) {
                    Files.newInputStream(path).use { copy(it, sink.outputStream(), contentLength(), progress) }
                }
            }
        return direct.newCall(request(url).header("Content-Type", type).put(body).build())
    }

    fun download(url: String): Call = following.newCall(request(url).build())

    fun post(
        url: String,
        token: String,
        json: String,
    ): Call {
        val authorized = request(url).header("Authorization", "Bearer $token").header("Content-Type", "application/json")
        return direct.newCall(authorized.post(json.toRequestBody()).build())
    }

    private fun request(url: String) = Request.Builder().url(url)

    private companion object {
        const val CLOSE_SECONDS = 5L
    }
}

/** Runs a download, and returns the status and the content type. Only a response with status 200 is saved. */
internal fun Call.saveTo(
    path: Path,
    progress: (Long, Long) -> Unit,
): Pair<Int, String> =
    execute().use { response ->
        val body = response.body
        if (response.code == 200) {
            Files.newOutputStream(path).use { copy(body.byteStream(), it, maxOf(body.contentLength(), 0), progress) }
            sync(path)
        }
        response.code to response.header("Content-Type").orEmpty()
    }

private const val REPORT_BYTES = 1 shl 20
private const val REPORT_MILLISECONDS = 100

private fun copy(
    from: InputStream,
    to: OutputStream,
    size: Long,
    progress: (Long, Long) -> Unit,
) {
    val chunk = ByteArray(CHUNK_SIZE)
    var done = 0L
    var reported = 0L
    var reportedAt = Platform.now()
    while (true) {
        val length = from.read(chunk)
        if (length < 0) break
        to.write(chunk, 0, length)
        done += length
        if (done - reported >= REPORT_BYTES || Platform.now() - reportedAt >= REPORT_MILLISECONDS) {
            progress(done, size)
            reported = done
            reportedAt = Platform.now()
        }
    }
    if (done > reported) progress(done, size)
}
