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

/** An instance of the MLS module, which the build compiles from WebAssembly to classes. */
internal class Mls {
    private val random =
        HostFunction("host", "random", FunctionType.of(listOf(ValType.I32, ValType.I32), emptyList())) { instance, args ->
            instance.memory().write(args[0].toInt(), ByteArray(args[1].toInt()).also(secureRandom::nextBytes))
            null
        }

    private val instance =
        Instance
            .builder(MlsModule.load())
            .withMachineFactory(MlsModule::create)
            .withMemoryFactory(::ByteBufferMemory) // ByteArrayMemory needs VarHandle, which Android has only from API 33.
            .withImportValues(ImportValues.builder().addFunction(random).build())
            .build()

    /** Throws if the module traps. */
    fun call(request: ByteString): ByteString {
        val memory = instance.memory()
        memory.write(instance.export("reserve").apply(request.size.toLong())[0].toInt(), request.toByteArray())
        val address = instance.export("run").apply()[0].toInt()
        return memory.readBytes(address + Int.SIZE_BYTES, memory.readInt(address)).toByteString()
    }
}
