#pragma once

namespace parley {

// Makes the Turbo Module "ParleyMls" available to every React Native runtime of the process.
void registerMlsModule();

} // namespace parley
