// Parley's MLS module, translated from WebAssembly to C. clients/mls/crate/src/abi.rs describes its requests and responses.
//
// Instances share nothing, so different threads may use different instances at once. An instance may move between
// threads, but only one may use it at a time. The library installs no signal handler and never ends the process.
#ifndef PARLEY_MLS_H
#define PARLEY_MLS_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct parley_mls parley_mls;

typedef struct {
  // NULL on success. Otherwise a static text that says why the module trapped.
  const char *error;
  // Valid until the instance's next call, or until it is closed.
  const uint8_t *data;
  size_t size;
} parley_mls_response;

// Returns an empty instance, or NULL if there is not enough memory.
parley_mls *parley_mls_open(void);

// Runs one request. A trap leaves the instance's state undefined, so all its later calls return the same error.
parley_mls_response parley_mls_call(parley_mls *mls, const void *request, size_t size);

// Frees an instance. Its memory, which holds keys, goes back to the kernel and not to the heap. It accepts NULL.
void parley_mls_close(parley_mls *mls);

#ifdef __cplusplus
}
#endif

#endif
