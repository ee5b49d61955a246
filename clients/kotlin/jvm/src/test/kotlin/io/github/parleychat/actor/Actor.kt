package io.github.parleychat.actor

import io.github.parleychat.ClientOptions
import io.github.parleychat.NotificationTexts
import io.github.parleychat.Parley
import io.github.parleychat.ParleyClient
import io.github.parleychat.ParleyException
import io.github.parleychat.PushNotification
import io.github.parleychat.ReplyWriter
import io.github.parleychat.internal.Decoder
import io.github.parleychat.internal.Encoder
import io.github.parleychat.internal.array
import io.github.parleychat.internal.bool
import io.github.parleychat.internal.fields
import io.github.parleychat.internal.get
import io.github.parleychat.internal.json
import io.github.parleychat.internal.metadata
import io.github.parleychat.internal.present
import io.github.parleychat.internal.string
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.SupervisorJob
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.launch
import kotlinx.serialization.json.Json
import kotlinx.serialization.json.JsonArray
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonNull
import kotlinx.serialization.json.JsonPrimitive
import okio.ByteString
import okio.ByteString.Companion.decodeBase64
import java.io.File
import java.util.Queue
import java.util.concurrent.ConcurrentHashMap
import java.util.concurrent.ConcurrentLinkedQueue

// The actor of clients/conformance/README.md. It calls only the public API, and borrows the library's JSON helpers.

internal object Base64Codec : Decoder, Encoder {
    override fun bytes(json: JsonElement): ByteString = checkNotNull(json["\$base64"].string.decodeBase64())

    override fun json(bytes: ByteString): JsonElement = fields("\$base64" to json(bytes.base64()))
}

internal fun JsonElement.at(index: Int): JsonElement = (this as? JsonArray)?.getOrNull(index) ?: JsonNull

internal fun JsonElement.options(index: Int): JsonElement = at(index).present ?: fields()

private val scope = CoroutineScope(SupervisorJob() + Dispatchers.Default)
private val clients = ConcurrentHashMap<String, ParleyClient>()
private val writers = ConcurrentHashMap<String, ReplyWriter>()
private val tokenWaiters = ConcurrentHashMap<String, Queue<CompletableDeferred<String>>>()

fun main() {
    System.`in`.bufferedReader().forEachLine { line ->
        val request = Json.parseToJsonElement(line)
        val token = request["token"].present
        if (token == null) {
            scope.launch(start = CoroutineStart.UNDISPATCHED) { emit("id" to request["id"], answer(request)) }
        } else {
            tokenWaiters[request["client"].string]?.poll()?.complete(token.string)
        }
    }
}

private fun emit(vararg line: Pair<String, JsonElement?>) {
    val bytes = "${fields(*line)}\n".toByteArray()
    synchronized(System.out) {
        System.out.write(bytes, 0, bytes.size)
        System.out.flush()
    }
}

private suspend fun answer(request: JsonElement): Pair<String, JsonElement?> =
    try {
        "result" to Base64Codec.perform(request["client"].present?.string.orEmpty(), request["method"].string, request["args"])
    } catch (e: ParleyException) {
        "error" to fields("code" to json(e.code.wire), "message" to json(e.message), "reason" to e.reason?.let { json(it.wire) })
    } catch (e: Throwable) {
        "error" to fields("code" to json("untyped"), "message" to json(e.stackTraceToString()))
    }

private suspend fun Base64Codec.perform(
    name: String,
    method: String,
    args: JsonElement,
): JsonElement? {
    val first = args.at(0)
    when (method) {
        "open" -> open(name, first)
        "close" -> clients.remove(name)?.close().also { writers.remove(name) }
        "erase" -> clients.getValue(name).erase()
        "logOut" -> clients.getValue(name).logOut(args.options(0)["force"].present?.bool ?: false)
        "eraseDirectory" -> Parley.erase(File(first.string), storeOptions(args))
        "repairDirectory" -> return array(Parley.repair(File(first.string), storeOptions(args)).map { json(it.path) })
        "notificationOf" -> return notification(args, Parley::notificationOf)
        "readNotification" -> return notification(args, clients.getValue(name)::readNotification)
        "state" -> return state(clients.getValue(name))
        "firstTimeline" -> return writeTimelineState(clients.getValue(name).timeline(first.string).first { !it.loading })
        "replyStart" -> return json(startReply(name, first.string))
        "replyAppend" -> writers.getValue(name).append(first.string)
        "replyFinish" -> writers.getValue(name).finish()
        "memory" -> return fields().also { System.gc() }
        else -> return dispatch(clients[name] ?: clients.values.first { name.isEmpty() }, method, args)
    }
    return null
}

private suspend fun Base64Codec.open(
    name: String,
    options: JsonElement,
) {
    val waiters = ConcurrentLinkedQueue<CompletableDeferred<String>>().also { tokenWaiters[name] = it }
    val client =
        Parley.open(options["url"].string, File(options["directory"].string), readClientOptions(options)) {
            val token = CompletableDeferred<String>().also(waiters::add)
            emit("client" to json(name), "needToken" to json(true))
            token.await()
        }
    clients[name] = client
    scope.launch(start = CoroutineStart.UNDISPATCHED) { client.events().collect { emit("client" to json(name), "event" to writeEvent(it)) } }
}

private fun Base64Codec.state(client: ParleyClient) =
    fields(
        "user" to json(client.user),
        "device" to json(client.device),
        "restored" to json(client.restored),
        "connection" to writeConnection(client.connection.value),
    )

private fun storeOptions(args: JsonElement) =
    ClientOptions(markerDirectory = args.at(1).present?.let { File(it.string) }, installation = args.at(2).present?.string)

private suspend fun startReply(
    name: String,
    conversation: String,
): Long {
    val writer = clients.getValue(name).streamReply(conversation)
    writers[name] = writer
    return writer.seq()
}

private suspend fun Base64Codec.notification(
    args: JsonElement,
    read: suspend (Map<String, String>, NotificationTexts?) -> PushNotification?,
): JsonElement? {
    val payload = args.at(0).metadata.orEmpty()
    val data = payload.mapValues { (_, value) -> (value as? JsonPrimitive)?.content ?: value.toString() }
    return read(data, args.at(1).present?.let { readNotificationTexts(it) })?.let { writePushNotification(it) }
}
