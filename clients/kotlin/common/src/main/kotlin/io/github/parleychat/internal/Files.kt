package io.github.parleychat.internal

import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.ensureActive
import kotlinx.coroutines.sync.Mutex
import kotlinx.coroutines.sync.withLock
import okio.ByteString
import okio.ByteString.Companion.readByteString
import okio.ByteString.Companion.toByteString
import java.io.IOException
import java.nio.channels.Channels
import java.nio.channels.FileChannel
import java.nio.file.Files
import java.nio.file.LinkOption
import java.nio.file.NoSuchFileException
import java.nio.file.Path
import java.nio.file.StandardCopyOption
import java.nio.file.StandardOpenOption
import java.security.MessageDigest
import javax.crypto.BadPaddingException
import javax.crypto.Cipher
import javax.crypto.spec.GCMParameterSpec
import javax.crypto.spec.SecretKeySpec

internal const val CHUNK_SIZE = 64 shl 10
private const val TAG_SIZE = 16
private const val NONCE_SIZE = 12

/** Java has no error numbers, so a full disk shows only in the message. */
private val diskFull = Regex("ENOSPC|EDQUOT|No space left|quota exceeded|not enough space", RegexOption.IGNORE_CASE)

/** The platform's cipher holds a whole file in memory (on the JVM only to decrypt), so files take turns. */
private val cipherTurn = Mutex()

internal fun fileErrorCode(e: Throwable): String? =
    when {
        e is NoSuchFileException -> "ENOENT"
        e is IOException && diskFull.containsMatchIn(e.message.orEmpty()) -> "ENOSPC"
        else -> null
    }

/** Deletes a file or a directory, without following symbolic links. */
internal fun remove(path: Path) {
    if (Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) Files.newDirectoryStream(path).use { it.toList() }.forEach(::remove)
    Files.deleteIfExists(path)
}

/** Replaces [to] atomically. After a power failure, it is either the whole new file or what it was before. */
internal fun rename(
    from: Path,
    to: Path,
) {
    sync(from)
    Files.move(from, to, StandardCopyOption.ATOMIC_MOVE)
    sync(to.parent)
}

/** Copies a file's contents, without its permissions, and returns once they are on the disk. */
internal suspend fun copy(
    from: Path,
    to: Path,
) {
    Files.newOutputStream(to).use { out -> forEachChunk(from) { chunk, length -> out.write(chunk, 0, length) } }
    sync(to)
}

/** Returns a range of a file, and fails if the file ends within it. */
internal fun readAt(
    path: Path,
    offset: Long,
    size: Int,
): ByteString = FileChannel.open(path).use { Channels.newInputStream(it.position(offset)).readByteString(size) }

/** Overwrites a range of a file. */
internal fun writeAt(
    path: Path,
    offset: Long,
    bytes: ByteString,
) {
    FileChannel.open(path, StandardOpenOption.WRITE).use { bytes.write(Channels.newOutputStream(it.position(offset))) }
}

/** Flushes a file or a directory to the disk. Tasks do so for what they write, so that [rename] does not hold up the engine's thread. */
internal fun sync(path: Path) {
    val isDirectory = Files.isDirectory(path)
    if (isDirectory && "posix" !in path.fileSystem.supportedFileAttributeViews()) return // Windows cannot open one
    FileChannel.open(path, if (isDirectory) StandardOpenOption.READ else StandardOpenOption.WRITE).use { it.force(true) }
}

/** Returns a file's size and its SHA-256. */
internal suspend fun digest(path: Path): Pair<Long, ByteString> {
    val digest = MessageDigest.getInstance("SHA-256")
    var size = 0L
    forEachChunk(path) { chunk, length ->
        digest.update(chunk, 0, length)
        size += length
    }
    return size to digest.digest().toByteString()
}

/** The nonce is zero, because each key encrypts one file. */
internal suspend fun encrypt(
    from: Path,
    to: Path,
    key: ByteString,
) = transform(Cipher.ENCRYPT_MODE, from, to, key)

/** Returns false if the file is not what [key] encrypted. */
internal suspend fun decrypt(
    from: Path,
    to: Path,
    key: ByteString,
): Boolean {
    if (Files.size(from) < TAG_SIZE) return false
    return try {
        transform(Cipher.DECRYPT_MODE, from, to, key)
        sync(to)
        true
    } catch (_: BadPaddingException) {
        false
    }
}

private suspend fun transform(
    mode: Int,
    from: Path,
    to: Path,
    key: ByteString,
) {
    cipherTurn.withLock {
        try {
            val cipher = Cipher.getInstance("AES/GCM/NoPadding")
            cipher.init(mode, SecretKeySpec(key.toByteArray(), "AES"), GCMParameterSpec(TAG_SIZE * Byte.SIZE_BITS, ByteArray(NONCE_SIZE)))
            Files.newOutputStream(to).use { out ->
                forEachChunk(from) { chunk, length -> cipher.update(chunk, 0, length)?.let(out::write) }
                cipher.doFinal()?.let(out::write)
            }
        } catch (e: OutOfMemoryError) {
            throw IOException("not enough memory to encrypt or decrypt a file of ${Files.size(from)} bytes", e)
        }
    }
}

private suspend fun forEachChunk(
    path: Path,
    take: (ByteArray, Int) -> Unit,
) {
    val chunk = ByteArray(CHUNK_SIZE)
    Files.newInputStream(path).use { input ->
        while (true) {
            currentCoroutineContext().ensureActive()
            val length = input.read(chunk)
            if (length < 0) break
            take(chunk, length)
        }
    }
}
