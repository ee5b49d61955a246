package io.github.parleychat

import io.github.parleychat.internal.copy
import io.github.parleychat.internal.decrypt
import io.github.parleychat.internal.digest
import io.github.parleychat.internal.encrypt
import io.github.parleychat.internal.fileErrorCode
import io.github.parleychat.internal.remove
import io.github.parleychat.internal.rename
import kotlinx.coroutines.runBlocking
import okio.ByteString.Companion.toByteString
import org.junit.Assert.assertArrayEquals
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Assert.assertTrue
import org.junit.Rule
import org.junit.Test
import org.junit.rules.TemporaryFolder
import java.io.IOException
import java.nio.file.Files
import java.nio.file.Path
import kotlin.io.path.exists
import kotlin.io.path.readBytes
import kotlin.io.path.writeBytes
import kotlin.random.Random

class FilesTest {
    @get:Rule val folder = TemporaryFolder()
    private val key = ByteArray(32).toByteString()

    private fun path(name: String) = folder.root.toPath().resolve(name)

    /** Test case 14 of the GCM specification. */
    @Test fun encryptionMatchesTheStandard() =
        runBlocking {
            encrypt(path("plain").apply { writeBytes(ByteArray(16)) }, path("sealed"), key)
            assertEquals("cea7403d4d606b6e074ec5d3baf39d18d0d1c8a799996bf0265b98b5d48ab919", path("sealed").readBytes().toByteString().hex())
        }

    @Test fun onlyAnIntactFileDecrypts() =
        runBlocking {
            for (size in listOf(0, 200_001)) {
                val bytes = Random(size).nextBytes(size)
                path("plain").writeBytes(bytes)
                assertEquals(size.toLong() to bytes.toByteString().sha256(), digest(path("plain")))
                encrypt(path("plain"), path("sealed"), key)
                assertTrue(decrypt(path("sealed"), path("opened"), key))
                assertArrayEquals(bytes, path("opened").readBytes())
                val sealed = path("sealed").readBytes()
                for (damaged in listOf(sealed.copyOf().also { it[0]++ }, sealed.copyOf(sealed.size - 1))) {
                    assertFalse(decrypt(path("sealed").apply { writeBytes(damaged) }, path("opened"), key))
                }
            }
        }

    @Test fun errorsHaveCodes() {
        assertEquals("ENOENT", fileErrorCode(checkNotNull(runCatching { runBlocking { digest(path("missing")) } }.exceptionOrNull())))
        assertEquals("ENOSPC", fileErrorCode(IOException("No space left on device")))
        assertEquals("ENOSPC", fileErrorCode(IOException("write failed: ENOSPC (No space left on device)")))
    }

    @Test fun aCopyMovesIntoAnotherDirectory() =
        runBlocking {
            val bytes = Random(1).nextBytes(200_001)
            val target = Files.createDirectory(path("outbox")).resolve("photo").apply { writeBytes(ByteArray(1)) }
            copy(path("photo").apply { writeBytes(bytes) }, path("part"))
            rename(path("part"), target)
            assertEquals("ENOENT", runCatching { rename(path("part"), target) }.exceptionOrNull()?.let(::fileErrorCode))
            assertArrayEquals(bytes, target.readBytes())
            assertEquals("ENOENT", runCatching { copy(path("missing"), path("part")) }.exceptionOrNull()?.let(::fileErrorCode))
            assertEquals("ENOSPC", runCatching { copy(target, Path.of("/dev/full")) }.exceptionOrNull()?.let(::fileErrorCode))
        }

    @Test fun removeDoesNotFollowLinks() {
        val kept = Files.createFile(Files.createDirectory(path("outside")).resolve("kept"))
        Files.createSymbolicLink(Files.createDirectories(path("store/files")).resolve("link"), kept.parent)
        repeat(2) { remove(path("store")) }
        assertFalse(path("store").exists())
        assertTrue(kept.exists())
    }
}
