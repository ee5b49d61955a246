// What the conformance suites do not cover: the parts that only this package has. ../app.test.mjs runs each case.
import { cleanUp } from "./check.jsx";
import { componentCases } from "./component-cases.jsx";
import { hookCases } from "./hook-cases.jsx";
import { phone, resetPhone } from "./phone/state.js";
import { platformCases } from "./platform-cases.js";
import { pushCases } from "./push-cases.js";
import { storageCases } from "./storage-cases.js";

export const cases = { ...storageCases, ...platformCases, ...hookCases, ...componentCases, ...pushCases };

export async function runCase(name, setup) {
  resetPhone();
  Object.assign(phone, { home: setup.home, flat: false });
  try {
    await cases[name](setup);
  } finally {
    phone.appState = "active"; // closing needs timers
    await cleanUp();
  }
}
