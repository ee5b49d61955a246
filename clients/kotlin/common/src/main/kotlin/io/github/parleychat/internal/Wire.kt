package io.github.parleychat.internal

import kotlinx.serialization.SerializationException
import kotlinx.serialization.json.Json
import kotlinx.serialization.json.JsonArray
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonNull
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive
import kotlinx.serialization.json.jsonArray
import kotlinx.serialization.json.jsonObject
import kotlinx.serialization.json.jsonPrimitive
import okio.Buffer
import okio.ByteString
import okio.ByteString.Companion.toByteString
import java.time.Instant

// The bridge's encoding, which docs/internals/bridge.md specifies. The generated codecs build on this file.

/** Turns the JSON form of bytes into bytes. */
internal fun interface Decoder {
    fun bytes(json: JsonElement): ByteString
}

/** Turns bytes into their JSON form. */
internal fun interface Encoder {
    fun json(bytes: ByteString): JsonElement
}

/** A message from the core, with its side buffer. */
internal class Incoming(
    val json: JsonElement,
    private val side: ByteArray?,
) : Decoder {
    override fun bytes(json: JsonElement): ByteString {
        val (offset, length) = json["\$b"].list { it.int }
        return if (length == 0) ByteString.EMPTY else checkNotNull(side).toByteString(offset, length)
    }

    operator fun get(name: String): JsonElement = json[name]

    fun bytes(name: String): ByteString = bytes(json[name])
}

/** A message for the core, with its side buffer. */
internal class Outgoing(
    build: Encoder.() -> JsonElement,
) {
    val text: String
    val side: ByteArray

    init {
        val buffer = Buffer()
        val encoder =
            Encoder { bytes ->
                val place = JsonArray(listOf(json(buffer.size), json(bytes.size)))
                buffer.write(bytes)
                fields("\$b" to place)
            }
        text = ascii(encoder.build().toString())
        side = buffer.readByteArray()
    }
}

/** JNI passes strings as modified UTF-8, which differs from UTF-8 outside ASCII. */
private fun ascii(json: String): String {
    if (json.all { it < '\u007f' }) return json
    return buildString(json.length * 2) {
        for (c in json) if (c < '\u007f') append(c) else append("\\u").append(c.code.toString(16).padStart(4, '0'))
    }
}

/** Returns [JsonNull] for a missing field. */
internal operator fun JsonElement.get(name: String): JsonElement = jsonObject[name] ?: JsonNull

internal val JsonElement.present: JsonElement? get() = takeUnless { it is JsonNull }
internal val JsonElement.string: String get() = checkNotNull(present) { "a required value is missing" }.jsonPrimitive.content
internal val JsonElement.bool: Boolean get() = string.toBooleanStrict()
internal val JsonElement.long: Long get() = string.let { it.toLongOrNull() ?: it.toDouble().toLong() }
internal val JsonElement.int: Int get() = long.coerceIn(Int.MIN_VALUE.toLong(), Int.MAX_VALUE.toLong()).toInt()
internal val JsonElement.instant: Instant get() = Instant.ofEpochMilli(long)

/** Other users write metadata, so text that is not an object counts as absent. */
internal val JsonElement.metadata: JsonObject?
    get() =
        try {
            Json.parseToJsonElement(string) as? JsonObject
        } catch (_: SerializationException) {
            null
        }

internal fun <T> JsonElement.list(read: (JsonElement) -> T): List<T> = jsonArray.map(read)

internal fun json(value: String): JsonElement = JsonPrimitive(value)

internal fun json(value: Boolean): JsonElement = JsonPrimitive(value)

internal fun json(value: Number): JsonElement = JsonPrimitive(value)

/** The latest time that the core can represent, in milliseconds. */
private const val TIME_MAX = 8_640_000_000_000_000

/** Clamps the time, so that [Instant.MAX] means "for ever". */
internal fun json(value: Instant): JsonElement = json(value.coerceIn(Instant.ofEpochMilli(-TIME_MAX), Instant.ofEpochMilli(TIME_MAX)).toEpochMilli())

internal fun array(values: List<JsonElement?>): JsonElement = JsonArray(values.map { it ?: JsonNull })

/** Builds an object, without the fields that are null. */
internal fun fields(vararg fields: Pair<String, JsonElement?>): JsonObject =
    JsonObject(buildMap { for ((name, value) in fields) if (value != null) put(name, value) })
