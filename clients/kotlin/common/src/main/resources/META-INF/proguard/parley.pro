# R8 reads these rules from the jar.

# libparley_mls exports these methods by name.
-keep class io.github.parleychat.internal.NativeMls { native <methods>; }

# Only parley-jvm has this class. It loads MlsModule.meta from its own package.
-keepnames class io.github.parleychat.mls.MlsModule

# These methods are compiled from optimized WebAssembly. R8 takes longer if it inlines them.
-keep,allowshrinking,allowobfuscation class io.github.parleychat.mls.MlsModuleMachineFuncGroup* { *; }

# QuickJS's native code finds these by name. quickjs-kt-android keeps only some of them.
-keep class com.dokar.quickjs.** { *; }
-keep class kotlin.Unit { *; }
-keep class kotlin.UByteArray { *; }

# Chicory's annotations and optional paths for newer Java versions, which Parley does not use.
-dontwarn com.google.errorprone.annotations.**
-dontwarn java.lang.System$Logger*
