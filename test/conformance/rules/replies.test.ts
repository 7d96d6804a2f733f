// Tests the conformance kits with plugins that work with tidy scripted replies, and fail with real ones: split into
// chunks, with warnings, or with errors. The kit must name each bug, and accept the correct variant beside it.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  type ByteReader,
  defineAlertSink,
  defineFenceDevice,
  defineResourceAgent,
  findCopies,
  type Power,
  pollUntil,
  type ResourceReport,
  type ResourceState,
  Type,
} from "systole/sdk";
import {
  type ConformanceReport,
  conformAlertSink,
  conformFenceDevice,
  conformResourceAgent,
  createFakeWorld,
  type FakeWorld,
  findingsIn,
} from "systole/sdk/testing";
import { type Ctx, PERMISSIONS } from "./styles.ts";

const HEALTH = "http://127.0.0.1:8080/health";
const CONFIG = "/etc/app/config";
const MARKER = "/var/lib/app/marker";
const BASE = { name: "case", summary: "A case", parameters: Type.Object({}), permissions: PERMISSIONS };

interface Expected {
  /** The rule that the plugin violates. */
  readonly broken?: string;
  /** The function that the advice is about. */
  readonly advised?: string;
}

function titleOf(subject: string, { broken, advised }: Expected): string {
  if (broken !== undefined) return `${subject} breaks ${broken}`;
  return `${subject} passes${advised === undefined ? "" : " with advice"}`;
}

function expectOutcome(report: ConformanceReport, { broken, advised }: Expected): void {
  const findings = findingsIn(report);
  const advice = (report.advice ?? []).filter((text) => !text.includes("was not fully checked"));
  assert.deepEqual(
    [findings.map(({ rule }) => rule), advice.map((text) => /`(monitor|stop|check)`/.exec(text)?.[1])],
    [broken === undefined ? [] : [broken], advised === undefined ? [] : [advised]],
    JSON.stringify([findings, advice]),
  );
}

async function readOnce(reader: ByteReader): Promise<string> {
  return new TextDecoder().decode(await reader.read());
}

async function readLine(reader: ByteReader): Promise<string> {
  const chunk = await readOnce(reader);
  return chunk === "" || chunk.endsWith("\n") ? chunk : chunk + (await readLine(reader));
}

async function ask({ tcp }: Ctx, host: string, port: number, question: string): Promise<ByteReader> {
  const socket = await tcp.connect({ host, port });
  await socket.write(new TextEncoder().encode(question));
  return socket;
}

function machine(): FakeWorld {
  const served = <Answer>(answer: Answer): Answer => {
    if (world.daemon() === undefined) throw new Error("Connection refused");
    return answer;
  };
  const world: FakeWorld = createFakeWorld({
    files: { [CONFIG]: '{ "graceMs": 3000 }' },
    urls: { [HEALTH]: () => served({ text: "ok\n" }) },
    streams: { "127.0.0.1:6379": (bytes) => served(bytes.length === 0 ? [] : [Buffer.from("ok\n")]) },
    commands: {
      ctl: () => (world.daemon() === undefined ? { code: 2, stderr: "Connection refused" } : { stdout: "ok\n" }),
      ip: () => ({ stdout: "ok\n" }),
    },
  });
  return world;
}

interface AgentCase extends Expected {
  /** The part of `monitor` for a daemon that lives. */
  health?(ctx: Ctx): Promise<ResourceState | ResourceReport>;
  afterLaunch?(ctx: Ctx): Promise<unknown>;
  graceMs?(ctx: Ctx): Promise<number>;
}

const stateOf = (text: string): ResourceState => (text === "ok\n" ? "running" : { failed: `It says "${text}".` });
const graceIn = async ({ fs }: Ctx): Promise<number> => JSON.parse((await fs.readText(CONFIG)) ?? "{}").graceMs ?? 0;
const isReady = ({ fetch }: Ctx): Promise<boolean> => fetch(HEALTH).then(Boolean, () => false);

const AGENTS: Record<string, AgentCase> = {
  "compares stdout": { health: async ({ $ }) => stateOf((await $`ctl ping`).stdout) },
  "compares stdout with stderr": {
    broken: "ignores-warnings",
    health: async ({ $ }) => stateOf(await $`ctl ping`.text()),
  },
  "compares all output of a program that never warns": { health: async ({ $ }) => stateOf(await $`ip link`.text()) },
  "reads a line from a socket": {
    health: async (ctx) => stateOf(await readLine(await ask(ctx, "127.0.0.1", 6379, "ping\n"))),
  },
  "reads once from a socket": {
    broken: "reads-whole-replies",
    health: async (ctx) => stateOf(await readOnce(await ask(ctx, "127.0.0.1", 6379, "ping\n"))),
  },
  "reads once from an HTTP body": {
    broken: "reads-whole-replies",
    health: async ({ http }) => stateOf(await readOnce(await http.request(HEALTH))),
  },
  "reads once from a pipe": {
    broken: "reads-whole-replies",
    health: async ({ spawn }) => stateOf(await readOnce((await spawn("ctl", ["ping"])).stdout)),
  },
  "reports an HTTP error as degraded": {
    health: async ({ fetch }) =>
      (await fetch(HEALTH)).status === 200 ? "running" : { state: "running", degraded: "It has errors." },
  },
  "ignores the HTTP status": { broken: "sees-errors", health: ({ fetch }) => fetch(HEALTH).then(() => "running") },
  "ignores the exit code": {
    broken: "sees-errors",
    health: ({ run }) => run("ctl", ["ping"], { allowFailure: true }).then(() => "running"),
  },
  "reads a server error as stopped": {
    broken: "errors-are-not-stopped",
    health: ({ fetch }) => fetch(HEALTH).then(({ status, text }) => (status >= 500 ? "stopped" : stateOf(text))),
  },
  "reads a closed port as stopped": {
    broken: "errors-are-not-stopped",
    health: ({ fetch }) =>
      fetch(HEALTH).then(
        ({ text }) => stateOf(text),
        (error: Error) => (error.message.includes("ECONNREFUSED") ? "stopped" : { failed: error.message }),
      ),
  },
  "polls its new daemon": { afterLaunch: (ctx) => pollUntil(ctx, { interval: 100 }, () => isReady(ctx)) },
  "asks its new daemon after a pause": {
    afterLaunch: ({ fetch }) => new Promise((resolve) => void setTimeout(resolve, 50)).then(() => fetch(HEALTH)),
  },
  "asks its new daemon at once": { broken: "waits-for-its-daemon", afterLaunch: ({ fetch }) => fetch(HEALTH) },
  "stops without its configuration": { graceMs: (ctx) => graceIn(ctx).catch(() => 0) },
  "stops with a missing configuration, but not with a broken one": { broken: "stop-needs-no-file", graceMs: graceIn },
};

