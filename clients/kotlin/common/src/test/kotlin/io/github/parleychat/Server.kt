package io.github.parleychat

import java.io.Closeable
import java.io.File
import java.nio.file.Files

/** A real server in a process of its own, from the binary that PARLEY_TEST_BINARY names. */
class Server : Closeable {
    private val binary = checkNotNull(System.getenv("PARLEY_TEST_BINARY")) { "set PARLEY_TEST_BINARY" }
    private val data: File = Files.createTempDirectory("parley-kotlin").toFile()
    private val process = start("serve", "--dev", "--listen", "127.0.0.1:0")
    val url = "ws://${process.firstLine().substringAfter("listening on http://")}/ws"

    fun token(user: String): String = start("token", user).firstLine()

    override fun close() {
        process.destroyForcibly().waitFor()
        data.deleteRecursively()
    }

    private fun start(vararg args: String): Process = ProcessBuilder(binary, *args, "--data", "$data/data").redirectError(File(data, "log")).start()

    private fun Process.firstLine(): String = inputStream.bufferedReader().readLine()
}
