#include "../cpp/ParleyMls.h"

// Runs when React Native loads the app's library of modules, before any JavaScript.
__attribute__((constructor)) static void load() {
  parley::registerMlsModule();
}
