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
import java.nio.channels.Channels
import java.nio.file.Files
import java.nio.file.Path
import java.nio.file.StandardOpenOption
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
    ): Call = exchange(url, "PUT", listOf("Content-Type" to type), FileBody(path, 0, null, progress))

    fun exchange(
        url: String,
        method: String,
        headers: List<Pair<String, String>>,
        body: RequestBody?,
    ): Call {
        val builder = request(url).method(method, body)
        for ((name, value) in headers) builder.header(name, value)
        return direct.newCall(builder.build())
    }

    fun download(
        url: String,
        offset: Long,
    ): Call = following.newCall(request(url).apply { if (offset > 0) header("Range", "bytes=$offset-") }.build())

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

/** [size] bytes of a file from [offset], or the whole file if [size] is null. */
internal class FileBody(
    private val path: Path,
    private val offset: Long,
    private val size: Long?,
    private val progress: (Long, Long) -> Unit,
) : RequestBody() {
    override fun contentType(): MediaType? = null

    override fun contentLength(): Long = size ?: Files.size(path)

    override fun writeTo(sink: BufferedSink) {
        Files.newByteChannel(path).use {
            copy(Channels.newInputStream(it.position(offset)), sink.outputStream(), contentLength(), progress, contentLength())
        }
    }
}

/** Runs a download, and returns the status and the content type. Status 200 replaces the file, and 206 appends to its [offset] bytes. */
internal fun Call.saveTo(
    path: Path,
    progress: (Long, Long) -> Unit,
    offset: Long = 0,
): Pair<Int, String> =
    execute().use { response ->
        val body = response.body
        if (response.code == 200 || response.code == 206) {
            val kept = if (response.code == 206) offset else 0
            val size = if (body.contentLength() > 0) kept + body.contentLength() else 0
            val file = if (kept > 0) Files.newOutputStream(path, StandardOpenOption.APPEND) else Files.newOutputStream(path)
            progress(kept, size) // the core must know whose bytes the file holds, however soon the response ends
            file.use { copy(body.byteStream(), it, size, { done, _ -> progress(kept + done, size) }) }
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
    limit: Long = Long.MAX_VALUE,
) {
    val chunk = ByteArray(CHUNK_SIZE)
    var done = 0L
    var reported = 0L
    var reportedAt = Platform.now()
    while (done < limit) {
        val length = from.read(chunk, 0, minOf(chunk.size.toLong(), limit - done).toInt())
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
