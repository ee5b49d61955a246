// Tests the C module's traps, limits and threads. The hosts' conformance suites test MLS itself through it.
#include <assert.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "parley_mls.h"

enum { THREADS = 4, KEY_SIZE = 32, RESULT_OFFSET = 5 };

typedef struct {
  const void *data;
  uint32_t size;
} field;

static const uint8_t zeros[16];

// Runs an operation in the device's scope.
static parley_mls_response ask(parley_mls *mls, const char *operation, field first, field second) {
  const uint64_t now = 1800000000000;
  field fields[] = {{operation, strlen(operation)}, {zeros, 16}, {&now, 8}, first, second, {0}};
  uint8_t *request = malloc(256 + first.size + second.size);
  size_t size = 0;
  for (field *f = fields; f->data != NULL; f++) {
    memcpy(request + size, &f->size, 4);
    memcpy(request + size + 4, f->data, f->size);
    size += 4 + f->size;
  }
  parley_mls_response response = parley_mls_call(mls, request, size);
  free(request);
  return response;
}

static int succeeded(parley_mls_response response) {
  return response.error == NULL && response.data[0] == 0;
}

static parley_mls *open_device(uint8_t key[KEY_SIZE]) {
  parley_mls *mls = parley_mls_open();
  assert(mls != NULL);
  assert(succeeded(ask(mls, "load", (field){zeros, 8}, (field){0})));
  parley_mls_response response = ask(mls, "create_device", (field){"ann", 3}, (field){"0123456789abcdef", 16});
  assert(succeeded(response) && response.size == RESULT_OFFSET + KEY_SIZE);
  memcpy(key, response.data + RESULT_OFFSET, KEY_SIZE);
  return mls;
}

static int can_sign(parley_mls *mls) {
  const uint64_t count = 1;
  return succeeded(ask(mls, "key_packages", (field){&count, 8}, (field){zeros, 8}));
}

// The module panics while it reserves the space, before the request is read.
static const char *exceed_memory(parley_mls *mls) {
  return parley_mls_call(mls, zeros, 1 << 30).error;
}

static void malformed_requests_are_refused_without_a_trap(void) {
  uint8_t key[KEY_SIZE];
  parley_mls *mls = open_device(key);
  for (size_t size = 0; size <= 8; size++) {
    parley_mls_response response = parley_mls_call(mls, size == 0 ? NULL : "\xff\xff\xff\xffjunk", size);
    assert(response.error == NULL && response.data[0] != 0);
  }
  assert(can_sign(mls));
  parley_mls_close(mls);
}

static void state_survives_when_the_memory_moves(void) {
  uint8_t key[KEY_SIZE];
  parley_mls *mls = open_device(key);
  const size_t size = 20 << 20;
  void *large = calloc(size, 1);
  assert(parley_mls_call(mls, large, size).error == NULL);
  assert(can_sign(mls));
  free(large);
  parley_mls_close(mls);
}

static void *trap_beside_a_working_instance(void *key) {
  parley_mls *working = open_device(key);
  for (int i = 0; i < 100; i++) {
    parley_mls *broken = parley_mls_open();
    const char *error = exceed_memory(broken);
    assert(error != NULL && strstr(error, "panicked") != NULL);
    assert(ask(broken, "load", (field){zeros, 8}, (field){0}).error == error);
    parley_mls_close(broken);
    assert(can_sign(working));
  }
  return working;
}

static void a_trap_ends_only_its_instance_on_any_thread(void) {
  pthread_t threads[THREADS];
  uint8_t keys[THREADS][KEY_SIZE];
  pthread_attr_t small_stack;
  pthread_attr_init(&small_stack);
  assert(pthread_attr_setstacksize(&small_stack, 256 << 10) == 0);
  for (int i = 0; i < THREADS; i++) assert(pthread_create(&threads[i], &small_stack, trap_beside_a_working_instance, keys[i]) == 0);
  for (int i = 0; i < THREADS; i++) {
    void *moved;
    assert(pthread_join(threads[i], &moved) == 0);
    assert(can_sign(moved));
    assert(exceed_memory(moved) != NULL);
    assert(i == 0 || memcmp(keys[i], keys[i - 1], KEY_SIZE) != 0);
    parley_mls_close(moved);
  }
}

// It limits this process, so it runs last.
static void lack_of_memory_is_an_error_and_closing_frees_it(void) {
  enum { OPEN_MAX = 200 };
  assert(setrlimit(RLIMIT_AS, &(struct rlimit){1 << 30, 1 << 30}) == 0);
  parley_mls *all[OPEN_MAX];
  for (int round = 0; round < 2; round++) {
    for (int i = 0; i < OPEN_MAX; i++) all[i] = parley_mls_open();
    assert(all[1] != NULL && all[OPEN_MAX - 1] == NULL);
    assert(parley_mls_call(all[0], zeros, 100 << 20).error != NULL);
    assert(parley_mls_call(all[1], zeros, SIZE_MAX).error != NULL);
    for (int i = 0; i < OPEN_MAX; i++) parley_mls_close(all[i]);
  }
}

int main(void) {
  malformed_requests_are_refused_without_a_trap();
  state_survives_when_the_memory_moves();
  a_trap_ends_only_its_instance_on_any_thread();
  lack_of_memory_is_an_error_and_closing_frees_it();
  puts("ok: the MLS module in C");
}
