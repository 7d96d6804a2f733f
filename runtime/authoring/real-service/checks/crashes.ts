// Checks that kill the service or its main process, and watch for its return.

import { setTimeout as sleep } from "node:timers/promises";
import { NotChecked } from "../../../../sdk/testing/conformance/finding.ts";
import { poll } from "../../../os/poll.ts";
import { type Bench, type Checks, violation } from "../bench.ts";
import { formatParts, leadersOf, POLL_MS, SETTLE_MS, without } from "../service.ts";

/** Supervisors restart a service after 0.1 to 1 s by default. */
const WATCH_MS = 2_000;
const KILLED = "after the service was killed";

async function expectNoReturn({ service }: Bench, when: string): Promise<void> {
  await sleep(WATCH_MS);
  const back = await service.lasting();
  if (back.length > 0) throw violation("stays-stopped", when, `${formatParts(back)} appeared`);
}

export const CRASH_CHECKS: Checks = {
  "stays-stopped": async (bench) => {
    await bench.parts();
    await bench.ensureStopped();
    await expectNoReturn(bench, "after `stop`");

    await bench.crash();
    await expectNoReturn(bench, KILLED);
    await bench.reset();
  },

  "sees-its-death": async (bench) => {
    await bench.crash();

    // An engine that manages the service needs a moment to notice.
    const hasNoticed = async () => !(await bench.resource.monitor()).isActive;
    await poll(hasNoticed, { intervalMs: POLL_MS, timeoutMs: SETTLE_MS });
    const { isActive, text } = await bench.resource.monitor();
    if (isActive) throw violation("sees-its-death", KILLED, text);
    await bench.reset();
  },

  "recovers-from-a-crash": async (bench) => {
    await bench.crash();
    await bench.resource.monitor();

    await bench.stop("recovers-from-a-crash", KILLED);
    await bench.start("recovers-from-a-crash", `${KILLED} and stopped`);
  },

  "sees-what-is-left": async (bench) => {
    const when = "after the main process was killed";

    // The processes are frozen first, so that the children cannot exit with their parent.
    await bench.whileFrozen(async (processes) => {
      const children = without(processes, leadersOf(processes));
      if (children.length === 0) throw new NotChecked("the service has no child process");
      await bench.service.destroy(leadersOf(processes));

      const { state, text } = await bench.resource.monitor();
      const left = state === "stopped" ? await bench.service.lasting(children) : [];
      if (left.length > 0) throw violation("sees-what-is-left", when, `${text} beside ${formatParts(left)}`);
    });
    await bench.stop("stop-leaves-nothing", when);
  },
};
