// The host of the node machine: effects are performed and their outcomes fed back, a stall blocks everything until the
// network thread has confirmed the view, and a bug or an exit terminates the node once.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { element } from "../../../runtime/kernel/cib/element.ts";
import type { View } from "../../../runtime/kernel/membership/view.ts";
import type { NetworkLink, NetworkListener } from "../../../runtime/node/network/worker-link.ts";
import { NodeHost } from "../../../runtime/node/node-host.ts";
import type { NodeHostDeps } from "../../../runtime/node/node-host-deps.ts";
import { Observers } from "../../../runtime/node/observers.ts";
import { Planner } from "../../../runtime/node/planner/planner.ts";
import type { LogLevel } from "../../../runtime/os/log.ts";
import { realTimers } from "../../../runtime/os/timers.ts";
import type { PluginHost } from "../../../runtime/plugin-host/types.ts";
import { createMessageCodec } from "../../../runtime/protocol/codec-message.ts";
import type { AgentCall } from "../../../runtime/services/calls.ts";
import type { NodeEffect, NodeInput } from "../../../runtime/services/messages.ts";

/** Gives the longest turn of the main thread, 500 ms. A hang of more than two turns counts as a stall. */
const MAIN_SILENCE_MS = 6_000;

const LONGEST_LEAVE_MS = 30_000;
const view = (number: number): View => ({ id: { number, proposer: 1 }, members: [], departures: [] });
const call: AgentCall = {
  id: 7,
  resource: { id: "web", class: "ocf", provider: "systole", type: "dummy" },
  verb: "start",
  parameters: {},
  meta: {},
  timeoutMs: 1_000,
  intervalMs: 0,
};
const change = { id: "c1", edits: [], who: "me", why: "test" };

/**
 * A node whose machine returns the scripted effects for each type of input. The test plays the network thread through
 * `events`. `inputs` records what the machine gets, `told` what the network thread and the plugins are told, `expected`
 * each start of the idle agents, and `ends` the exits.
 */
function makeHost(t: TestContext, script: Partial<Record<NodeInput["type"], readonly NodeEffect[]>> = {}) {
  const inputs: NodeInput[] = [];
  const told: string[] = [];
  const expected: number[] = [];
  const lines: string[] = [];
  const ends: { code: number; text: string }[] = [];
  let events: NetworkListener = { message: () => {}, died: () => {} };
  const networkLink: NetworkLink = {
    takesPeers: true,
    configure: () => Promise.resolve(undefined),
    listen: (listener) => {
      events = listener;
    },
    surveyed: Promise.resolve(),
    post: (message) => {
      if (message.type === "submit")
        told.push(...message.messages.map(({ to, bytes }) => `submit ${to} ${bytes.length}`));
      else if (message.type === "confirm") told.push(`confirm ${message.id}`);
      else if ("node" in message) told.push(`${message.type} ${message.node}`);
      else if (message.type !== "alive") told.push(message.type);
    },
    report: () => Promise.resolve({ peers: [] }),
    isResponsive: () => Promise.resolve(true),
    close: () => Promise.resolve(),
  };
  const plugins: PluginHost = {
    status: () => ({ confinement: "sandboxed", held: "Deno", used: [] }),
    call: async (kind) => {
      if (kind === "fence-device") throw new Error("a plugin host that rejects");
      return { outcome: "done" };
    },
    preflight: async () => ({ result: "ready", paths: [] }),
    paths: async () => undefined,
    survey: async () => undefined,
    cutsOff: () => Promise.resolve(undefined),
    output: { read: async () => undefined, numberedInstances: async () => [] },
    expireOutput: () => Promise.resolve(),
    devicesInUse: () => undefined,
    abort: (kind, id, why) => told.push(`abort ${kind} ${id} ${why}`),
    list: () => Promise.resolve([]),
    describe: () => Promise.resolve([]),
    hintFor: () => Promise.resolve(""),
    check: () => Promise.resolve([]),
    keepReady: () => undefined,
    expectResources: async () => void expected.push(performance.now()),
    isIdle: () => false,
    inFlight: () => [],
    callsAfter: async () => ({ calls: [], last: 0 }),
    secretNames: async () => new Set(),
    shownArbiter: async (setting) => setting,
    reloadTrusted: () => Promise.reject(new Error("not used here")),
    dropIns: { list: async () => [], bundle: () => undefined },
    trust: {
      lockChanged: () => {},
      offer: () => Promise.reject(new Error("no bytes")),
      verify: () => Promise.resolve([]),
      bundle: () => undefined,
      prove: () => Promise.reject(new Error("no bytes")),
    },
    close: () => Promise.resolve(),
  };
  const position = { primaryNumber: 0, index: 0, adoptedPrimary: 0, promisedPrimary: 0, promisedMembers: [] };
  const initial = { cib: undefined, recentRequests: [], entries: [], history: [], notes: [] };
  const parts: NodeHostDeps = {
    machine: {
      step: (input) => {
        if (input.type !== "tick" && input.type !== "wall-clock") inputs.push(input);
        return [...(script[input.type] ?? [])];
      },
      deadlineMs: () => undefined,
      cib: element("cib"),
      history: [],
      stored: {
        cib: element("cib"),
        position: { ...position, intact: false, empty: true },
        recentRequests: [],
        history: [],
      },
      standing: undefined,
      chain: { primaryNumber: 0, seniority: 0 },
      transition: undefined,
      inFlight: [],
      pendingResources: [],
      fencingHistory: [],
      alertProblems: [],
      plannedWork: () => undefined,
      fencingProblems: [],
      arbiter: undefined,
      isCrowded: false,
      pendingAttribute: () => undefined,
    },
    network: networkLink,
    store: {
      initial: { ...initial, position: { ...position, intact: false, empty: true } },
      persist: (records) =>
        records.length === 0
          ? Promise.resolve()
          : Promise.reject(Object.assign(new Error("no room"), { code: "ENOSPC" })),
      close: () => Promise.resolve(),
    },
    plugins,
    log: {
      write: (level: LogLevel, text: string) => lines.push(`${level} ${text}`),
      flush: () => {},
      reopen: () => {},
    },
    findEvents: async () => [],
    observers: new Observers({ timers: realTimers, log: { write: () => {} }, redact: String, onChange: () => {} }),
    ticketFile: { save: () => {}, flush: () => Promise.resolve(undefined) },
    fencingMemory: { save: () => undefined },
    planner: new Planner(assert.fail),
    version: "1",
    nodeReport: async () => [],
    redact: (text: string) => text,
    settings: { runStep: () => Promise.resolve(undefined), start: () => undefined, perform: () => undefined },
    checkHealth: () => Promise.resolve([]),
    preflightAgeMs: () => 0,
    performLinkEffect: () => undefined,
    self: 1,
    nodes: [{ id: 1, name: "n1" }],
    mainSilenceMs: MAIN_SILENCE_MS,
    longestLeaveMs: LONGEST_LEAVE_MS,
    onEnd: ({ code, text }) => ends.push({ code, text }),
  };
  const host = new NodeHost(parts);
  host.start();
  t.after(() => host.bug("the test is over"));
  return { parts, host, inputs, told, expected, lines, ends, events, kinds: () => inputs.map((input) => input.type) };
}

