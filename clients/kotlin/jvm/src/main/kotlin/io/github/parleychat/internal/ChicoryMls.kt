package io.github.parleychat.internal

import com.dylibso.chicory.runtime.ByteBufferMemory
import com.dylibso.chicory.runtime.HostFunction
import com.dylibso.chicory.runtime.ImportValues
import com.dylibso.chicory.runtime.Instance
import com.dylibso.chicory.wasm.types.FunctionType
import com.dylibso.chicory.wasm.types.ValType
import io.github.parleychat.mls.MlsModule
import okio.ByteString
import okio.ByteString.Companion.toByteString

/** The MLS module compiled to classes, for a JVM without libparley_mls. It is too slow without a JIT compiler. */
internal class ChicoryMls : Mls {
    private val random =
        HostFunction("host", "random", FunctionType.of(listOf(ValType.I32, ValType.I32), emptyList())) { instance, args ->
            instance.memory().write(args[0].toInt(), ByteArray(args[1].toInt()).also(secureRandom::nextBytes))
            null
        }

    private val instance =
        Instance
            .builder(MlsModule.load())
            .withMachineFactory(MlsModule::create)
            .withMemoryFactory(::ByteBufferMemory)
            .withImportValues(ImportValues.builder().addFunction(random).build())
            .build()

    override fun call(request: ByteString): ByteString {
        val memory = instance.memory()
        memory.write(instance.export("reserve").apply(request.size.toLong())[0].toInt(), request.toByteArray())
        val address = instance.export("run").apply()[0].toInt()
        return memory.readBytes(address + Int.SIZE_BYTES, memory.readInt(address)).toByteString()
    }

    override fun close() = Unit
}
