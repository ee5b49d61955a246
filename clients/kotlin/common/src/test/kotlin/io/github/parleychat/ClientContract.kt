package io.github.parleychat

import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.CoroutineStart.UNDISPATCHED
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.async
import kotlinx.coroutines.awaitAll
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.flow.map
import kotlinx.coroutines.flow.onEach
import kotlinx.coroutines.flow.toList
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withTimeout
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive
import org.junit.After
import org.junit.Assert.assertArrayEquals
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Assert.assertNull
import org.junit.Assert.assertSame
import org.junit.Assert.assertTrue
import org.junit.Rule
import org.junit.Test
import org.junit.rules.TemporaryFolder
import java.time.Instant
import kotlin.random.Random
import kotlin.time.Duration.Companion.minutes

/** What only the Kotlin API has, against a real server. clients/conformance covers the rest. */
abstract class ClientContract {
    @get:Rule val folder = TemporaryFolder()
    private val lazyServer = lazy { Server() }
    protected val server by lazyServer
    private val clients = ArrayList<ParleyClient>()

    protected abstract suspend fun open(
        store: String,
        url: String,
        options: ClientOptions,
        token: suspend () -> String,
    ): ParleyClient

    @After open fun stop() {
        runBlocking { clients.forEach { it.close() } }
        if (lazyServer.isInitialized()) server.close()
    }

    protected fun test(body: suspend CoroutineScope.() -> Unit) = runBlocking { withTimeout(5.minutes, body) }

    protected suspend fun online(
        user: String,
        encryption: Boolean? = false,
    ): ParleyClient {
        val client = open(user, server.url, ClientOptions(encryption = encryption)) { server.token(user) }
        clients += client
        client.connection.first { it.status == ConnectionStatus.ONLINE }
        return client
    }

    protected suspend fun codeOf(call: suspend () -> Unit): FailureCode = (runCatching { call() }.exceptionOrNull() as ParleyException).code

    private fun List<Item>.messages() = filterIsInstance<Message>().filter { it.kind != MessageKind.SYSTEM }

    private suspend fun ParleyClient.lastOf(id: String): Message =
        pages(id)
            .first { it.items.messages().isNotEmpty() }
            .items
            .messages()
            .last()

    private fun assertNoEngine() {
        for (thread in Thread.getAllStackTraces().keys.filter { it.name == "parley-engine" }) {
            thread.join(60_000)
            assertFalse(thread.isAlive)
        }
    }

    @Test fun valuesAndFlows() =
        test {
            val (ann, bob) = listOf(online("ann"), online("bob"))
            val quiet = ann.createGroup("quiet", listOf("bob")).id
            val id = ann.createDirect("bob").id
            val text = "🎉 \u0000 \u2028 \"'); throw 1; // \\u0041 𝒜"
            val metadata = JsonObject(mapOf("🔑" to JsonPrimitive(text)))
            ann.send(id, text, metadata = metadata)
            bob.conversationLists().first { list -> list.any { it.id == id && it.unread == 1 } }
            val message = bob.lastOf(id)
            assertEquals(listOf(text, metadata), listOf(message.text, message.metadata))
            assertEquals(message, bob.lastOf(id))

            bob.markRead(id)
            ann.conversationLists().first { list -> list.any { it.id == id && it.tick(message.seq) == Tick.READ } }
            bob.mute(quiet, Instant.MAX)
            bob.conversationLists().first { list -> list.any { it.id == quiet && it.mutedUntil != null } }

            val reply = ann.streamReply(id)
            val stopped = async(start = UNDISPATCHED) { reply.awaitStop() }
            reply.append("one ")
            bob.stopReply(id, reply.seq())
            assertTrue(stopped.await())
            reply.finish()
            bob.pages(id).first { page -> page.items.messages().any { it.text == reply.text && !it.streaming } }

            val broken = ann.streamReply(id, markdown = true)
            broken.append("**half")
            broken.seq()
            broken.fail()
            bob.pages(id).first { page -> page.items.messages().any { it.text == "**half" && it.failed && it.markdown } }

            assertEquals(FailureCode.TOO_LARGE, codeOf { ann.send(id, "x".repeat(ann.bodyMax + 1)) })
            val thread = async(Dispatchers.Unconfined) { ann.conversations().let { Thread.currentThread().name } }
            assertFalse(thread.await().startsWith("parley-engine"))
        }

