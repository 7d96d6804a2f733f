// A simulated cluster whose nodes keep their event histories, as real ones do.

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { type ClusterSetup, type TestCluster, testCluster } from "systole/testing";
import { incidentsOf } from "../../../../../runtime/advice/history/incidents/from-events/incidents.ts";
import type { Incident } from "../../../../../runtime/advice/history/incidents/types.ts";
import { clusterStatus } from "../../../../../runtime/model/status.ts";
import { mergeEvents } from "../../../../../runtime/node/rpc/events.ts";
import type { ClusterEvent } from "../../../../../runtime/services/messages.ts";
import type { NodeMachine } from "../../../../../runtime/services/node.ts";
import { ClusterHarness } from "../../../../../runtime/testing/harness.ts";

export interface RecordedCluster {
  readonly cluster: TestCluster;
  readonly histories: ReadonlyMap<string, readonly ClusterEvent[]>;
  coordinator(): string;
  /** As a client of that node sees them: only the members of its view answer. Oldest first. */
  incidents(node: string): Incident[];
}

export async function recordedCluster(t: TestContext, setup: ClusterSetup): Promise<RecordedCluster> {
  const histories = new Map<string, ClusterEvent[]>();
  const machines = new Map<string, NodeMachine>();
  const clock = { nowMs: (): number => 0, offsetMs: 0 };
  const { createNode } = ClusterHarness.prototype;
  const spy = t.mock.method(
    ClusterHarness.prototype,
    "createNode",
    function (this: ClusterHarness, ...args: Parameters<typeof createNode>) {
      const [{ name }] = args;
      const machine = createNode.apply(this, args);
      const history = histories.get(name) ?? [];
      const step = machine.step.bind(machine);
      machine.step = (input, nowMs) => {
        if (input.type === "wall-clock") clock.offsetMs = input.epochMs - this.queue.nowMs;
        const effects = step(input, nowMs);
        for (const effect of effects) if (effect.type === "event") history.push(effect.event);
        return effects;
      };
      clock.nowMs = () => this.queue.nowMs;
      histories.set(name, history);
      machines.set(name, machine);
      return machine;
    },
  );
  t.after(() => spy.mock.restore());
  const cluster = await testCluster(setup);
  const machineOf = (node: string): NodeMachine => machines.get(node) ?? assert.fail(`no node ${node}`);
  return {
    cluster,
    histories,
    coordinator: () => `n${machineOf("n1").standing?.coordinator}`,
    incidents(node) {
      const { cib, standing, fencingHistory } = machineOf(node);
      const members = standing?.view.members.map(({ id }) => `n${id}`) ?? [];
      const events = mergeEvents(new Map([...histories].filter(([name]) => members.includes(name))));
      const epochMs = Math.round(clock.nowMs() + clock.offsetMs);
      const status = { ...clusterStatus(cib, standing), epochMs, fencingHistory: [...fencingHistory] };
      return incidentsOf({ events, sinceEpochMs: 0, status }).reverse();
    },
  };
}
