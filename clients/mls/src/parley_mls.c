// Passes requests to the generated module, and supplies its one import.
#define _DEFAULT_SOURCE
#include "include/parley_mls.h"

#include <stdlib.h>
#include <unistd.h>

#include "parley_module.h"

struct parley_mls {
  w2c_parleymls module;
  const char *error;
};

typedef struct {
  w2c_parleymls *module;
  const void *request;
  size_t size;
  parley_mls_response response;
} exchange;

// Returns a range of the module's memory, or traps. The pointer is valid until the module runs again.
static uint8_t *range(w2c_parleymls *module, uint64_t address, uint32_t size) {
  wasm_rt_memory_t *memory = w2c_parleymls_memory(module);
  if (address + size > memory->size) wasm_rt_trap(WASM_RT_TRAP_OOB);
  return memory->data + address;
}

void w2c_host_random(struct w2c_host *host, uint32_t address, uint32_t size) {
  uint8_t *buffer = range((w2c_parleymls *)host, address, size);
#if defined(__APPLE__) || defined(__ANDROID__)
  // The system's secure generator, which cannot fail. iOS and Android 8 do not offer getentropy.
  arc4random_buf(buffer, size);
#else
  const uint32_t part_max = 256;
  for (uint32_t done = 0; done < size; done += part_max) {
    uint32_t part = size - done < part_max ? size - done : part_max;
    if (getentropy(buffer + done, part) != 0) wasm_rt_trap(PARLEY_TRAP_NO_RANDOM);
  }
#endif
}

static void instantiate(void *module) {
  wasm2c_parleymls_instantiate(module, (struct w2c_host *)module);
}

static void run(void *argument) {
  exchange *call = argument;
  if (call->size > INT32_MAX) wasm_rt_trap(PARLEY_TRAP_NO_MEMORY);
  uint32_t size = (uint32_t)call->size;
  uint64_t address = w2c_parleymls_reserve(call->module, size);
  if (size > 0) memcpy(range(call->module, address, size), call->request, size);

  address = w2c_parleymls_run(call->module);
  memcpy(&size, range(call->module, address, sizeof size), sizeof size);
  call->response.data = range(call->module, address + sizeof size, size);
  call->response.size = size;
}

parley_mls *parley_mls_open(void) {
  parley_mls *mls = calloc(1, sizeof *mls);
  if (mls != NULL && parley_rt_catch(instantiate, &mls->module) == NULL) return mls;
  parley_mls_close(mls);
  return NULL;
}

parley_mls_response parley_mls_call(parley_mls *mls, const void *request, size_t size) {
  exchange call = {.module = &mls->module, .request = request, .size = size};
  if (mls->error == NULL) mls->error = parley_rt_catch(run, &call);
  call.response.error = mls->error;
  return call.response;
}

void parley_mls_close(parley_mls *mls) {
  if (mls == NULL) return;
  wasm2c_parleymls_free(&mls->module);
  free(mls);
}
