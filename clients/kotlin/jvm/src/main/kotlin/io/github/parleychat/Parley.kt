package io.github.parleychat

import io.github.parleychat.internal.describePush
import io.github.parleychat.internal.eraseDirectory
import io.github.parleychat.internal.repairDirectory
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

    /** Deletes stores that no client has open: for logging out when [open] fails. Pass the values that [open] gets. */
    public suspend fun erase(
        directory: File,
        options: ClientOptions = ClientOptions(),
    ): Unit = eraseDirectory(directory, options)

    /**
     * Call it after [FailureCode.STORE_BROKEN], while no client is open, with the values that [open] gets. It replaces damaged
     * databases with empty ones, keeps the outbox if that is readable, and returns the files that it replaced.
     */
    public suspend fun repair(
        directory: File,
        options: ClientOptions = ClientOptions(),
    ): List<File> = repairDirectory(directory, options)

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
