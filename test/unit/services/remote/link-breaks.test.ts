// Tests the executor of a remote node and the real daemon, over a link that breaks.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { AgentCall, AgentOutcome } from "../../../../runtime/services/calls.ts";
import type { Operation, OperationResult } from "../../../../runtime/services/operation.ts";
import type { DaemonInput, DaemonMessage, OwnerMessage } from "../../../../runtime/services/remote/contract.ts";
import { RemoteDaemon } from "../../../../runtime/services/remote/daemon.ts";
import { RemoteExecutor, type RemoteExecutorInput } from "../../../../runtime/services/remote/remote-executor.ts";
import { Random } from "../../../../runtime/sim/random.ts";
import { runs } from "../../../runs.ts";

const DETECTION_MS = 60_000;
const OWNERSHIP = { epoch: 1, owner: "n1" };
const RUNNING = { outcome: "state", state: "running" } as const;
const ACTIONS = ["monitor", "start", "stop", "promote", "demote", "notify", "reload", "migrate_to", "migrate_from"];

/** The executor of the owner and the daemon of r1, with a simulated link between them, in virtual time. */
class Rig {
  nowMs = 0;
  readonly results: (OperationResult & { readonly atMs: number })[] = [];
  readonly performed: AgentCall[] = [];
  /** Each direction delivers nothing before this time. */
  readonly stalledUntilMs = { toDaemon: 0, toOwner: 0 };
  /**
   * How long an agent call takes, and its outcome. Undefined is a call that hangs, with a plugin host that does not end
   * it.
   */
  agent: (call: AgentCall) => readonly [tookMs: number, AgentOutcome] | undefined = () => undefined;
  readonly #events: { readonly atMs: number; readonly act: () => void }[] = [];
  readonly #open = new Map<number, AgentCall>();
  #lastId = 0;
  #link = 0;
  #isAttached = false;
  #daemon = startDaemon();
  readonly #executor = new RemoteExecutor(
    { self: "r1", name: "r1", incarnation: 1, digest: () => "", nextCallId: () => ++this.#lastId },
    { send: (message) => this.#send(message), longestBreakMs: () => DETECTION_MS },
  );

  constructor() {
    this.close(0);
    this.run(10);
  }

  order(id: string, action: string, timeoutMs: number): void {
    const resource = { id, class: "ocf", provider: "systole", type: "dummy" };
    const keys = { operationKey: `${id}_${action}_0`, transitionKey: `1:1:0:${id}` };
    const times = { timeoutMs, intervalMs: 0, startDelayMs: 0 };
    const operation: Operation = { resource, action, ...keys, ...times, parameters: {}, meta: {} };
    this.#tellOwner({ type: "operation", operation });
  }

  /** Closes the link, and opens a new one after `forMs`. What is in transit is lost. */
  close(forMs: number): void {
    this.tellDaemon({ type: "link-closed", link: this.#link });
    this.#isAttached = false;
    const link = ++this.#link;
    const message = { type: "attach", ...OWNERSHIP, pingIntervalMs: 1000 } as const;
    this.#transmit(this.nowMs + forMs, () => this.tellDaemon({ type: "link-message", link, message }));
  }

  run(forMs: number): void {
    const endMs = this.nowMs + forMs;
    for (let steps = 0; steps < 100_000; steps += 1) {
      this.#events.sort((a, b) => a.atMs - b.atMs);
      const eventMs = this.#events[0]?.atMs ?? Infinity;
      const nextMs = Math.min(eventMs, this.#executor.deadlineMs() ?? Infinity, endMs);
      this.nowMs = Math.max(this.nowMs, nextMs);
      if (nextMs === endMs) return;

      if (nextMs === eventMs) this.#events.shift()?.act();
      else this.#tellOwner({ type: "tick" });
    }
    assert.fail("a deadline does not pass");
  }

  tellDaemon(input: DaemonInput): void {
    for (const effect of this.#daemon.step(input, this.nowMs)) {
      if (effect.type === "link-send") this.#transmit(this.stalledUntilMs.toOwner, () => this.#receive(effect.message));
      if (effect.type === "plugin-call") this.#perform(effect.call);
      if (effect.type === "exit") {
        this.#daemon = startDaemon();
        this.close(17_000);
      }
    }
  }

  #perform(call: AgentCall): void {
    this.performed.push(call);
    const answer = this.agent(call);
    if (answer === undefined) return;

    const [tookMs, outcome] = answer;
    const act = () => this.tellDaemon({ type: "plugin-outcome", kind: "resource-agent", id: call.id, outcome });
    this.#events.push({ atMs: this.nowMs + tookMs, act });
  }

  #receive(message: DaemonMessage): void {
    if (message.type === "restarting") this.#send({ type: "keep-services" });
    else if (message.type === "outcome") {
      this.#open.delete(message.id);
      this.#tellOwner({ ...message, type: "plugin-outcome", kind: "resource-agent" });
    } else if (message.type === "attached") {
      this.#isAttached = true;
      for (const call of this.#open.values()) this.#send({ type: "call", call });
      this.#tellOwner(message);
    }
  }

  #tellOwner(input: RemoteExecutorInput): void {
    for (const effect of this.#executor.step(input, this.nowMs)) {
      if (effect.type === "operation-result") this.results.push({ ...effect.result, atMs: this.nowMs });
      if (effect.type !== "plugin-call" || effect.kind !== "resource-agent") continue;

      this.#open.set(effect.call.id, effect.call);
      this.#send({ type: "call", call: effect.call });
    }
  }

  #send(message: OwnerMessage): void {
    const deliver = () => this.tellDaemon({ type: "link-message", link: this.#link, message });
    if (this.#isAttached) this.#transmit(this.stalledUntilMs.toDaemon, deliver);
  }

  #transmit(notBeforeMs: number, deliver: () => void): void {
    const link = this.#link;
    this.#events.push({ atMs: Math.max(this.nowMs, notBeforeMs) + 1, act: () => link === this.#link && deliver() });
  }
}

function startDaemon(): RemoteDaemon {
  return new RemoteDaemon({ name: "r1", incarnation: 1, ownership: OWNERSHIP, recorded: () => [] });
}

function breakRepeatedly(rig: Rig, random: Random): void {
  for (let left = random.integer(1, 5); left > 0; left -= 1) {
    rig.run(random.between(0, random.pick([5, 500, 5_000])));
    const forMs = random.between(0, random.pick([1_000, DETECTION_MS]));
    if (random.chance(0.4)) rig.close(forMs);
    else {
      rig.stalledUntilMs.toDaemon = rig.nowMs + forMs * random.pick([0, 0.5, 1]);
      rig.stalledUntilMs.toOwner = rig.nowMs + forMs * random.pick([0, 0.5, 1]);
    }
    rig.run(forMs + 5);
  }
}

test("no operation fails or runs twice, whenever the link breaks or the daemon restarts", () => {
  for (let seed = 0; seed < runs(300); seed += 1) {
    const random = new Random(`breaks ${seed}`);
    const rig = new Rig();
    const timeouts = new Map(ACTIONS.map((action) => [action, random.pick([2_000, 5_000, 60_000])]));
    const actsOf = (id: string) =>
      rig.performed.filter(({ resource, verb }) => resource.id === id && verb !== "monitor");

    // Each resource is named after its operation, which has at most three calls.
    rig.agent = ({ resource: { id }, verb }) => {
      const tookMs = random.between(0, (timeouts.get(id) ?? 0) / 4);
      if (verb !== "monitor") return [tookMs, { outcome: "done" }];

      const isStopped = id === "stop" || id === "migrate_to" || (id === "start" && actsOf(id).length === 0);
      if (isStopped) return [tookMs, { outcome: "state", state: "stopped" }];
      return [tookMs, id === "promote" ? { outcome: "state", state: "promoted" } : RUNNING];
    };
    for (const [action, timeoutMs] of timeouts) rig.order(action, action, timeoutMs);
    breakRepeatedly(rig, random);
    if (random.chance(0.5)) rig.tellDaemon({ type: "shutdown", keepsServices: true });
    rig.run(2 * DETECTION_MS);

    for (const action of ACTIONS) {
      const result = rig.results.find(({ operation }) => operation.action === action);
      const expected = ["done", 0, action === "monitor" ? 0 : 1];
      assert.deepEqual([result?.status, result?.rc, actsOf(action).length], expected, `${action}, seed ${seed}`);
    }
  }
});

test("a hung call times out, whenever the link breaks", () => {
  for (let seed = 0; seed < runs(100); seed += 1) {
    const rig = new Rig();
    rig.order("web", "stop", 10_000);
    breakRepeatedly(rig, new Random(`hung ${seed}`));
    rig.run(10_000);

    const { status, startedEpochMs, execTimeMs, atMs } = rig.results[0] ?? assert.fail(`seed ${seed}`);
    assert.deepEqual([status, Math.round(execTimeMs)], ["timeout", 10_000]);
    assert.ok(Math.abs(startedEpochMs + execTimeMs - atMs) < 1, "the result has the true time of its end");
  }
});

test("on a working link, a hung call ends exactly at its timeout", () => {
  const rig = new Rig();
  const dueMs = rig.nowMs + 10_000;
  rig.order("web", "stop", 10_000);
  rig.run(DETECTION_MS);
  assert.equal(rig.results[0]?.atMs, dueMs);
});

test("a call that never reaches the daemon ends too", () => {
  const rig = new Rig();
  rig.stalledUntilMs.toDaemon = 10 * DETECTION_MS;
  rig.order("web", "stop", 10_000);
  rig.run(3 * DETECTION_MS);
  assert.equal(rig.results[0]?.status, "timeout");
});
