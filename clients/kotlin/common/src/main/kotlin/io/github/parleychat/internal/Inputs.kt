package io.github.parleychat.internal

import kotlinx.serialization.json.JsonElement
import java.util.concurrent.TimeUnit
import java.util.concurrent.locks.ReentrantLock
import kotlin.concurrent.withLock

/** The core's input queue and its one timer. Any thread may add to it. */
internal class Inputs {
    private val lock = ReentrantLock()
    private val added = lock.newCondition()
    private val drained = lock.newCondition()
    private val queue = ArrayDeque<Outgoing>()
    private var size = 0L
    private var wakeAt: Long? = null
    private var closed = false

    /** Queues an input without blocking. After [close], it is dropped. */
    fun add(input: Encoder.() -> JsonElement) {
        val reply = Outgoing { fields("value" to input()) }
        lock.withLock {
            if (closed) return
            queue.addLast(reply)
            size += reply.size
            added.signal()
        }
    }

    /** Blocks while the queue is full. A socket's reader calls it, which makes the server wait too. */
    fun awaitSpace() {
        lock.withLock { while (size >= SIZE_MAX) drained.awaitUninterruptibly() }
    }

    /** Removes the oldest input, and returns it as the reply to `next`. */
    fun poll(): Outgoing? =
        lock.withLock {
            queue.removeFirstOrNull()?.also {
                size -= it.size
                if (size < SIZE_MAX) drained.signalAll()
            }
        }

    fun wakeAfter(milliseconds: Long) {
        lock.withLock { wakeAt = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(milliseconds.coerceIn(0, Int.MAX_VALUE.toLong())) }
    }

    /** Blocks until there is input or the timer is due. Returns false after [close]. */
    fun await(): Boolean {
        lock.withLock {
            while (!closed && queue.isEmpty()) {
                val left = wakeAt?.minus(System.nanoTime())
                if (left == null) {
                    added.await()
                } else if (left > 0) {
                    added.awaitNanos(left)
                } else {
                    wakeAt = null
                    break
                }
            }
            return !closed
        }
    }

    fun close() {
        lock.withLock {
            closed = true
            queue.clear()
            size = 0
            added.signal()
            drained.signalAll()
        }
    }

    private val Outgoing.size: Int get() = text.length + side.size

    private companion object {
        const val SIZE_MAX = 16 shl 20
    }
}
