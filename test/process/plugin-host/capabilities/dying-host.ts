// A node that crashes while starting a service. `dying-host.ts DIRECTORY COUNT SECONDS` starts `sleep SECONDS`, which
// clears its environment, and kills itself before state write number COUNT (from 0), or at the end if there are fewer
// writes.

import { join } from "node:path";
import { openDaemons } from "../../../../runtime/plugin-host/capabilities/daemons.ts";
import { openStateStore, type StateStore } from "../../../../runtime/plugin-host/capabilities/state.ts";

const [directory = "", count = "0", seconds = "1"] = process.argv.slice(2);
let written = 0;
const die = (): void => void process.kill(process.pid, "SIGKILL");

const store = openStateStore(join(directory, "state"));
const states: StateStore = {
  instances: () => store.instances(),
  of(instance) {
    const state = store.of(instance);
    return {
      get: (key) => state.get(key),
      remove: (...keys) => state.remove(...keys),
      set(key, value) {
        if (written === Number(count)) die();
        written += 1;
        state.set(key, value);
      },
    };
  },
};
const daemons = openDaemons({ states, outputFolder: join(directory, "output"), childEnvironment: {} });
await daemons.of("a", new AbortController().signal).start("env", ["-i", "sleep", seconds]);
die();
