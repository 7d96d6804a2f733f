// Runs the product's rounds of preflight checks in a simulated process. They ask the simulated agents.

import { Preflights } from "../../../../runtime/advice/standbys/rounds/preflights.ts";
import { emptyCib } from "../../../../runtime/kernel/cib/version.ts";
import { momentAt } from "../../../../runtime/model/cib/moment.ts";
import type { NodeMachine } from "../../../../runtime/services/node.ts";
import type { Process } from "../../../../runtime/sim/process.ts";
import { timersOf } from "../../../../runtime/sim/timers.ts";
import type { Computer } from "../../computer.ts";
import { serviceOf } from "../../resources/definitions.ts";
import type { World } from "../../world.ts";

export function startPreflights(world: World, node: Computer, process: Process, machine: NodeMachine): Preflights {
  const { queue } = world;
  const timers = timersOf(queue, node.clock, node.random.fork(`checks-${process.incarnation}`), process.mainThread);

  return new Preflights({
    self: node,
    machine,
    host: {
      get cib() {
        return process.cib ?? emptyCib();
      },
      get standing() {
        return process.standing;
      },
      get stopping() {
        return process.isAskedToStop;
      },
      attribute: (name, value) => process.input({ type: "attribute", name, value }),
      pendingAttribute: (name) => machine.pendingAttribute(name),
    },
    plugins: {
      preflight: async ({ resource }) => {
        const isReady = !node.programs.failsPreflight(serviceOf(resource.id));
        return { result: isReady ? "ready" : { notReady: "It lacks something." }, paths: [] };
      },
      survey: async () => undefined,
      findStray: async () => ({ state: "unknown" }),
      secretNames: async () => new Set(),
      isIdle: () => false,
    },
    timers: {
      nowMs: timers.nowMs,
      after: (delayMs, call) =>
        timers.after(delayMs, () => {
          call();
          queue.yield();
        }),
    },
    clusterKey: () => undefined,
    collectPending: async () => ({ resources: [], complete: false }),
    secrets: { redact: (text) => text },
    moment: () => momentAt(node.clock.epochMs(queue.nowMs)),
    onError: (error) => world.violation("assertion", `${node.name}: ${error}`),
  });
}
