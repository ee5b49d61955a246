package io.github.parleychat

import io.github.parleychat.internal.Platform
import io.github.parleychat.internal.SqlDatabase
import io.github.parleychat.internal.Statement
import org.junit.Assert.assertArrayEquals
import org.junit.Assert.assertEquals
import org.junit.Assert.assertThrows
import org.junit.Assert.assertTrue
import org.junit.Rule
import org.junit.Test
import org.junit.rules.TemporaryFolder
import java.io.File

/** What the core expects of a platform's SQLite driver. */
abstract class SqlContract {
    @get:Rule val folder = TemporaryFolder()
    private val file by lazy { File(folder.root, "a b?mode=memory#%41.db") }

    private fun open(): SqlDatabase = Platform.openDatabase(file.toPath())

    private fun withTable(test: SqlDatabase.() -> Unit) =
        open().use {
            it.run(listOf(Statement("CREATE TABLE t (k INTEGER PRIMARY KEY, v)")))
            it.test()
        }

    private fun insert(
        key: Long,
        value: Any?,
    ) = Statement("INSERT INTO t VALUES (?, ?)", listOf(key, value))

    private fun SqlDatabase.value(sql: String): String = query(Statement(sql)).single().single().toString()

    private fun codeOf(block: () -> Unit): Int? = Platform.resultCode(assertThrows(Exception::class.java, block))

    @Test fun valuesKeepTheirTypes() =
        withTable {
            val big = (1L shl 53) - 1
            run(listOf(insert(1, null), insert(2, big), insert(3, "007 é'"), insert(4, byteArrayOf(0, -1))))
            val values = query(Statement("SELECT v FROM t ORDER BY k")).map { it.single() }
            assertEquals(listOf(null, big, "007 é'"), values.take(3))
            assertArrayEquals(byteArrayOf(0, -1), values[3] as ByteArray)
            for (value in values.drop(1)) assertEquals(1, query(Statement("SELECT k FROM t WHERE v = ?", listOf(value))).size)
            assertTrue("the path is taken literally", file.length() > 0)
        }

    @Test fun pragmasHoldForTransactions() =
        withTable {
            assertEquals("wal", value("PRAGMA journal_mode = WAL"))
            assertEquals(emptyList<Any>(), query(Statement("PRAGMA synchronous = EXTRA")))
            run(listOf(Statement("INSERT INTO t SELECT 1, synchronous FROM pragma_synchronous")))
            assertEquals("3", value("SELECT v FROM t"))
        }

    @Test fun resultsCanExceedAndroidsCursorWindow() =
        withTable {
            run(List(8) { row -> insert(row.toLong(), ByteArray(900_000) { row.toByte() }) })
            assertEquals(List(8) { it.toByte() }, query(Statement("SELECT v FROM t ORDER BY k")).map { (it.single() as ByteArray).last() })
        }

    @Test fun failureRollsBack() =
        withTable {
            assertEquals(19, codeOf { run(listOf(insert(1, "a"), insert(1, "b"))) })
            run(listOf(insert(2, "c")))
            assertEquals("2", value("SELECT k FROM t"))
        }

    @Test fun fullDatabaseReportsTheFirstError() =
        withTable {
            query(Statement("PRAGMA max_page_count = 10"))
            assertEquals(13, codeOf { run(listOf(insert(1, "a"), insert(2, ByteArray(500_000)))) })
            run(listOf(insert(3, "c")))
            assertEquals("3", value("SELECT k FROM t"))
        }

    @Test fun damagedFileIsReportedAndKept() {
        val junk = ByteArray(8192) { 7 }
        file.writeBytes(junk)
        assertTrue(codeOf { open().use { it.value("SELECT count(*) FROM sqlite_master") } } in listOf(11, 26))
        assertArrayEquals(junk, file.readBytes())
    }
}