/** Stalls this thread for that long. */
function hang(forMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, forMs);
}

const settle = () => new Promise((resolve) => setImmediate(resolve));

test("outcomes of calls and writes come back as inputs", async (t) => {
  const { host, inputs } = makeHost(t, {
    change: [
      { type: "plugin-call", kind: "resource-agent", call },
      { type: "persist", id: 1, records: [] },
      { type: "persist", id: 2, records: [{ record: "adopt", primaryNumber: 1 }] },
      { type: "change-answer", requestId: "c1", outcome: { outcome: "unknown", reason: "test" } },
    ],
  });
  assert.deepEqual(await host.change(change), { outcome: "unknown", reason: "test" });
  await settle();
  assert.deepEqual(inputs.slice(1), [
    { type: "persisted", id: 1 },
    { type: "persist-failed", id: 2, code: "ENOSPC", text: "no room" },
    { type: "plugin-outcome", kind: "resource-agent", id: 7, outcome: { outcome: "done" } },
  ]);
});

test("a late heartbeat starts the idle agents, and decides nothing", (t) => {
  const { events, inputs, expected } = makeHost(t);
  const before = expected.length;
  events.message({ type: "late" });
  assert.equal(expected.length, before + 1);
  assert.deepEqual(inputs, []);
});

test("a request to wake agents is answered, also for a node that has left", async (t) => {
  const { host, inputs } = makeHost(t, { shutdown: [{ type: "wake-agents", node: 3 }] });
  host.shutdown();
  await new Promise(setImmediate);
  assert.deepEqual(inputs.at(-1), { type: "agents-woken", node: 3 });
});

test("messages of members are decoded; invalid ones are counted and reported", (t) => {
  const { events, inputs, host } = makeHost(t);
  const message = { type: "commit", view: { number: 1, proposer: 1 }, sequence: 2 } as const;
  events.message({ type: "deliver", from: 1, incarnation: 5, bytes: createMessageCodec().encode(message) });
  assert.deepEqual(inputs, [{ type: "message", from: 1, incarnation: 5, message }]);
  for (let i = 0; i < 20; i += 1) events.message({ type: "deliver", from: 1, incarnation: 5, bytes: Uint8Array.of(1) });
  assert.equal(inputs.length, 1);
  assert.deepEqual(
    host.events.recent(10).map(({ code, node }) => [code, node]),
    [
      ["message-unknown-type", "n1"],
      ["message-unknown-type", "n1"],
    ],
  );
});

