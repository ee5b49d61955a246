package io.github.parleychat.internal

import okio.ByteString
import okio.ByteString.Companion.toByteString
import java.io.Closeable

/** An instance of the MLS module. */
internal interface Mls : Closeable {
    /** Throws if the module traps. */
    fun call(request: ByteString): ByteString
}

/** The module compiled to C, in libparley_mls. The native methods are in jni/mls.c. */
internal class NativeMls : Mls {
    private var handle: Long

    init {
        loadError?.let { throw IllegalStateException("cannot load the MLS module: ${it.message}", it) }
        handle = nativeOpen()
        check(handle != 0L) { "there is not enough memory for the MLS module" }
    }

    @Synchronized override fun call(request: ByteString): ByteString {
        check(handle != 0L) { "the MLS instance is closed" }
        return nativeCall(handle, request.toByteArray()).toByteString()
    }

    @Synchronized override fun close() {
        nativeClose(handle)
        handle = 0
    }

    private external fun nativeOpen(): Long

    private external fun nativeCall(
        handle: Long,
        request: ByteArray,
    ): ByteArray

    private external fun nativeClose(handle: Long)

    companion object {
        /** Null if the library is loaded. */
        val loadError: Throwable? = runCatching { System.loadLibrary("parley_mls") }.exceptionOrNull()
    }
}
