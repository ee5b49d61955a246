// Serves one instance over standard input and output, for the tests in Hermes and for the benchmark.
//
//   request:  size, bytes
//   response: size, the CPU time of the call in microseconds, bytes
//
// The numbers have 32 bits, little-endian. The first call opens the instance. A trap ends the process.
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "parley_mls.h"

static void fail(const char *reason) {
  fprintf(stderr, "%s\n", reason);
  exit(1);
}

int main(void) {
  parley_mls *mls = NULL;
  uint32_t size;
  while (fread(&size, sizeof size, 1, stdin) == 1) {
    void *request = malloc(size);
    if (request == NULL || fread(request, 1, size, stdin) != size) fail("cannot read the request");
    clock_t start = clock();
    if (mls == NULL) mls = parley_mls_open();
    if (mls == NULL) fail("cannot open an instance");
    parley_mls_response response = parley_mls_call(mls, request, size);
    if (response.error != NULL) fail(response.error);
    uint32_t header[] = {response.size, clock() - start};
    fwrite(header, sizeof header, 1, stdout);
    fwrite(response.data, 1, response.size, stdout);
    fflush(stdout);
    free(request);
  }
  parley_mls_close(mls);
}
