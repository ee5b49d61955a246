package io.github.parleychat

import io.github.parleychat.internal.describePush
import io.github.parleychat.internal.eraseDirectory
import okhttp3.OkHttpClient
import java.io.File

/** The entry point on the JVM. */
public object Parley {
    /**
     * Opens a client, and starts to connect. It does not wait for a connection.
     *
     * @param url The server, such as `wss://chat.example.com/ws`.
     * @param directory Holds one user's stores, and is created if it is missing. Keep it out of backups.
     * @param httpClient The basis for the socket and for file transfers, for a proxy or pinned certificates.
     * @param token Returns the token to log in with. It is called before each connection, and again later if it throws.
     */
    public suspend fun open(
        url: String,
        directory: File,
        options: ClientOptions = ClientOptions(),
        httpClient: OkHttpClient? = null,
        token: suspend () -> String,
    ): ParleyClient = ParleyClient.open(url, directory, options, httpClient, token)

    /** Deletes the stores in a directory that no client has open, such as damaged ones. */
    public suspend fun erase(directory: File): Unit = eraseDirectory(directory)

    /**
     * Returns what to display for the data of a push message, or null if it is not Parley's. It opens no store and no connection.
     *
     * @param texts Replacements for the server's English wording.
     */
    public suspend fun notificationOf(
        data: Map<String, String>,
        texts: NotificationTexts? = null,
    ): PushNotification? = describePush(data, texts)
}
