package io.github.parleychat

import io.github.parleychat.internal.Inputs
import io.github.parleychat.internal.json
import okio.ByteString.Companion.toByteString
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Assert.assertNull
import org.junit.Assert.assertTrue
import org.junit.Test
import kotlin.concurrent.thread

class InputsTest {
    private val inputs = Inputs()

    @Test(timeout = 120_000)
    fun socketReaderWaitsWhileTheQueueIsFull() {
        for (release in listOf({ inputs.poll() }, { inputs.close() })) {
            inputs.add { json(ByteArray(16 shl 20).toByteString()) }
            val reader = thread { inputs.awaitSpace() }
            while (reader.isAlive && reader.state != Thread.State.WAITING) Thread.yield()
            assertEquals(Thread.State.WAITING, reader.state)
            release()
            reader.join()
        }
    }

    @Test(timeout = 120_000)
    fun timerIsReplacedAndCloseDropsInput() {
        inputs.wakeAfter(Long.MAX_VALUE)
        inputs.wakeAfter(1)
        assertTrue(inputs.await())
        inputs.close()
        inputs.add { json("late") }
        assertFalse(inputs.await())
        assertNull(inputs.poll())
    }
}
