package io.github.parleychat

import org.junit.Assert.assertEquals
import org.junit.Test
import java.io.File
import java.nio.file.Files
import java.nio.file.attribute.PosixFilePermissions

class JvmClientTest : ClientContract() {
    override suspend fun open(
        store: String,
        url: String,
        options: ClientOptions,
        token: suspend () -> String,
    ) = Parley.open(url, File(folder.root, "my stores/$store"), options, token = token)

    @Test fun otherUsersCannotReadTheStores() =
        test {
            online("ann")
            val permissions = Files.getPosixFilePermissions(File(folder.root, "my stores/ann").toPath())
            assertEquals("rwx------", PosixFilePermissions.toString(permissions))
        }
}
