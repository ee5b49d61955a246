package io.github.parleychat.internal

import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonNull
import kotlinx.serialization.json.JsonPrimitive
import okio.ByteString.Companion.toByteString
import java.io.Closeable

/** Each parameter is null, a [Long], a [String] or a [ByteArray]. So is each column of a result. */
internal class Statement(
    val sql: String,
    val params: List<Any?> = emptyList(),
)

/** One SQLite connection, which one thread uses. */
internal interface SqlDatabase : Closeable {
    /** Runs the statements in one transaction. After a failure, it rolls back and throws the first error. */
    fun run(statements: List<Statement>)

    fun query(statement: Statement): List<List<Any?>>
}

internal fun Decoder.statement(json: JsonElement): Statement =
    Statement(
        json["sql"].string,
        json["params"].list {
            when (it) {
                is JsonNull -> null
                is JsonPrimitive -> if (it.isString) it.content else it.long
                else -> bytes(it).toByteArray()
            }
        },
    )

internal fun Encoder.rows(rows: List<List<Any?>>): JsonElement = array(rows.map { row -> array(row.map { column(it) }) })

private fun Encoder.column(value: Any?): JsonElement? =
    when (value) {
        null -> null
        is Number -> json(value)
        is ByteArray -> json(value.toByteString())
        else -> json(value.toString())
    }
