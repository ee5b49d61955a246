package io.github.parleychat.internal

import io.github.parleychat.ClientOptions
import io.github.parleychat.NotificationTexts
import io.github.parleychat.PushNotification
import io.github.parleychat.StaticCalls
import kotlinx.serialization.json.JsonObject
import java.io.File

internal suspend fun describePush(
    data: Map<String, String>,
    texts: NotificationTexts?,
): PushNotification? = withEngine { notificationOfCall(JsonObject(data.mapValues { json(it.value) }), texts) }

internal suspend fun eraseDirectory(
    directory: File,
    options: ClientOptions,
) = withEngine { eraseDirectoryCall(directory, options.markerDirectory) }

internal suspend fun repairDirectory(
    directory: File,
    options: ClientOptions,
): List<File> = withEngine { repairDirectoryCall(directory, options.markerDirectory, options.installation) }.map(::File)

/** Runs calls in an engine that opens no store and no connection. */
private suspend fun <T> withEngine(calls: suspend StaticCalls.() -> T): T {
    val bridge = Bridge(null) { error("no client is open") }
    try {
        return StaticCalls(bridge).calls()
    } finally {
        bridge.shutDown()
    }
}
