// A simulated cluster with a witness and a copy of the record on each node, and a client that notes when each service
// is really down.

import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { type ClusterSetup, type TestCluster, testCluster } from "systole/testing";
import { MarkSet } from "../../../../../runtime/advice/history/availability/mark-set.ts";
import { Replayer } from "../../../../../runtime/advice/history/availability/replayer.ts";
import { incidentsOf } from "../../../../../runtime/advice/history/incidents/incidents.ts";
import type { Incident } from "../../../../../runtime/advice/history/incidents/types.ts";
import { monitoredRole } from "../../../../../runtime/advice/history/witness/sightings.ts";
import { Witness } from "../../../../../runtime/advice/history/witness/witness.ts";
import type { Mark } from "../../../../../runtime/model/records/availability/marks.ts";
import type { AvailabilityRecord } from "../../../../../runtime/model/records/availability/record.ts";
import { clusterStatus } from "../../../../../runtime/model/status.ts";
import type { AgentCall } from "../../../../../runtime/services/calls.ts";
import type { ClusterEvent } from "../../../../../runtime/services/messages.ts";
import type { NodeMachine } from "../../../../../runtime/services/node.ts";
import { ClusterHarness } from "../../../../../runtime/testing/harness.ts";

const STEP_MS = 100;

interface WitnessedNode {
  readonly machine: NodeMachine;
  readonly witness: Witness;
  readonly marks: MarkSet;
  readonly knownLosses: Set<string>;
  lastEpochMs: number;
}

export interface WitnessedCluster {
  readonly cluster: TestCluster;
  /** The status shows a crash only after the next monitor, but the client sees it at once. */
  crash(resource: string, node?: string): void;
  /** Lets time pass. Returns the times at which the resource had no instance in its role. */
  watch(durationMs: number, resource?: string): Promise<number[]>;
  record(node: string): AvailabilityRecord;
  /** Oldest first. */
  incidents(node: string): Incident[];
  marks(node: string): number;
  /** What the nodes have found since the last call, as "finder: node". */
  unseenLosses(): string[];
  now(): number;
}

export async function witnessedCluster(t: TestContext, setup: ClusterSetup): Promise<WitnessedCluster> {
  const nodes = new Map<string, WitnessedNode>();
  const events: ClusterEvent[] = [];
  const crashed = new Set<string | undefined>();
  const clock = { nowMs: (): number => 0, offsetMs: 0 };
  const now = (): number => Math.round(clock.nowMs() + clock.offsetMs);
  const nodeOf = (name: string): WitnessedNode => nodes.get(name) ?? assert.fail(name);
  const peersOf = ({ machine: { standing } }: WitnessedNode): WitnessedNode[] =>
    (standing?.view.members ?? [])
      .map(({ id }) => nodeOf(`n${id}`))
      .filter((peer) => peer.machine.standing?.view.id.number === standing?.view.id.number);

  const { createNode } = ClusterHarness.prototype;
  const spy = t.mock.method(
    ClusterHarness.prototype,
    "createNode",
    function (this: ClusterHarness, ...args: Parameters<typeof createNode>) {
      const machine = createNode.apply(this, args);
      const [{ name }] = args;
      clock.nowMs = () => this.queue.nowMs;
      const node = startWitness(machine, name, nodes.get(name), now());
      nodes.set(name, node);

      const write = (marks: readonly Mark[]): void => {
        node.marks.add(marks);
      };
      const step = machine.step.bind(machine);
      const calls = new Map<unknown, AgentCall>();
      machine.step = (input, nowMs) => {
        if (input.type === "wall-clock") clock.offsetMs = input.epochMs - this.queue.nowMs;
        const call = input.type === "plugin-outcome" ? calls.get(input.id) : undefined;
        if (call !== undefined && input.type === "plugin-outcome")
          write(node.witness.monitored(call.resource.id, monitoredRole(input), now(), now()));

        const effects = step(input, nowMs);
        for (const effect of effects) {
          if (effect.type === "event") {
            events.push(effect.event);
            if (effect.event.code === "stop-done") crashed.delete(effect.event.resource);
            node.witness.event(effect.event);
            node.lastEpochMs = now();
          } else if (effect.type === "operation-result") write(node.witness.result(effect.result));
          else if (effect.type === "plugin-call" && effect.kind === "resource-agent" && effect.call.intervalMs > 0)
            calls.set(effect.call.id, effect.call);
          else if (effect.type === "cib" || effect.type === "standing") {
            const { cib, standing, fencingHistory } = machine;
            write(node.witness.changed({ cib, standing, fencingHistory }, now()));
          }
        }
        return effects;
      };
      return machine;
    },
  );
  t.after(() => spy.mock.restore());
  const cluster = await testCluster(setup);

  const exchange = (): void => {
    const running = [...nodes].filter(([name]) => cluster.isOn(name));
    for (const [, node] of running)
      for (const peer of peersOf(node)) node.marks.add(peer.marks.beyond(node.marks.digest));
    for (const [, { marks, witness }] of running) marks.add(witness.reconcile(now()));
  };
  exchange();

  const record = (name: string): AvailabilityRecord => new Replayer(nodeOf(name).marks).record;
  const statusOf = (name: string) => {
    const { cib, standing, fencingHistory } = nodeOf(name).machine;
    return { ...clusterStatus(cib, standing), epochMs: now(), fencingHistory: [...fencingHistory] };
  };
  return {
    cluster,
    record,
    now,
    crash(resource, node) {
      crashed.add(resource);
      cluster.crash(resource, node);
    },
    marks: (name) => nodeOf(name).marks.retained.marks.length,
    unseenLosses: () =>
      [...nodes].flatMap(([name, { witness, knownLosses }]) =>
        witness.newUnseenLosses(knownLosses, now()).map((node) => `${name}: ${node}`),
      ),
    async watch(durationMs, resource = "web") {
      const wanted = setup.resources[resource]?.promotable ? "promoted" : "running";
      const down: number[] = [];
      for (let passedMs = 0; passedMs < durationMs; passedMs += STEP_MS) {
        const serves = Object.entries(cluster.roles(resource)).some(
          ([node, role]) => role === wanted && cluster.isOn(node),
        );
        if (crashed.has(resource) || !serves) down.push(now());
        await cluster.advance(STEP_MS);
        exchange();
      }
      return down;
    },
    incidents: (name) => incidentsOf(record(name), events, statusOf(name)).reverse(),
  };
}

function startWitness(
  machine: NodeMachine,
  name: string,
  before: WitnessedNode | undefined,
  epochMs: number,
): WitnessedNode {
  const marks = before?.marks ?? new MarkSet();
  const lastRunEpochMs = before?.lastEpochMs ?? epochMs;
  if (before !== undefined)
    marks.add([{ kind: "started", node: name, boot: "", isReboot: true, earliestEpochMs: lastRunEpochMs, epochMs }]);

  const identity = { self: Number(name.slice(1)), name, nameOf: (id: number) => `n${id}`, detectionTimeoutMs: 1_000 };
  const config = { ...identity, startedEpochMs: epochMs, lastRunEpochMs, record: new Replayer(marks) };
  return { machine, marks, witness: new Witness(config, machine.cib), knownLosses: new Set(), lastEpochMs: epochMs };
}