    @Test fun slowCollectorGetsEverythingAlsoAfterClose() =
        test {
            val (ann, bob) = listOf(online("ann"), online("bob"))
            val id = ann.createDirect("bob").id
            bob.conversationLists().first { it.isNotEmpty() }
            val gate = CompletableDeferred<Unit>()
            val events = async(start = UNDISPATCHED) { bob.events().onEach { gate.await() }.toList() }
            val pages = async(start = UNDISPATCHED) { bob.pages(id).toList() }
            val texts = List(100) { "m$it" }
            texts.map { async(start = UNDISPATCHED) { ann.send(id, it) } }.awaitAll()
            bob.subscribe(id).let { flow ->
                val last = async(start = UNDISPATCHED) { flow.first { it is MessagesEvent && it.items.messages().any { m -> m.text == "end" } } }
                ann.send(id, "end")
                last.await()
            }
            bob.close()
            gate.complete(Unit)
            assertEquals(
                texts + "end",
                events
                    .await()
                    .filterIsInstance<MessagesEvent>()
                    .flatMap { it.items.messages() }
                    .map { it.text },
            )
            assertTrue(pages.await().isNotEmpty())
        }

    @Test fun encryptedAttachment() =
        test {
            val (ann, bob) = listOf(online("ann", encryption = true), online("bob", encryption = true))
            val id = ann.createDirect("bob", encrypted = true).id
            val bytes = Random(1).nextBytes(3_000_000)
            val file = folder.newFile("a photo #1.png").apply { writeBytes(bytes) }
            val caller = Thread.currentThread()
            val reports = ArrayList<FileProgress>()
            val media =
                ann.upload(id, file) {
                    assertSame(caller, Thread.currentThread())
                    reports += it
                }
            assertEquals(reports.last().size, reports.last().done)
            ann.send(id, "secret", media = listOf(media))
            bob.conversationLists().first { it.isNotEmpty() }
            assertEquals("secret", bob.lastOf(id).text)
            val saved = bob.download(id, media)
            assertEquals("image/png", saved.type)
            assertArrayEquals(bytes, saved.file.readBytes())

            val second = open("second", server.url, ClientOptions()) { server.token("bob") }.also(clients::add)
            second.encryption.accounts().first { it.state == AccountState.UNLINKED }
            val code = second.encryption.linkCode()
            launch(start = UNDISPATCHED) { second.encryption.awaitLink() }.cancelAndJoin()
            assertEquals(code, second.encryption.linkCode())
        }

    @Test fun pagesWaitForAConversationThatIsNotSynced() =
        test {
            val (ann, bob) = listOf(online("ann"), online("bob"))
            bob.pause()
            val id = ann.createDirect("bob").id
            ann.send(id, "new")
            val pages = bob.pages(id).onEach { if (it.partial) bob.resume() }
            val messages = pages.map { it.items.messages() }.first { it.isNotEmpty() }
            assertEquals("new", messages.single().text)
        }

    @Test fun closeReleasesEverything() =
        test {
            val ann = online("ann")
            val id = ann.createGroup("notes", emptyList()).id
            ann.pause()
            ann.send(id, "queued")
            val closing = launch(start = UNDISPATCHED) { ann.close() }
            closing.cancelAndJoin()
            assertEquals(ConnectionStatus.STOPPED, ann.connection.value.status)
            assertEquals(FailureCode.CLOSED, codeOf { ann.conversations() })
            assertEquals(emptyList<Event>(), ann.events().toList())
            ann.resume()
            ann.reconnect()
            ann.pause()
            assertNoEngine()

            val again = online("ann")
            assertEquals(ann.device, again.device)
            assertEquals("queued", again.lastOf(id).text)
            again.erase()
            assertNoEngine()
        }

    @Test fun failedAndCancelledOpenReleaseEverything() =
        test {
            assertEquals(FailureCode.TOKEN, codeOf { open("ann", server.url, ClientOptions()) { error("no network") } })
            assertEquals(FailureCode.BAD_REQUEST, codeOf { open("ann", "no url", ClientOptions()) { server.token("ann") } })
            val (asked, cancelled) = List(2) { CompletableDeferred<Unit>() }
            val opening =
                launch {
                    open("ann", server.url, ClientOptions()) {
                        try {
                            asked.complete(Unit)
                            awaitCancellation()
                        } finally {
                            cancelled.complete(Unit)
                        }
                    }
                }
            asked.await()
            opening.cancelAndJoin()
            cancelled.await()
            assertNoEngine()
            assertEquals("ann", online("ann").user)
        }

    @Test fun pushPayload() =
        test {
            val conversation = "0b1e6f0e-8a53-4c0e-9d3a-5f1d2c3b4a59"
            val payload = """{"type":"message","user":"bob","conversation":"$conversation","seq":7,"badge":5,"title":"Ann","body":"Lunch? 🍜"}"""
            val shown = checkNotNull(Parley.notificationOf(mapOf("parley" to payload)))
            assertEquals(listOf(NotificationAction.SHOW, conversation, "Ann", "Lunch? 🍜"), listOf(shown.action, shown.tag, shown.title, shown.body))
            assertNull(Parley.notificationOf(mapOf("parley" to "{", "other" to "x")))
            assertNoEngine()
        }
}
