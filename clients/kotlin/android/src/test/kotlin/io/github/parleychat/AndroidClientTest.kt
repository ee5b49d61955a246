package io.github.parleychat

import org.junit.Assert.assertEquals
import org.junit.Assert.assertNotEquals
import org.junit.Assert.assertTrue
import org.junit.Test
import org.junit.runner.RunWith
import org.robolectric.RobolectricTestRunner
import org.robolectric.RuntimeEnvironment
import org.robolectric.annotation.Config
import java.io.File

@RunWith(RobolectricTestRunner::class)
@Config(sdk = [35], manifest = Config.NONE)
class AndroidClientTest : ClientContract() {
    private val context get() = RuntimeEnvironment.getApplication()

    override suspend fun open(
        store: String,
        url: String,
        options: ClientOptions,
        token: suspend () -> String,
    ) = Parley.open(context, url, "../$store", options, token = token)

    @Test fun storesAreWhereBackupsDoNotLook() =
        test {
            val ann = online("ann")
            assertEquals("android", ann.devices().single().platform)
            ann.close()
            val databases =
                context.dataDir
                    .walk()
                    .filter { it.extension == "db" }
                    .toList()
            assertTrue(databases.isNotEmpty())
            for (file in databases) assertEquals(File(context.noBackupFilesDir, "parley"), file.parentFile?.parentFile)
            Parley.erase(context, "../ann")
            assertNotEquals(ann.device, online("ann").device)
        }
}
