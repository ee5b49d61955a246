package com.example.chat

import android.Manifest
import android.os.Bundle
import androidx.activity.*
import androidx.activity.compose.*
import androidx.compose.foundation.layout.*
import androidx.compose.material3.Text
import androidx.compose.runtime.*
import androidx.compose.runtime.saveable.rememberSaveable
import androidx.compose.ui.Modifier
import androidx.lifecycle.*
import io.github.parleychat.ParleyClient

class MainActivity : ComponentActivity() {
    override fun onCreate(savedInstanceState: Bundle?) {
        super.onCreate(savedInstanceState)
        enableEdgeToEdge()
        val app = application as ChatApplication
        requestPermissions(arrayOf(Manifest.permission.POST_NOTIFICATIONS), 0)
        registerForPush(app)
        lifecycle.addObserver(LifecycleEventObserver { _, event -> inForeground.value = event == Lifecycle.Event.ON_RESUME })
        setContent {
            val opened by produceState<Result<ParleyClient>?>(null) { value = runCatching { app.client.await() } }
            var openId by rememberSaveable { mutableStateOf(intent.getStringExtra("conversation")) }
            BackHandler(openId != null) { openId = null }
            Box(Modifier.safeDrawingPadding()) {
                opened?.getOrNull()?.let { client -> ChatApp(client, openId) { openId = it } }
                opened?.exceptionOrNull()?.let { Text("Cannot open the chat: ${it.message}") }
            }
        }
    }
}
