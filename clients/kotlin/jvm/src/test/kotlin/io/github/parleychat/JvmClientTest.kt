package io.github.parleychat

import java.io.File

class JvmClientTest : ClientContract() {
    override suspend fun open(
        store: String,
        url: String,
        options: ClientOptions,
        token: suspend () -> String,
    ) = Parley.open(url, File(folder.root, "my stores/$store"), options, token = token)
}
