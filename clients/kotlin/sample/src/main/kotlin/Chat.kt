package com.example.chat

import androidx.compose.foundation.*
import androidx.compose.foundation.layout.*
import androidx.compose.foundation.lazy.*
import androidx.compose.material.icons.Icons
import androidx.compose.material.icons.filled.*
import androidx.compose.material3.*
import androidx.compose.material3.MaterialTheme.shapes
import androidx.compose.material3.MaterialTheme.typography
import androidx.compose.runtime.*
import androidx.compose.runtime.saveable.rememberSaveable
import androidx.compose.ui.*
import androidx.compose.ui.graphics.Color
import androidx.compose.ui.unit.dp
import io.github.parleychat.*
import kotlinx.coroutines.*
import kotlinx.coroutines.flow.*
import java.io.File

/** Whether the user can see the screen, which stays composed in the background. */
val inForeground = MutableStateFlow(false)

@OptIn(ExperimentalMaterial3Api::class)
@Composable
fun Chat(client: ParleyClient, chat: Conversation, onBack: () -> Unit) = Column {
    val snackbar = remember { SnackbarHostState() }
    val screen = rememberCoroutineScope()
    val showError = CoroutineExceptionHandler { _, e -> screen.launch { snackbar.showSnackbar("Failed: ${e.message}") } }
    val calls = remember { screen + SupervisorJob(screen.coroutineContext.job) + showError }
    TopAppBar({ Text(chat.name, maxLines = 1) }, navigationIcon = { IconButton(onBack) { Icon(Icons.Default.ArrowBack, "Back") } })
    Box(Modifier.weight(1f).background(Color(0xFFEFEDE6))) { Messages(client, chat.id, calls) }
    SnackbarHost(snackbar)
    Composer(client, chat.id, calls)
}

@Composable
private fun Messages(client: ParleyClient, id: String, calls: CoroutineScope) {
    val timeline by produceState<TimelineState?>(null) { calls.launch { client.timeline(id).collect { value = it } } }
    LazyColumn(Modifier.fillMaxSize(), reverseLayout = true) {
        val state = timeline ?: return@LazyColumn
        if (!state.hasNewer) item("end") { Spacer(Modifier.height(6.dp)) } // keeps the list at the newest message
        items(state.rows.asReversed(), key = { it.key }) { row ->
            Bubble(client, id, row) { draft -> calls.launch { client.resend(draft.id) } }
            LaunchedEffect(state.from, state.to) {
                if (row == state.rows.first() && state.hasOlder) calls.launch { client.loadOlder(id) }
                inForeground.first { it }
                if (row == state.rows.last()) calls.launch { if (state.hasNewer) client.loadNewer(id) else client.markRead(id, state.to) }
            }
        }
    }
}

@Composable
private fun Bubble(client: ParleyClient, id: String, row: TimelineRow, onRetry: (Draft) -> Unit) {
    if (row.withheld != null || row.message?.kind == MessageKind.SYSTEM) return
    val failed = row.draft?.takeIf { it.status == DraftStatus.FAILED }
    val status = listOfNotNull(row.message?.at?.clock ?: "Sending…", row.tick?.name?.lowercase()).joinToString(" · ")
    val color = if (row.own) colors.primaryContainer else colors.surface
    Box(Modifier.fillMaxWidth().padding(12.dp, 3.dp), if (row.own) Alignment.TopEnd else Alignment.TopStart) {
        Column(Modifier.widthIn(max = 280.dp).background(color, shapes.large).padding(10.dp, 8.dp), Arrangement.spacedBy(4.dp)) {
            if (!row.own) Text(row.senderName, color = colors.primary, style = typography.labelLarge)
            for (file in row.attachments) if (file.kind == AttachmentKind.IMAGE) Photo(client, id, file) else Text(file.name)
            if (row.text.isNotEmpty() || row.attachments.isEmpty()) Text(row.text.ifEmpty { "Deleted or unavailable" })
            if (failed == null) Text(status, Modifier.align(Alignment.End), colors.onSurfaceVariant, style = typography.labelSmall)
            if (failed != null) TextButton({ onRetry(failed) }) { Text("Not sent. Retry", color = colors.error) }
        }
    }
}

@Composable
private fun Photo(client: ParleyClient, id: String, photo: Attachment) {
    val connection by client.connection.collectAsState() // a failed download is tried again after a reconnect
    val file by produceState<File?>(null, photo.media, connection.status) {
        runCatching { client.download(id, photo.media) }.onSuccess { value = it.file }
    }
    val ratio = (photo.width ?: 1).toFloat() / maxOf(photo.height ?: 1, 1)
    Surface(Modifier.aspectRatio(ratio.coerceIn(0.6f, 2f)), shapes.medium, Color.LightGray) { file?.let { Picture(it, photo.name) } }
}

@Composable
private fun Composer(client: ParleyClient, id: String, calls: CoroutineScope) {
    var text by rememberSaveable { mutableStateOf("") }
    val pickPhoto = rememberPhotoPicker(calls) { jpeg, width, height ->
        client.sendFile(id, jpeg, name = "photo.jpg", type = "image/jpeg", width = width, height = height)
    }
    fun send(typed: String) = calls.launch(start = CoroutineStart.UNDISPATCHED) {
        text = ""
        runCatching { client.send(id, typed) }.onFailure { text = typed + text }.getOrThrow()
    }
    Row(Modifier.padding(4.dp, 8.dp), Arrangement.spacedBy(4.dp), Alignment.CenterVertically) {
        IconButton(pickPhoto) { Icon(Icons.Default.Add, "Send a photo") }
        val field = Modifier.weight(1f)
        OutlinedTextField(text, { text = it }, field, placeholder = { Text("Message") }, maxLines = 5, shape = shapes.extraLarge)
        FilledIconButton({ send(text) }, enabled = text.isNotBlank()) { Icon(Icons.Default.Send, "Send") }
    }
}
