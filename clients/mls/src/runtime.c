// Traps, memory and the function table of the generated code.
#define _DEFAULT_SOURCE
#include <setjmp.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "wasm-rt.h"

static const uint64_t page_bytes = 64 << 10;
static const uint64_t capacity_min = 8 << 20;
static const uint64_t memory_max = 1 << 30;

static const char *const reasons[] = {
    [WASM_RT_TRAP_OOB] = "the MLS module accessed memory out of bounds",
    [WASM_RT_TRAP_INT_OVERFLOW] = "an integer overflowed in the MLS module",
    [WASM_RT_TRAP_DIV_BY_ZERO] = "the MLS module divided by zero",
    [WASM_RT_TRAP_INVALID_CONVERSION] = "the MLS module converted an invalid number",
    [WASM_RT_TRAP_UNREACHABLE] = "the MLS module panicked or ran out of memory",
    [WASM_RT_TRAP_CALL_INDIRECT] = "the MLS module called an invalid function",
    [WASM_RT_TRAP_EXHAUSTION] = "the MLS module exceeded its call depth",
    [PARLEY_TRAP_NO_MEMORY] = "there is not enough memory for the MLS module",
    [PARLEY_TRAP_NO_RANDOM] = "the system has no random bytes for the MLS module",
};

// The module never calls the app, so calls do not nest, and a jump skips only C frames that own nothing.
static _Thread_local sigjmp_buf trap_target;
static _Thread_local wasm_rt_trap_t last_trap;

const char *parley_rt_catch(void (*work)(void *), void *argument) {
  if (sigsetjmp(trap_target, 0) != 0) return reasons[last_trap];
  work(argument);
  return NULL;
}

void wasm_rt_trap(wasm_rt_trap_t trap) {
  last_trap = trap;
  siglongjmp(trap_target, 1);
}

// Moves the memory to a mapping of at least `size` bytes. realloc would leave copies of the keys in the app's heap.
static bool remap(wasm_rt_memory_t *memory, uint64_t size) {
  uint64_t capacity = capacity_min;
  while (capacity < size) capacity *= 2;
  uint8_t *data = mmap(NULL, (size_t)capacity, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANON, -1, 0);
  if (data == MAP_FAILED) return false;
  if (memory->data != NULL) memcpy(data, memory->data, (size_t)memory->size);
  wasm_rt_free_memory(memory);
  memory->data = data;
  memory->capacity = capacity;
  return true;
}

void wasm_rt_allocate_memory(wasm_rt_memory_t *memory, uint64_t pages, uint64_t pages_max, bool is64, uint32_t page_size) {
  *memory = (wasm_rt_memory_t){0};
  bool supported = !is64 && page_size == page_bytes && pages_max * page_bytes >= memory_max;
  if (!supported || wasm_rt_grow_memory(memory, pages) == UINT32_MAX) wasm_rt_trap(PARLEY_TRAP_NO_MEMORY);
}

uint32_t wasm_rt_grow_memory(wasm_rt_memory_t *memory, uint64_t pages) {
  uint64_t before = memory->size;
  if (pages > (memory_max - before) / page_bytes) return UINT32_MAX;
  uint64_t size = before + pages * page_bytes;
  if (size > memory->capacity && !remap(memory, size)) return UINT32_MAX;
  memory->size = size;
  return (uint32_t)(before / page_bytes);
}

void wasm_rt_free_memory(wasm_rt_memory_t *memory) {
  if (memory->data != NULL) munmap(memory->data, (size_t)memory->capacity);
}

void wasm_rt_allocate_funcref_table(wasm_rt_funcref_table_t *table, uint32_t size, uint32_t size_max) {
  (void)size_max; // the module never grows its table
  table->data = calloc(size, sizeof *table->data);
  if (table->data == NULL) wasm_rt_trap(PARLEY_TRAP_NO_MEMORY);
  table->size = size;
}

void wasm_rt_free_funcref_table(wasm_rt_funcref_table_t *table) {
  free(table->data);
}
