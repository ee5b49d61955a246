package io.github.parleychat.internal

import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.SupervisorJob
import kotlinx.coroutines.cancel
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.job
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import kotlinx.serialization.json.JsonElement
import okhttp3.Call
import okhttp3.OkHttpClient
import okio.ByteString.Companion.toByteString
import java.io.Closeable
import java.nio.file.Files
import java.nio.file.Path
import java.nio.file.Paths
import java.nio.file.attribute.PosixFilePermissions
import java.security.SecureRandom
import java.util.concurrent.ConcurrentHashMap

internal val secureRandom = SecureRandom()

/** The stores hold keys and plaintext, so other users of the machine must not read them. */
private fun makePrivateDirectory(path: Path) {
    if ("posix" in path.fileSystem.supportedFileAttributeViews()) {
        Files.createDirectories(path, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")))
    } else {
        Files.createDirectories(path)
    }
}

/** Performs the core's operations, and owns all that they open. Only the engine's thread calls it. */
internal class Host(
    private val inputs: Inputs,
    http: OkHttpClient?,
    private val token: suspend () -> String,
) : Closeable {
    private val network by lazy { Network(http) }
    private val databases = HashMap<Long, SqlDatabase>()
    private val modules = HashMap<Long, Mls>()
    private val sockets = ConcurrentHashMap<Long, Socket>()
    private val transfers = ConcurrentHashMap<Long, Call>()
    private val fileTasks = CoroutineScope(SupervisorJob() + Dispatchers.IO)
    private val tokenTasks = CoroutineScope(SupervisorJob() + Dispatchers.IO)

    /** Returns the operation's value, or null if it has none. */
    fun perform(
        request: Incoming,
        out: Encoder,
    ): JsonElement? {
        when (val op = request["op"].string) {
            "now" -> return json(Platform.now())
            "random" -> return out.json(ByteArray(request["size"].int).also(secureRandom::nextBytes).toByteString())
            "sha256" -> return out.json(request.bytes("data").sha256())
            "wake" -> inputs.wakeAfter(request["ms"].long)
            "log" -> Platform.log(request["message"].string, null)
            "sqlOpen" -> databases[request["db"].long] = Platform.openDatabase(request.path())
            "sqlRun" -> database(request).run(request["statements"].list { request.statement(it) })
            "sqlQuery" -> return out.rows(database(request).query(request.statement(request.json)))
            "sqlClose" -> databases.remove(request["db"].long)?.close()
            "makeDirectory" -> makePrivateDirectory(request.path())
            "remove" -> remove(request.path())
            "rename" -> rename(request.path("from"), request.path("to"))
            "size" -> return json(Files.size(request.path()))
            "read" -> return out.json(Files.readAllBytes(request.path()).toByteString())
            "write" -> Files.write(request.path(), request.bytes("data").toByteArray())
            "socketOpen" -> openSocket(request)
            "socketSend" -> sockets[request["socket"].long]?.send(request)
            "socketClose" -> sockets.remove(request["socket"].long)?.close(request["code"].int)
            "abort" -> transfers[request["task"].long]?.cancel()
            "mlsKind" -> return json("native")
            "mlsOpen" -> modules[request["mls"].long] = Platform.openMls()
            "mlsCall" -> return out.json(modules.getValue(request["mls"].long).call(request.bytes("data")))
            "mlsClose" -> modules.remove(request["mls"].long)?.close()
            "token" -> task(request, tokenTasks) { token().let { { json(it) } } }
            "digest" -> task(request) { digest(request.path()).let { (size, hash) -> { fields("size" to json(size), "sha256" to json(hash)) } } }
            "readAt" -> task(request) { readAt(request.path(), request["offset"].long, request["size"].int).let { { json(it) } } }
            "writeAt" -> task(request) { writeAt(request.path(), request["offset"].long, request.bytes("data")).let { { null } } }
            "copy" -> task(request) { copy(request.path("from"), request.path("to")).let { { null } } }
            "encrypt" -> task(request) { encrypt(request.path("from"), request.path("to"), request.bytes("key")).let { { null } } }
            "decrypt" -> task(request) { decrypt(request.path("from"), request.path("to"), request.bytes("key")).let { { json(it) } } }
            "upload" -> upload(request)
            "resumes" -> return json(true)
            "request" -> exchange(request)
            "download" -> download(request)
            "post" -> post(request)
            else -> throw UnsupportedOperationException("unknown operation $op")
        }
        return null
    }

    private fun database(request: Incoming): SqlDatabase = databases.getValue(request["db"].long)

    private fun Incoming.path(name: String = "path"): Path = Paths.get(this[name].string)

    private fun openSocket(request: Incoming) {
        val id = request["socket"].long
        val socket = Socket(id, inputs) { sockets.remove(id) }
        sockets[id] = socket
        socket.connect(network, request["url"].string, request["protocols"].list { it.string })
    }

    private fun upload(request: Incoming) {
        val call = network.upload(request["url"].string, request.path(), request["contentType"].string, progressOf(request))
        transfers[request["task"].long] = call
        task(request) { call.execute().use { it.code }.let { { json(it) } } }
    }

    private fun exchange(request: Incoming) {
        val method = request["method"].string
        val headers = request["headers"].list { pair -> pair.list { it.string }.let { (name, value) -> name to value } }
        val body = FileBody(request.path(), request["offset"].long, request["size"].long, progressOf(request))
        val call = network.exchange(request["url"].string, method, headers, body.takeIf { method != "HEAD" })
        transfers[request["task"].long] = call
        task(request) {
            val (status, received) = call.execute().use { it.code to it.headers }
            val (type, offset) = listOf("Content-Type", "Upload-Offset").map { received[it].orEmpty() }
            return@task { fields("status" to json(status), "type" to json(type), "offset" to json(offset)) }
        }
    }

    private fun download(request: Incoming) {
        val call = network.download(request["url"].string, request["offset"].long)
        transfers[request["task"].long] = call
        task(request) {
            val (status, type) = call.saveTo(request.path(), progressOf(request), request["offset"].long)
            return@task { fields("status" to json(status), "type" to json(type)) }
        }
    }

    private fun post(request: Incoming) {
        val call = network.post(request["url"].string, request["token"].string, request["text"].string)
        transfers[request["task"].long] = call
        task(request) {
            val (status) = call.saveTo(request.path(), progressOf(request))
            return@task { json(status) }
        }
    }

    private fun progressOf(request: Incoming): (Long, Long) -> Unit =
        { done, size -> inputs.add { fields("type" to json("moved"), "task" to request["task"], "done" to json(done), "size" to json(size)) } }

    /** Runs [work] on another thread, and queues its outcome. It returns a function that encodes its value. */
    private fun task(
        request: Incoming,
        scope: CoroutineScope = fileTasks,
        work: suspend () -> Encoder.() -> JsonElement?,
    ) {
        val id = request["task"]
        scope.launch {
            val outcome = runCatching { work() }
            transfers.remove(id.long)
            inputs.add {
                fields("type" to json("done"), "task" to id, outcome.fold({ "value" to it(this) }, { "error" to errorOf(it) }))
            }
        }
    }

    /** Waits for the file tasks, so that none writes after the client has closed. The app's token function is only cancelled. */
    override fun close() {
        tokenTasks.cancel()
        sockets.values.forEach(Socket::cancel)
        transfers.values.forEach(Call::cancel)
        runBlocking { fileTasks.coroutineContext.job.cancelAndJoin() }
        modules.values.forEach(Mls::close)
        modules.clear()
        for (database in databases.values) runCatching(database::close).onFailure { Platform.log("cannot close a database", it) }
        databases.clear()
    }
}