test("after a stall nothing is decided until the network thread has confirmed the view, and its updates come first", (t) => {
  const { host, events, told, kinds, inputs } = makeHost(t);
  events.message({ type: "view", view: view(1), detectedAfterMs: {} });
  hang(1_100);
  void host.change(change);
  events.message({ type: "view", view: view(2), detectedAfterMs: {} });
  assert.deepEqual(kinds(), ["view"]);
  assert.deepEqual(told, ["confirm 1"]);
  assert.notEqual(host.heldSinceMs, undefined);
  events.message({ type: "confirmed", id: 99 });
  assert.deepEqual(kinds(), ["view"], "the answer to another question is none");
  events.message({ type: "confirmed", id: 1 });
  assert.deepEqual(kinds(), ["view", "view", "change"]);
  assert.deepEqual(inputs[1], { type: "view", view: view(2), detectedAfterMs: {} });
  assert.equal(host.heldSinceMs, undefined);
});

test("a main thread that makes progress sends keepalives although its timers are late", (t) => {
  const { parts, events } = makeHost(t);
  const post = t.mock.method(parts.network, "post");

  hang(600);
  events.message({ type: "late" });

  assert.deepEqual(post.mock.calls[0]?.arguments, [{ type: "alive" }]);
});

test("messages keep their order across a stall", (t) => {
  const { events, inputs } = makeHost(t);
  const codec = createMessageCodec();
  const commit = (sequence: number): void => {
    const message = { type: "commit", view: { number: 1, proposer: 1 }, sequence } as const;
    events.message({ type: "deliver", from: 1, incarnation: 5, bytes: codec.encode(message) });
  };
  commit(35);
  hang(1_100);
  commit(36);
  commit(37);
  events.message({ type: "confirmed", id: 1 });
  const sequences = inputs.map(
    (input) => input.type === "message" && "sequence" in input.message && input.message.sequence,
  );
  assert.deepEqual(sequences, [35, 36, 37]);
});

test("an exit after a leave waits until the leave has completed; one without does not", (t) => {
  const polite = makeHost(t, { shutdown: [{ type: "leave" }, { type: "exit", code: 0, text: "bye" }] });
  polite.host.shutdown();
  polite.host.shutdown();
  assert.deepEqual(polite.kinds(), ["shutdown"]);
  assert.deepEqual([polite.told, polite.ends], [["leave"], []]);
  polite.events.message({ type: "gone" });
  assert.deepEqual(polite.ends, [{ code: 0, text: "bye" }]);

  const abrupt = makeHost(t, { shutdown: [{ type: "exit", code: 74, text: "the disk is broken" }] });
  abrupt.host.shutdown();
  assert.deepEqual(abrupt.ends, [{ code: 74, text: "the disk is broken" }]);
});

test("an exit waits for the longest leave, because the watchdog is disarmed after it", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const { host, ends } = makeHost(t, { shutdown: [{ type: "leave" }, { type: "exit", code: 0, text: "stopped" }] });
  host.shutdown();

  t.mock.timers.tick(LONGEST_LEAVE_MS);
  assert.deepEqual(ends, []);

  t.mock.timers.tick(LONGEST_LEAVE_MS);
  assert.deepEqual(ends, [{ code: 0, text: "stopped" }]);
});

test("the death of the network thread and a missing outcome are bugs that terminate the node, once", async (t) => {
  const { events, ends } = makeHost(t);
  events.died("out of memory");
  events.died("again");
  assert.deepEqual(
    ends.map((end) => [end.code, /the network thread died: out of memory/.test(end.text)]),
    [[70, true]],
  );
  const device = { id: "power", type: "systole:dummy", parameters: {} };
  const other = makeHost(t, {
    change: [{ type: "plugin-call", kind: "fence-device", call: { id: 1, device, verb: "check", timeoutMs: 1 } }],
  });
  void other.host.change(change);
  await settle();
  assert.match(other.ends[0]?.text ?? "", /a plugin host that rejects/);
});

test("an exception in deciding code ends the node, although an observer has called it", (t) => {
  const calls = [
    (host: NodeHost) => host.attribute("a", "1"),
    (host: NodeHost) => host.emit({ kind: "transition", code: "because", text: "", severity: "info" }),
  ];
  for (const call of calls) {
    const { host, parts, ends } = makeHost(t);
    parts.machine.step = () => assert.fail();
    host.events.listen({ event: () => assert.fail(), changed: () => {} });

    parts.observers.attach("caller", () => call(host));

    assert.deepEqual([ends.map(({ code }) => code), parts.observers.disabled], [[70], []]);
  }
});
