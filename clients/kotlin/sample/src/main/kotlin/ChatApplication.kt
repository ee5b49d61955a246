package com.example.chat

import android.app.Application
import androidx.lifecycle.*
import io.github.parleychat.*
import kotlinx.coroutines.*

class ChatApplication : Application() {
    val scope = MainScope()
    val client = scope.async(start = CoroutineStart.LAZY) {
        Parley.open(applicationContext, BuildConfig.PARLEY_URL) { BuildConfig.PARLEY_TOKEN } // an app asks its backend
    }

    override fun onCreate() {
        super.onCreate()
        val observer = LifecycleEventObserver { _, event ->
            if (event == Lifecycle.Event.ON_START) scope.launch { runCatching { client.await().resume() } }
            if (event == Lifecycle.Event.ON_STOP) scope.launch { runCatching { client.await().pause() } }
            if (event == Lifecycle.Event.ON_STOP) sendInBackground(this)
        }
        ProcessLifecycleOwner.get().lifecycle.addObserver(observer)
    }
}
