package com.example.chat

import android.app.*
import android.content.Intent
import android.os.Bundle
import android.util.Log
import com.google.firebase.messaging.*
import io.github.parleychat.*
import kotlinx.coroutines.*
import kotlinx.coroutines.tasks.await

fun registerForPush(app: ChatApplication) = app.scope.launch {
    runCatching {
        app.client.await().push.set(FirebaseMessaging.getInstance().token.await(), PushProvider.FCM, dataOnly = true)
    }.onFailure { Log.w("Chat", "no push notifications; is Firebase set up in the app and on the server?", it) }
}

class PushService : FirebaseMessagingService() {
    private val app get() = application as ChatApplication

    override fun onNewToken(token: String) {
        registerForPush(app)
    }

    override fun onMessageReceived(message: RemoteMessage) {
        val push = runBlocking { app.client.await().readNotification(message.data) } ?: return // not Parley's
        val manager = getSystemService(NotificationManager::class.java)
        val shown = manager.activeNotifications.find { it.tag == push.tag }?.notification?.extras?.getLong("seq") ?: 0
        if (shown > push.seq) return // FCM can reorder messages
        if (push.action == NotificationAction.REMOVE) manager.cancel(push.tag, 0)
        if (push.action == NotificationAction.SHOW) show(manager, push)
    }

    private fun show(manager: NotificationManager, push: PushNotification) {
        manager.createNotificationChannel(NotificationChannel("messages", "Messages", NotificationManager.IMPORTANCE_HIGH))
        val open = Intent(push.tag, null, this, MainActivity::class.java).putExtra("conversation", push.conversation)
        open.addFlags(Intent.FLAG_ACTIVITY_CLEAR_TOP)
        val notification = Notification.Builder(this, "messages")
            .setSmallIcon(android.R.drawable.stat_notify_chat)
            .setContentTitle(push.title)
            .setContentText(push.body)
            .setContentIntent(PendingIntent.getActivity(this, 0, open, PendingIntent.FLAG_IMMUTABLE))
            .addExtras(Bundle().apply { putLong("seq", push.seq) })
        manager.notify(push.tag, 0, notification.build())
    }
}
