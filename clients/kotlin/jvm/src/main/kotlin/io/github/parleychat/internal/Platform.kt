package io.github.parleychat.internal

import java.nio.file.Path
import java.sql.SQLException
import java.util.concurrent.TimeUnit
import java.util.logging.Level
import java.util.logging.Logger

/** What differs on the JVM. The Android library has an object with the same members. */
internal object Platform {
    const val NAME = "jvm"
    val deviceName: String get() = "Kotlin on ${System.getProperty("os.name")}"
    private val start = System.nanoTime()

    fun now(): Long = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - start)

    fun log(
        message: String,
        cause: Throwable?,
    ) = Logger.getLogger("io.github.parleychat").log(Level.WARNING, message, cause)

    fun openMls(): Mls = if (NativeMls.loadError == null) NativeMls() else ChicoryMls()

    fun openDatabase(path: Path): SqlDatabase = JdbcDatabase(path)

    /** Returns SQLite's result code, if SQLite caused the exception. */
    fun resultCode(e: Throwable): Int? = (e as? SQLException)?.errorCode?.takeIf { it != 0 }
}
