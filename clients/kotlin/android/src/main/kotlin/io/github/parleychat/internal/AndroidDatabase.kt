package io.github.parleychat.internal

import android.database.Cursor
import android.database.sqlite.SQLiteCursor
import android.database.sqlite.SQLiteDatabase
import android.database.sqlite.SQLiteProgram
import java.nio.file.Path

/** SQLite through android.database.sqlite. Without `enableWriteAheadLogging`, it has one connection, so pragmas hold. */
internal class AndroidDatabase(
    path: Path,
) : SqlDatabase {
    private val database =
        SQLiteDatabase.openDatabase(path.toString(), null, SQLiteDatabase.CREATE_IF_NECESSARY or SQLiteDatabase.NO_LOCALIZED_COLLATORS) {
            // The default handler deletes a damaged file, and the outbox with it.
        }

    override fun run(statements: List<Statement>) {
        database.beginTransactionNonExclusive()
        try {
            for (statement in statements) database.compileStatement(statement.sql).use { it.apply { bind(statement) }.execute() }
            database.setTransactionSuccessful()
        } catch (e: Throwable) {
            // It fails if SQLite has already rolled back, as after a full disk.
            runCatching(database::endTransaction)
            throw e
        }
        database.endTransaction()
    }

    override fun query(statement: Statement): List<List<Any?>> {
        // rawQuery binds only strings.
        val binding = SQLiteDatabase.CursorFactory { _, driver, table, query -> SQLiteCursor(driver, table, query.apply { bind(statement) }) }
        return database.rawQueryWithFactory(binding, statement.sql, null, "").use { rows ->
            buildList { while (rows.moveToNext()) add(List(rows.columnCount) { rows.column(it) }) }
        }
    }

    override fun close() = database.close()

    private fun SQLiteProgram.bind(statement: Statement) {
        statement.params.forEachIndexed { index, value ->
            when (value) {
                null -> bindNull(index + 1)
                is Long -> bindLong(index + 1, value)
                is ByteArray -> bindBlob(index + 1, value)
                else -> bindString(index + 1, value as String)
            }
        }
    }

    private fun Cursor.column(index: Int): Any? =
        when (getType(index)) {
            Cursor.FIELD_TYPE_NULL -> null
            Cursor.FIELD_TYPE_INTEGER -> getLong(index)
            Cursor.FIELD_TYPE_FLOAT -> getDouble(index)
            Cursor.FIELD_TYPE_BLOB -> getBlob(index)
            else -> getString(index)
        }
}
