package io.github.parleychat

import com.sun.net.httpserver.HttpServer
import io.github.parleychat.internal.Network
import io.github.parleychat.internal.saveTo
import org.junit.Assert.assertEquals
import org.junit.Rule
import org.junit.Test
import org.junit.rules.TemporaryFolder
import java.net.InetSocketAddress

class RangeTest {
    @get:Rule
    val folder = TemporaryFolder()

    @Test
    fun aDownloadContinuesItsFile() {
        val server = HttpServer.create(InetSocketAddress("127.0.0.1", 0), 0)
        server.createContext("/") { exchange ->
            val ranged = exchange.requestHeaders.getFirst("Range") == "bytes=4-"
            val body = (if (ranged) "stove" else "whole").toByteArray()
            exchange.sendResponseHeaders(if (ranged) 206 else 200, body.size.toLong())
            exchange.responseBody.use { it.write(body) }
        }
        server.start()
        try {
            val file = folder.newFile().apply { writeText("map ") }
            var reported = 0L to 0L
            val call = Network(null).download("http://127.0.0.1:${server.address.port}/", 4)
            val (status) = call.saveTo(file.toPath(), { done, size -> reported = done to size }, 4)
            assertEquals(listOf(206, "map stove", 9L to 9L), listOf(status, file.readText(), reported))
        } finally {
            server.stop(0)
        }
    }
}
