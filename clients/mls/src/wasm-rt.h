// What the output of wasm2c expects from its embedder. runtime.c implements it.
//
// Every memory access is checked in code. Guard pages would need a signal handler, which would compete with those of
// ART and of crash reporters.
#ifndef PARLEY_WASM_RT_H
#define PARLEY_WASM_RT_H

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#if __BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__
#error "the MLS module needs a little-endian CPU"
#endif

#define WASM_RT_MEMCHECK_GUARD_PAGES 0
#define WASM_RT_USE_SEGUE 0

// Each generated function has the parameter `instance`. A thread-local counter would cost a call before Android 10.
#define WASM_RT_STACK_DEPTH_COUNT 1
#define WASM_RT_MAX_CALL_STACK_DEPTH 250
#define wasm_rt_call_stack_depth (instance->w2c_memory.call_depth)

#define LIKELY(condition) __builtin_expect(!!(condition), 1)
#define UNLIKELY(condition) __builtin_expect(!!(condition), 0)
#define wasm_rt_memcpy __builtin_memcpy
#define wasm_rt_is_initialized() true

// An app may link another library that was made with wasm2c.
#define wasm_rt_trap parley_rt_trap
#define wasm_rt_allocate_memory parley_rt_allocate_memory
#define wasm_rt_grow_memory parley_rt_grow_memory
#define wasm_rt_free_memory parley_rt_free_memory
#define wasm_rt_allocate_funcref_table parley_rt_allocate_table
#define wasm_rt_free_funcref_table parley_rt_free_table
#define w2c_host_random parley_rt_random

typedef enum {
  WASM_RT_TRAP_OOB,
  WASM_RT_TRAP_INT_OVERFLOW,
  WASM_RT_TRAP_DIV_BY_ZERO,
  WASM_RT_TRAP_INVALID_CONVERSION,
  WASM_RT_TRAP_UNREACHABLE,
  WASM_RT_TRAP_CALL_INDIRECT,
  WASM_RT_TRAP_EXHAUSTION,
  PARLEY_TRAP_NO_MEMORY,
  PARLEY_TRAP_NO_RANDOM,
} wasm_rt_trap_t;

typedef enum { WASM_RT_I32, WASM_RT_I64, WASM_RT_F32, WASM_RT_F64 } wasm_rt_type_t;

typedef struct {
  uint8_t *data;
  uint64_t size;     // the bytes that the module may access
  uint64_t capacity; // the bytes that are mapped
  uint32_t call_depth;
} wasm_rt_memory_t;

typedef const char *wasm_rt_func_type_t;
typedef void (*wasm_rt_function_ptr_t)(void);

typedef struct {
  wasm_rt_function_ptr_t unused;
} wasm_rt_tailcallee_t;

typedef struct {
  wasm_rt_func_type_t func_type;
  wasm_rt_function_ptr_t func;
  wasm_rt_tailcallee_t func_tailcallee;
  void *module_instance;
} wasm_rt_funcref_t;

typedef struct {
  wasm_rt_funcref_t *data;
  uint32_t size;
} wasm_rt_funcref_table_t;

typedef void *wasm_rt_externref_t;

typedef struct {
  wasm_rt_externref_t *data;
  uint32_t size;
} wasm_rt_externref_table_t;

#define wasm_rt_funcref_null_value ((wasm_rt_funcref_t){0})
#define wasm_rt_externref_null_value NULL

// Calls `work`, and returns NULL, or the reason if it trapped.
const char *parley_rt_catch(void (*work)(void *), void *argument);

// Ends the work of this thread's parley_rt_catch.
__attribute__((noreturn, cold)) void wasm_rt_trap(wasm_rt_trap_t trap);

void wasm_rt_allocate_memory(wasm_rt_memory_t *memory, uint64_t pages, uint64_t pages_max, bool is64, uint32_t page_size);
// Returns the previous number of pages, or UINT32_MAX if the memory cannot grow. It may move the data.
uint32_t wasm_rt_grow_memory(wasm_rt_memory_t *memory, uint64_t pages);
void wasm_rt_free_memory(wasm_rt_memory_t *memory);

void wasm_rt_allocate_funcref_table(wasm_rt_funcref_table_t *table, uint32_t size, uint32_t size_max);
void wasm_rt_free_funcref_table(wasm_rt_funcref_table_t *table);

#endif