for (const [title, variant] of Object.entries(AGENTS)) {
  test(titleOf(`an agent that ${title}`, variant), async () => {
    const agent = defineResourceAgent({
      ...BASE,
      async monitor(ctx) {
        const { identity, leftBehind } = await ctx.daemon.adopt();
        if (leftBehind.length > 0) return { failed: "Processes are left." };
        if (identity !== undefined) return (await variant.health?.(ctx)) ?? "running";
        return (await findCopies(ctx, "server", [])).length > 0 ? { failed: "A copy runs." } : "stopped";
      },
      async start(ctx) {
        await ctx.daemon.start("server");
        await variant.afterLaunch?.(ctx);
      },
      stop: async (ctx) => await ctx.daemon.stop({ graceMs: (await variant.graceMs?.(ctx)) ?? 0 }),
    });
    const report = await conformResourceAgent(agent, { world: machine });
    expectOutcome(report, variant);
  });
}

test("an agent without a daemon whose stop needs a file passes with advice", async () => {
  const agent = defineResourceAgent({
    ...BASE,
    monitor: async ({ fs }) => ((await fs.readText(MARKER)) === undefined ? "stopped" : "running"),
    start: ({ fs }) => fs.writeText(MARKER, ""),
    stop: (ctx) => graceIn(ctx).then(() => ctx.fs.remove(MARKER)),
  });
  expectOutcome(await conformResourceAgent(agent, { world: machine }), { advised: "stop" });
});

function outlets(): FakeWorld {
  const powers = new Map(["victim", "bystander"].map((name) => [name, "on"]));
  const lineOf = (name = ""): string => `${powers.get(name) ?? "error"}\n`;
  const ctl = ([name = "", want]: readonly string[]) => {
    if (want !== undefined && powers.has(name)) powers.set(name, want);
    return { stdout: lineOf(name) };
  };
  return createFakeWorld({
    commands: { ctl },
    streams: { "device:23": (bytes) => (bytes.length === 0 ? [] : [Buffer.from(lineOf(`${Buffer.from(bytes)}`))]) },
    urls: { "http://device/status": () => ({}) },
  });
}

interface DeviceCase extends Expected {
  read?(target: string, ctx: Ctx): Promise<string>;
  check?(ctx: Ctx): Promise<void>;
}

const DEVICES: Record<string, DeviceCase> = {
  "reads a line from a socket": { read: (target, ctx) => ask(ctx, "device", 23, target).then(readLine) },
  "reads once from a socket": {
    broken: "reads-whole-replies",
    read: (target, ctx) => ask(ctx, "device", 23, target).then(readOnce),
  },
  "compares stdout with stderr": {
    broken: "ignores-warnings",
    read: (target, { run }) => run("ctl", [target]).then(({ stdout, stderr }) => stdout + stderr),
  },
  "checks the status of its check": {
    check: async ({ fetch }) => assert.equal((await fetch("http://device/status")).status, 200),
  },
  "ignores the status of its check": {
    broken: "check-works",
    advised: "check",
    check: async ({ fetch }) => void (await fetch("http://device/status")),
  },
};

const POWERS: Readonly<Record<string, Power>> = { "on\n": "on", "off\n": "off" };

for (const [title, variant] of Object.entries(DEVICES)) {
  test(titleOf(`a driver that ${title}`, variant), async () => {
    const { read = async (target, { run }) => (await run("ctl", [target])).stdout, check } = variant;
    const device = defineFenceDevice({
      ...BASE,
      power: async (target, ctx) => POWERS[await read(target, ctx)] ?? "unknown",
      setPower: async (target, want, { run }) => void (await run("ctl", [target, want])),
      ...(check && { check }),
    });
    expectOutcome(await conformFenceDevice(device, { world: outlets }), variant);
  });
}

test("an alert sink that overlooks server errors breaks undelivered-is-no-success", async () => {
  const sink = defineAlertSink({
    ...BASE,
    async deliver(_alert, { fetch }) {
      const { status } = await fetch("http://device/status");
      if (status >= 400 && status < 500) throw new Error(`It answers ${status}.`);
    },
  });
  expectOutcome(await conformAlertSink(sink, { world: outlets }), { broken: "undelivered-is-no-success" });
});
