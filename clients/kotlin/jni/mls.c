// The native methods of io.github.parleychat.internal.NativeMls, which serializes the calls and never passes a freed handle.
#include <jni.h>

#include "parley_mls.h"

#define METHOD(name) JNICALL Java_io_github_parleychat_internal_NativeMls_##name
#define UNUSED __attribute__((unused))

JNIEXPORT jlong METHOD(nativeOpen)(UNUSED JNIEnv *env, UNUSED jobject self) {
  return (jlong)(intptr_t)parley_mls_open();
}

// Whenever it returns NULL, an exception is pending.
JNIEXPORT jbyteArray METHOD(nativeCall)(JNIEnv *env, UNUSED jobject self, jlong handle, jbyteArray request) {
  jsize size = (*env)->GetArrayLength(env, request);
  jbyte *bytes = (*env)->GetByteArrayElements(env, request, NULL);
  if (bytes == NULL) return NULL;
  parley_mls_response response = parley_mls_call((parley_mls *)(intptr_t)handle, bytes, (size_t)size);
  (*env)->ReleaseByteArrayElements(env, request, bytes, JNI_ABORT);

  if (response.error != NULL) {
    jclass exception = (*env)->FindClass(env, "java/lang/IllegalStateException");
    if (exception != NULL) (*env)->ThrowNew(env, exception, response.error);
    return NULL;
  }
  jbyteArray result = (*env)->NewByteArray(env, (jsize)response.size);
  if (result != NULL) (*env)->SetByteArrayRegion(env, result, 0, (jsize)response.size, (const jbyte *)response.data);
  return result;
}

JNIEXPORT void METHOD(nativeClose)(UNUSED JNIEnv *env, UNUSED jobject self, jlong handle) {
  parley_mls_close((parley_mls *)(intptr_t)handle);
}
