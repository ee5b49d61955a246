package io.github.parleychat

import android.app.Activity
import android.app.ActivityManager
import android.app.ActivityManager.RunningAppProcessInfo
import android.os.Build
import android.os.Process
import kotlinx.coroutines.flow.first
import org.junit.Assert.assertEquals
import org.junit.Assert.assertNotEquals
import org.junit.Assert.assertTrue
import org.junit.Before
import org.junit.Test
import org.junit.runner.RunWith
import org.robolectric.Robolectric
import org.robolectric.RobolectricTestRunner
import org.robolectric.RuntimeEnvironment
import org.robolectric.Shadows.shadowOf
import org.robolectric.annotation.Config
import org.robolectric.shadows.ShadowSystemClock
import org.robolectric.util.ReflectionHelpers
import java.io.File
import java.time.Duration
import java.util.concurrent.Executors
import java.util.concurrent.TimeUnit

@RunWith(RobolectricTestRunner::class)
@Config(sdk = [35], manifest = Config.NONE)
class AndroidClientTest : ClientContract() {
    private val context get() = RuntimeEnvironment.getApplication()

    private val clock = Executors.newSingleThreadScheduledExecutor()

    /** Robolectric's clock stands still, and the core's timers follow it. */
    @Before fun startClock() {
        clock.scheduleWithFixedDelay({ ShadowSystemClock.advanceBy(Duration.ofMillis(10)) }, 0, 10, TimeUnit.MILLISECONDS)
    }

    override fun stop() {
        super.stop()
        clock.shutdown()
    }

    override suspend fun open(
        store: String,
        url: String,
        options: ClientOptions,
        token: suspend () -> String,
    ) = Parley.open(context, url, "../$store", options, token = token)

    @Test fun android8HasEncryption() =
        test {
            ReflectionHelpers.setStaticField(Build.VERSION::class.java, "SDK_INT", Build.VERSION_CODES.O_MR1)
            try {
                val ann = online("ann", encryption = null)
                val group = ann.createGroup("secret", emptyList(), encrypted = true)
                ann.send(group.id, "hello")
                ann.conversationLists().first { it.singleOrNull()?.preview?.text == "hello" }
            } finally {
                ReflectionHelpers.setStaticField(Build.VERSION::class.java, "SDK_INT", Build.VERSION_CODES.VANILLA_ICE_CREAM)
            }
        }

    @Test fun opensPausedUntilAnActivityStarts() =
        test {
            val process = RunningAppProcessInfo(context.packageName, Process.myPid(), null)
            process.importance = RunningAppProcessInfo.IMPORTANCE_SERVICE
            shadowOf(context.getSystemService(ActivityManager::class.java)).setProcesses(listOf(process))
            val worker = open("bob", server.url, ClientOptions(encryption = false, paused = false)) { server.token("bob") }
            val ann = open("ann", server.url, ClientOptions(encryption = false)) { server.token("ann") }
            try {
                worker.connection.first { it.status == ConnectionStatus.ONLINE }
                assertTrue(ann.connection.value.paused)
                Robolectric
                    .buildActivity(Activity::class.java)
                    .create()
                    .start()
                    .resume()
                ann.connection.first { it.status == ConnectionStatus.ONLINE }
            } finally {
                worker.close()
                ann.close()
            }
        }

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
