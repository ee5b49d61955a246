package io.github.parleychat.internal

import android.database.sqlite.SQLiteCantOpenDatabaseException
import android.database.sqlite.SQLiteConstraintException
import android.database.sqlite.SQLiteDatabaseCorruptException
import android.database.sqlite.SQLiteDatabaseLockedException
import android.database.sqlite.SQLiteDiskIOException
import android.database.sqlite.SQLiteFullException
import android.database.sqlite.SQLiteReadOnlyDatabaseException
import android.os.Build
import android.os.SystemClock
import android.util.Log
import java.nio.file.Path

/** What differs on Android. The JVM library has an object with the same members. */
internal object Platform {
    const val NAME = "android"
    val deviceName: String get() = Build.MODEL

    fun now(): Long = SystemClock.elapsedRealtime()

    fun log(
        message: String,
        cause: Throwable?,
    ) {
        Log.w("Parley", message, cause)
    }

    fun openMls(): Mls = NativeMls()

    fun openDatabase(path: Path): SqlDatabase = AndroidDatabase(path)

    /** Returns SQLite's result code, which Android reports only as the exception's class. */
    fun resultCode(e: Throwable): Int? =
        when (e) {
            is SQLiteDatabaseLockedException -> 5
            is SQLiteReadOnlyDatabaseException -> 8
            is SQLiteDiskIOException -> 10
            is SQLiteDatabaseCorruptException -> 11
            is SQLiteFullException -> 13
            is SQLiteCantOpenDatabaseException -> 14
            is SQLiteConstraintException -> 19
            else -> null
        }
}
