package com.example.chat

import androidx.compose.runtime.*
import androidx.compose.ui.*
import androidx.compose.ui.semantics.*
import androidx.compose.ui.text.AnnotatedString
import androidx.compose.ui.unit.Density
import io.github.parleychat.ParleyClient
import kotlinx.coroutines.*
import java.io.File
import kotlin.coroutines.CoroutineContext
import kotlin.time.Duration.Companion.minutes

/** Shows the sample at a phone's size, and operates it through its accessibility tree. */
@OptIn(ExperimentalComposeUiApi::class)
class Screen(client: ParleyClient, context: CoroutineContext) : AutoCloseable {
    private var nanos = 0L
    private val scene = ImageComposeScene(780, 1688, Density(2f), context) {
        var openId by remember { mutableStateOf<String?>(null) }
        ChatApp(client, openId) { openId = it }
    }

    private val nodes get() = scene.roots.flatMap { it.semanticsOwner.getAllSemanticsNodes(mergingEnabled = true) }

    private val SemanticsConfiguration.labels
        get() = getOrNull(SemanticsProperties.Text).orEmpty().map { it.text } + getOrNull(SemanticsProperties.ContentDescription).orEmpty()

    /** Each frame is a second later, which finishes the animations. */
    private suspend fun frame(): org.jetbrains.skia.Image {
        delay(100)
        nanos += 1_000_000_000
        return scene.render(nanos)
    }

    /** Waits until an element has a text or a description that ends with [label]. */
    suspend fun find(label: String, meanwhile: () -> Unit = {}): SemanticsNode = withTimeoutOrNull(2.minutes) {
        var found: SemanticsNode? = null
        while (found == null) {
            meanwhile()
            repeat(3) { frame().close() } // a scroll is an animation, which the next one would cancel
            found = nodes.find { node -> SemanticsProperties.Disabled !in node.config && node.config.labels.any { it.endsWith(label) } }
        }
        found
    } ?: error("the screen lacks \"$label\"; it shows ${nodes.flatMap { it.config.labels }}")

    suspend fun click(label: String) =
        generateSequence(find(label)) { it.parent }.firstNotNullOf { it.config.getOrNull(SemanticsActions.OnClick)?.action }()

    fun type(text: String) = nodes.firstNotNullOf { it.config.getOrNull(SemanticsActions.SetText)?.action }(AnnotatedString(text))

    fun scrollBack() = nodes.firstNotNullOf { it.config.getOrNull(SemanticsActions.ScrollBy)?.action }(0f, 3000f)

    suspend fun save(file: File) {
        repeat(3) { frame().close() }
        file.writeBytes(checkNotNull(frame().encodeToData()).bytes)
    }

    override fun close() = scene.close()
}
