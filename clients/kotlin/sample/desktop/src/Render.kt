package com.example.chat

import io.github.parleychat.*
import kotlinx.coroutines.*
import kotlinx.coroutines.flow.first
import java.io.File
import kotlin.system.exitProcess
import kotlin.time.Duration.Companion.minutes

fun main(args: Array<String>) {
    val outcome = runCatching { Server().use { runBlocking { withTimeout(15.minutes) { walkThrough(it, File(args[0])) } } } }
    outcome.exceptionOrNull()?.printStackTrace()
    exitProcess(if (outcome.isSuccess) 0 else 1) // Compose leaves a thread running
}

private suspend fun walkThrough(server: Server, out: File) {
    val stores = File(out, "stores").apply { deleteRecursively() }
    val context = currentCoroutineContext().minusKey(Job)
    suspend fun open(user: String, paused: Boolean = false) =
        Parley.open(server.url, File(stores, user), ClientOptions(encryption = false, paused = paused)) { server.token(user) }

    val (ann, bob, cleo) = mapOf("ann" to "Ann Weber", "bob" to "Bob Okafor", "cleo" to "Cléo Martin").map { (user, name) ->
        val client = open(user)
        client.connection.first { it.status == ConnectionStatus.ONLINE }
        client.apply { setProfile(name = name) }
    }
    val hike = fill(bob, cleo)

    Screen(ann, context).use { screen ->
        screen.find("How was yours, Ann?")
        screen.save(File(out, "list.png"))
        screen.click("Book club")
        screen.find("Chapter 119")
        check(ann.conversations().single { it.title == "Book club" }.unread > 0) { "messages were read in the background" }
        inForeground.value = true
        ann.conversationLists().first { list -> list.any { it.title == "Book club" && it.unread == 0 } }
        screen.find("Preface") { screen.scrollBack() }
        screen.click("Back")
        screen.click("Weekend hike")
        screen.find("ridge.jpg")
        screen.click("Send a photo")
        screen.find("photo.jpg")
        screen.type("Worth the climb!")
        screen.click("Send")
        val rows = bob.shows(hike, "Worth the climb!").rows
        check(rows[rows.size - 2].attachments.single().width == WIDTH)
        screen.find("delivered")
        screen.save(File(out, "chat.png"))
    }
    ann.close()

    Screen(open("ann", paused = true), context).use { screen ->
        screen.click("Weekend hike")
        for (label in listOf("Bob Okafor", "ridge.jpg", "photo.jpg")) screen.find(label)
        screen.type("No signal up here")
        screen.click("Send")
        screen.find("Sending…")
        screen.save(File(out, "offline.png"))
    }
    println("the Compose sample's screens are in ${out.absolutePath}")
}

/** Writes Ann's conversations, and returns the one with a photo. */
private suspend fun fill(bob: ParleyClient, cleo: ParleyClient): String {
    val club = cleo.createGroup("Book club", listOf("ann")).id
    cleo.send(club, "Preface")
    for (chapter in 1..120) cleo.send(club, "Chapter $chapter")
    cleo.shows(club, "Chapter 120")
    cleo.send(cleo.createDirect("ann").id, "The tickets are booked. We leave on Friday at nine")
    bob.send(bob.createDirect("ann").id, "Lunch tomorrow?")
    val hike = bob.createGroup("Weekend hike", listOf("ann", "cleo")).id
    bob.sendFile(hike, landscape(sky = 0xFF5AA9E6), caption = "The view this morning", name = "ridge.jpg", width = WIDTH, height = HEIGHT)
    cleo.shows(hike, "The view this morning")
    cleo.send(hike, "Beautiful. How was yours, Ann?")
    return hike
}

private suspend fun ParleyClient.shows(id: String, text: String) = timeline(id).first { state ->
    state.rows.any { it.message != null && it.text == text }
}
