package com.example.chat

import androidx.compose.foundation.*
import androidx.compose.foundation.layout.*
import androidx.compose.foundation.lazy.*
import androidx.compose.foundation.shape.CircleShape
import androidx.compose.material3.*
import androidx.compose.runtime.*
import androidx.compose.ui.*
import androidx.compose.ui.graphics.Color
import androidx.compose.ui.text.style.TextOverflow
import androidx.compose.ui.unit.dp
import io.github.parleychat.*
import java.time.*
import java.time.format.*

val colors = lightColorScheme(Color(0xFF0D7764), primaryContainer = Color(0xFFD5F2E3), surface = Color.White)
val Conversation.name get() = peer?.run { name.ifEmpty { user } } ?: title
val Instant.clock: String get() = atZone(ZoneId.systemDefault()).format(DateTimeFormatter.ofLocalizedTime(FormatStyle.SHORT))

@Composable
fun ChatApp(client: ParleyClient, openId: String?, onOpen: (String?) -> Unit) = MaterialTheme(colors) {
    val conversations by remember(client) { client.conversationLists() }.collectAsState(emptyList())
    val open = conversations.find { it.id == openId }
    Surface(Modifier.fillMaxSize()) {
        if (open == null) ConversationList(conversations, onOpen) else key(open.id) { Chat(client, open) { onOpen(null) } }
    }
}

@OptIn(ExperimentalMaterial3Api::class)
@Composable
private fun ConversationList(conversations: List<Conversation>, onOpen: (String) -> Unit) = LazyColumn {
    item { TopAppBar({ Text("Chats") }) }
    items(conversations.filter { !it.archived }, key = { it.id }) { chat ->
        val preview = chat.preview?.run { text ?: caption ?: attachments?.firstOrNull()?.name }
        ListItem(
            modifier = Modifier.clickable { onOpen(chat.id) },
            headlineContent = { Text(chat.name, maxLines = 1, overflow = TextOverflow.Ellipsis) },
            supportingContent = { Text(preview.orEmpty(), maxLines = 1, overflow = TextOverflow.Ellipsis) },
            leadingContent = {
                Box(Modifier.size(48.dp).background(colors.primaryContainer, CircleShape), Alignment.Center) {
                    Text("${chat.name.find(Char::isLetter) ?: '#'}", color = colors.primary, style = MaterialTheme.typography.titleLarge)
                }
            },
            trailingContent = {
                Column(Modifier.heightIn(40.dp), Arrangement.spacedBy(6.dp), Alignment.End) {
                    Text(chat.active.clock)
                    if ((chat.totalUnread ?: 0) > 0) Badge(containerColor = colors.primary) { Text("${chat.totalUnread}") }
                }
            },
        )
    }
}
