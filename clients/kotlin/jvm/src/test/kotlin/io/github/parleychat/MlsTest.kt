package io.github.parleychat

import io.github.parleychat.internal.ChicoryMls
import io.github.parleychat.internal.NativeMls
import io.github.parleychat.internal.Platform
import okio.Buffer
import okio.ByteString
import okio.ByteString.Companion.encodeUtf8
import org.junit.Assert.assertEquals
import org.junit.Assert.assertThrows
import org.junit.Assert.assertTrue
import org.junit.Test
import java.util.concurrent.Callable
import java.util.concurrent.Executors

class MlsTest {
    private fun digestRequest(text: String): ByteString {
        val request = Buffer()
        val fields = listOf("digest".toByteArray(), ByteArray(16), ByteArray(8), text.toByteArray())
        for (field in fields) request.writeIntLe(field.size).write(field)
        return request.readByteString()
    }

    /** Otherwise the other tests would fall back to Chicory unnoticed. */
    @Test fun theNativeLibraryIsPreferred() = Platform.openMls().use { assertTrue("${NativeMls.loadError}", it is NativeMls) }

    @Test fun theFallbackGivesTheSameResponses() {
        val requests = listOf(digestRequest("hello"), ByteString.EMPTY, "junk".encodeUtf8())
        assertEquals(ChicoryMls().use { requests.map(it::call) }, NativeMls().use { requests.map(it::call) })
    }

    @Test fun threadsCanShareAnInstance() {
        val texts = List(200) { "$it".repeat(5000) }
        val pool = Executors.newFixedThreadPool(4)
        val responses = NativeMls().use { mls -> pool.invokeAll(texts.map { Callable { mls.call(digestRequest(it)) } }) }
        pool.shutdown()
        assertEquals(texts.map { it.encodeUtf8().sha256().substring(0, 16) }, responses.map { it.get().substring(5) })
    }

    @Test fun aClosedInstanceThrows() {
        val mls = NativeMls()
        repeat(2) { mls.close() }
        assertThrows(IllegalStateException::class.java) { mls.call(ByteString.EMPTY) }
    }
}
