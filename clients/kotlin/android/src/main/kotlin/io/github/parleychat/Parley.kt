package io.github.parleychat

import android.app.Application
import android.content.Context
import io.github.parleychat.internal.describePush
import io.github.parleychat.internal.eraseDirectory
import io.github.parleychat.internal.isInBackground
import io.github.parleychat.internal.repairDirectory
import io.github.parleychat.internal.resumeWithFirstActivity
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.withContext
import okhttp3.OkHttpClient
import okio.ByteString.Companion.encodeUtf8
import java.io.File

/** The entry point on Android. The stores are in `Context.noBackupFilesDir`, which backups and device transfers leave out. */
public object Parley {
    /**
     * Opens a client, and starts to connect. It does not wait for a connection, and does not keep [context].
     *
     * In the background, as when a push starts the process, the client opens paused, and resumes with the first activity or at
     * [ParleyClient.resume]. Set [ClientOptions.paused] to decide that yourself.
     *
     * @param url The server, such as `wss://chat.example.com/ws`.
     * @param store Names the stores, which belong to one user. An app with several accounts passes a name for each, such as the user's ID.
     * @param httpClient The basis for the socket and for file transfers, for a proxy or pinned certificates.
     * @param token Returns the token to log in with. It is called before each connection, and again later if it throws.
     */
    public suspend fun open(
        context: Context,
        url: String,
        store: String = DEFAULT_STORE,
        options: ClientOptions = ClientOptions(),
        httpClient: OkHttpClient? = null,
        token: suspend () -> String,
    ): ParleyClient {
        val paused = options.paused ?: isInBackground()
        val client = ParleyClient.open(url, directoryOf(context, store), options.copy(paused = paused), httpClient, token)
        val application = context.applicationContext as? Application
        if (paused && options.paused == null && application != null) resumeWithFirstActivity(application, client)
        return client
    }

    /** Deletes stores that no client has open: for logging out when [open] fails. Pass the values that [open] gets. */
    public suspend fun erase(
        context: Context,
        store: String = DEFAULT_STORE,
        options: ClientOptions = ClientOptions(),
    ): Unit = eraseDirectory(directoryOf(context, store), options)

    /**
     * Call it after [FailureCode.STORE_BROKEN], while no client is open, with the values that [open] gets. It replaces damaged
     * databases with empty ones, keeps the outbox if that is readable, and returns the files that it replaced.
     */
    public suspend fun repair(
        context: Context,
        store: String = DEFAULT_STORE,
        options: ClientOptions = ClientOptions(),
    ): List<File> = repairDirectory(directoryOf(context, store), options)

    /**
     * Returns what to display for the data of a push message, or null if it is not Parley's. It opens no store and no connection.
     *
     * @param texts Replacements for the server's English wording.
     */
    public suspend fun notificationOf(
        data: Map<String, String>,
        texts: NotificationTexts? = null,
    ): PushNotification? = describePush(data, texts)

    /** The hash makes any text a safe file name. Asking for `noBackupFilesDir` can create it, so that is not done on the caller's thread. */
    private suspend fun directoryOf(
        context: Context,
        store: String,
    ): File = withContext(Dispatchers.IO) { File(context.noBackupFilesDir, "parley/${store.encodeUtf8().sha256().hex()}") }

    private const val DEFAULT_STORE = "default"
}
