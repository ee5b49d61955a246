package io.github.parleychat

import io.github.parleychat.internal.ChicoryMls
import io.github.parleychat.internal.NativeMls
import okio.buffer
import okio.sink
import okio.source
import java.lang.management.ManagementFactory

/** Serves a "native" or "chicory" instance to the benchmark, as clients/mls/test/pipe.c does. It counts this thread's CPU time. */
fun main(args: Array<String>) {
    val mls by lazy { if (args.single() == "native") NativeMls() else ChicoryMls() }
    val threads = ManagementFactory.getThreadMXBean()
    val input = System.`in`.source().buffer()
    val output = System.out.sink().buffer()
    while (!input.exhausted()) {
        val request = input.readByteString(input.readIntLe().toLong())
        val start = threads.currentThreadCpuTime
        val response = mls.call(request)
        val microseconds = (threads.currentThreadCpuTime - start) / 1000
        output.writeIntLe(response.size).writeIntLe(microseconds.toInt())
        output.write(response).flush()
    }
}
