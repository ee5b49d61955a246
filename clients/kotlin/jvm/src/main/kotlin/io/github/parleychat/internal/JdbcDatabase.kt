package io.github.parleychat.internal

import org.sqlite.SQLiteConfig
import java.nio.file.Path
import java.sql.PreparedStatement

/** SQLite through sqlite-jdbc. */
internal class JdbcDatabase(
    path: Path,
) : SqlDatabase {
    // As a URI, because the driver reads what follows a "?" in a plain path as options.
    private val connection = SQLiteConfig().apply { isGetGeneratedKeys = false }.createConnection("jdbc:sqlite:${path.toUri()}")

    override fun run(statements: List<Statement>) {
        val prepared = HashMap<String, PreparedStatement>()
        query(Statement("BEGIN IMMEDIATE"))
        try {
            for (statement in statements) prepared.getOrPut(statement.sql) { connection.prepareStatement(statement.sql) }.execute(statement)
            query(Statement("COMMIT"))
        } catch (e: Throwable) {
            // It fails if SQLite has already rolled back, as after a full disk.
            runCatching { query(Statement("ROLLBACK")) }
            throw e
        } finally {
            for (statement in prepared.values) runCatching(statement::close)
        }
    }

    override fun query(statement: Statement): List<List<Any?>> =
        connection.prepareStatement(statement.sql).use { prepared ->
            if (!prepared.execute(statement)) return emptyList()
            prepared.resultSet.use { rows ->
                val columns = rows.metaData.columnCount
                buildList { while (rows.next()) add(List(columns) { rows.getObject(it + 1) }) }
            }
        }

    override fun close() = connection.close()

    private fun PreparedStatement.execute(statement: Statement): Boolean {
        statement.params.forEachIndexed { index, value -> setObject(index + 1, value) }
        return execute()
    }
}
