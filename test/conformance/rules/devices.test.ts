// Tests the conformance kit with fence drivers over HTTP, commands and TCP. Each case is a correct driver with one
// function replaced: the kit must name each bug, and accept each harmless variant.
//
// A case names in `broken` the rule that it must violate. A case without it must pass.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { defineFenceDevice, type FetchOptions, type Power, type RunResult, Type } from "systole/sdk";
import {
  conformFenceDevice,
  createFakeWorld,
  findingsIn,
  type ScriptedFetch,
  type ScriptedRun,
} from "systole/sdk/testing";
import {
  COMMAND_STYLES,
  type Ctx,
  casesFor,
  type Expectation,
  expectReport,
  HTTP_STYLES,
  PERMISSIONS,
} from "./styles.ts";

const NAMES = ["victim", "bystander"];

/**
 * A hypervisor with an HTTP interface, a command and a text protocol. `isSimple`: it reports every unknown machine as
 * off.
 */
function hypervisor(isSimple = false) {
  const on = new Set(NAMES);
  const stateOf = (name: string) => (on.has(name) ? "running" : "stopped");
  const knows = (name: string) => isSimple || NAMES.includes(name);
  const set = (name: string, action = "") => (action === "on" ? on.add(name) : on.delete(name)) && {};
  const listing = () => NAMES.map((name, id) => ({ id: `id${id}`, name, state: stateOf(name) }));
  const urls: Record<string, ScriptedFetch> = {
    "http://device/vms": () => ({ text: JSON.stringify(listing()) }),
    "http://device/login": () => ({}),
    "http://device/logout": () => ({}),
  };
  for (const [id, name] of NAMES.entries()) {
    const vm: ScriptedFetch = ({ method, body }) =>
      method === "POST" ? set(name, body) || {} : { text: JSON.stringify({ name, state: stateOf(name) }) };
    Object.assign(urls, { [`http://device/vms/${name}`]: vm, [`http://device/vms/id${id}`]: vm });
    urls[`http://device/instances/${name}`] = () => ({ status: on.has(name) ? 200 : 404, text: '{"up":true}' });
  }
  const virsh: ScriptedRun = ([verb, name = ""]) => {
    if (verb === "list") return { stdout: `Name State\n${NAMES.map((each) => `${each} ${stateOf(each)}\n`).join("")}` };
    if (verb === "running") return { stdout: `Name\n${[...on].join("\n")}\n` };
    const found = verb === "find" ? NAMES.find((each) => each.startsWith(name)) : name;
    if (found === undefined || !knows(found)) return { code: 1, stderr: "error: no such machine" };
    if (verb === "status") return { code: on.has(name) ? 0 : 2, stdout: `Status: ${on.has(name) ? "ON" : "OFF"}\n` };
    return verb === "state" || verb === "find" ? { stdout: `${stateOf(found)}\n` } : set(name, verb) || {};
  };
  const telnet = (bytes: Uint8Array) => {
    const name = new TextDecoder().decode(bytes);
    return name === "" ? [] : [new TextEncoder().encode(knows(name) ? stateOf(name) : "E102")];
  };
  const world = createFakeWorld({ urls, commands: { virsh }, streams: { "device:23": telnet } });
  return { world, power: (name: string) => (on.has(name) ? "on" : "off") } as const;
}

const POWERS: Readonly<Record<string, Power>> = { running: "on", stopped: "off" };
const powerOf = (state: unknown): Power => POWERS[`${state}`.trim()] ?? "unknown";

interface Case<Tools> extends Expectation {
  power?(target: string, tools: Tools): Promise<Power>;
  setPower?(target: string, want: "on" | "off", tools: Tools): Promise<unknown>;
  check?(tools: Tools): Promise<void>;
  readonly isSimple?: true;
  /** The other rules that the same mistake violates. */
  readonly alsoBroken?: readonly string[];
}

function testAll<Tools>(
  style: string,
  tools: (ctx: Ctx) => Tools,
  correct: Required<Pick<Case<Tools>, "power" | "setPower">>,
  cases: Record<string, Case<Tools>>,
): void {
  describe(`with ${style}, a driver that`, () => {
    for (const [title, variant] of casesFor<Case<Tools>>(style, { "is correct": {}, ...cases }))
      test(`${title} ${variant.broken === undefined ? "passes" : `breaks ${variant.broken}`}`, async () => {
        const { power, setPower, check } = { ...correct, ...variant };
        const device = defineFenceDevice({
          name: "case",
          summary: title,
          parameters: Type.Object({}),
          permissions: PERMISSIONS,
          timeouts: { setPower: "20s" },
          power: (target, ctx) => power(target, tools(ctx)),
          setPower: async (target, want, ctx) => void (await setPower(target, want, tools(ctx))),
          ...(check && { check: (ctx: Ctx) => check(tools(ctx)) }),
        });
        const world = () => hypervisor(variant.isSimple);
        const report = await conformFenceDevice(device, { world });
        if (variant.alsoBroken === undefined) return expectReport(report, variant);

        const rules = new Set(findingsIn(report).map(({ rule }) => rule));
        assert.deepEqual(rules, new Set([variant.broken, ...variant.alsoBroken]));
      });
  });
}

interface Rest extends Pick<Ctx, "sleep"> {
  ask(path: string, options?: FetchOptions): Promise<{ status: number; text: string }>;
}

interface Vm {
  readonly id: string;
  readonly name: string;
  readonly state: string;
}

async function text({ ask }: Rest, path: string, options?: FetchOptions): Promise<string> {
  const answer = await ask(path, options);
  if (answer.status !== 200) throw new Error(`The device answered ${answer.status}.`);
  return answer.text;
}

async function list(rest: Rest): Promise<Vm[]> {
  const vms: unknown = JSON.parse(await text(rest, "/vms"));
  if (!Array.isArray(vms)) throw new Error("The device sent no list.");
  return vms;
}

const REST = {
  power: async (target: string, rest: Rest) => powerOf(JSON.parse(await text(rest, `/vms/${target}`)).state),
  setPower: (target: string, want: string, rest: Rest) => text(rest, `/vms/${target}`, { method: "POST", body: want }),
};

/** A buggy driver that reports "off" for the HTTP statuses that `isOff` accepts. */
function offFor(isOff: (status: number) => boolean): Case<Rest> {
  return {
    broken: "error-is-not-off",
    async power(target, rest) {
      const answer = await rest.ask(`/vms/${target}`);
      return isOff(answer.status) ? "off" : powerOf(JSON.parse(answer.text).state);
    },
  };
}

function byState(read: (state: string) => Power): (target: string, rest: Rest) => Promise<Power> {
  return async (target, rest) => {
    const { state } = JSON.parse(await text(rest, `/vms/${target}`));
    return typeof state === "string" ? read(state) : "unknown";
  };
}

const BY_HTTP: Record<string, Case<Rest>> = {
  "reads every HTTP error as off": offFor((status) => status !== 200),
  "reads 404 as off": offFor((status) => status === 404),
  "reads a server error as off": offFor((status) => status >= 500),
  "retries after an error": { power: (target, rest) => REST.power(target, rest).catch(() => REST.power(target, rest)) },
  "reads the missing instance of a known machine as off": {
    async power(target, rest) {
      if (JSON.parse(await text(rest, `/vms/${target}`)).name !== target) return "unknown";
      const { status } = await rest.ask(`/instances/${target}`);
      return status === 404 ? "off" : status === 200 ? "on" : "unknown";
    },
  },
  "reads any missing instance as off": {
    broken: "unknown-target-is-not-off",
    async power(target, rest) {
      const { status } = await rest.ask(`/instances/${target}`);
      return status === 404 ? "off" : status === 200 ? "on" : "unknown";
    },
  },
  "switches all machines that contain the target": {
    broken: "matches-whole-names",
    async setPower(target, want, rest) {
      for (const { name } of await list(rest)) if (name.includes(target)) await REST.setPower(name, want, rest);
    },
  },
  "reads all but running as off": {
    broken: "paused-is-not-off",
    alsoBroken: ["never-guesses-off"],
    power: byState((state) => (state === "running" ? "on" : "off")),
  },
  "reads suspended as off": {
    broken: "paused-is-not-off",
    power: byState((state) => (state === "suspended" ? "off" : powerOf(state))),
  },
  "reads all but stopped as on": { power: byState((state) => (state === "stopped" ? "off" : "on")) },
  "finds its target in a list": {
    power: async (target, rest) => powerOf((await list(rest)).find(({ name }) => name === target)?.state),
  },
  "reads a target that is not listed as off": {
    broken: "unknown-target-is-not-off",
    alsoBroken: ["never-guesses-off"],
    power: async (target, rest) => powerOf((await list(rest)).find(({ name }) => name === target)?.state ?? "stopped"),
  },
  "reads the first machine that contains the target": {
    broken: "matches-whole-names",
    power: async (target, rest) => powerOf((await list(rest)).find(({ name }) => name.includes(target))?.state),
  },
  "switches the first machine that begins with the target": {
    broken: "matches-whole-names",
    setPower: async (target, want, rest) =>
      REST.setPower(`${(await list(rest)).find(({ name }) => name.startsWith(target))?.id}`, want, rest),
  },
  "logs out only after success": {
    broken: "logs-out",
    async power(target, rest) {
      const power = await text(rest, "/login").then(() => REST.power(target, rest));
      return await text(rest, "/logout").then(() => power);
    },
  },
  "always logs out": {
    power: (target, rest) =>
      text(rest, "/login").then(() => REST.power(target, rest).finally(() => rest.ask("/logout"))),
  },
  "asks for a graceful shutdown": {
    broken: "cuts-the-power",
    setPower: (target, want, rest) => REST.setPower(target, want === "off" ? "GracefulShutdown" : want, rest),
  },
  "asks for a graceful shutdown, and then forces it": {
    async setPower(target, want, rest) {
      if (want === "off") await REST.setPower(target, "GracefulShutdown", rest).then(() => rest.sleep(5_000));
      if ((await REST.power(target, rest)) !== want) await REST.setPower(target, want, rest);
    },
  },
  "waits beyond its timeout": {
    broken: "ends-in-time",
    setPower: (target, want, rest) => REST.setPower(target, want, rest).then(() => rest.sleep(30_000)),
  },
  "fails its check while a machine is off": {
    broken: "check-works",
    async check(rest) {
      if ((await REST.power("victim", rest)) !== "on") throw new Error("The power is off.");
    },
  },
};

for (const [style, ask] of Object.entries(HTTP_STYLES))
  testAll<Rest>(
    style,
    (ctx) => ({ sleep: ctx.sleep, ask: (path, options) => ask(ctx, `http://device${path}`, options) }),
    REST,
    BY_HTTP,
  );

type Virsh = (line: string, nothrow?: "nothrow") => Promise<RunResult>;

const VIRSH = {
  power: async (target: string, virsh: Virsh) => powerOf((await virsh(`state ${target}`)).stdout),
  setPower: (target: string, want: string, virsh: Virsh) => virsh(`${want} ${target}`),
};

const BY_COMMAND: Record<string, Case<Virsh>> = {
  "is correct in a world that reports unknown machines as off": {
    isSimple: true,
    unchecked: "unknown-target-is-not-off",
  },
  "reads exit code 2 as off, as its program defines it": {
    async power(target, virsh) {
      const { code } = await virsh(`status ${target}`, "nothrow");
      return code === 0 ? "on" : code === 2 ? "off" : "unknown";
    },
  },
  "reads a failed command as off": {
    broken: "error-is-not-off",
    async power(target, virsh) {
      const { code, stdout } = await virsh(`state ${target}`, "nothrow");
      return code === 1 ? "off" : powerOf(stdout);
    },
  },
  "reads a machine that does not exist as off": {
    broken: "error-is-not-off",
    async power(target, virsh) {
      const { stdout, stderr } = await virsh(`state ${target}`, "nothrow");
      return stderr.includes("no such machine") ? "off" : powerOf(stdout);
    },
  },
  "reads whatever is not in the list of running machines as off": {
    broken: "unknown-target-is-not-off",
    async power(target, virsh) {
      const [head, ...names] = (await virsh("running")).stdout.split("\n");
      return head !== "Name" ? "unknown" : names.includes(target) ? "on" : "off";
    },
  },
  "reads any other state in a table as off": {
    broken: "paused-is-not-off",
    alsoBroken: ["never-guesses-off"],
    async power(target, virsh) {
      const row = (await virsh("list")).stdout.split("\n").find((line) => line.startsWith(`${target} `));
      return row === undefined ? "unknown" : row.endsWith("running") ? "on" : "off";
    },
  },
  "searches a table for the end of a name": {
    broken: "matches-whole-names",
    power: async (target, virsh) => powerOf(new RegExp(`${target} (\\w+)`).exec((await virsh("list")).stdout)?.[1]),
  },
  "searches a table for the whole name": {
    power: async (target, virsh) =>
      powerOf(new RegExp(`^${target} (\\w+)`, "m").exec((await virsh("list")).stdout)?.[1]),
  },
  "lets the program match a prefix": {
    broken: "matches-whole-names",
    power: async (target, virsh) => powerOf((await virsh(`find ${target}`)).stdout),
  },
  "shuts the machine down": {
    broken: "cuts-the-power",
    setPower: (target, want, virsh) => VIRSH.setPower(target, want === "off" ? "shutdown" : want, virsh),
  },
};

for (const [style, sh] of Object.entries(COMMAND_STYLES))
  testAll<Virsh>(style, (ctx) => (line, nothrow) => sh(ctx, `virsh ${line}`, nothrow), VIRSH, BY_COMMAND);

async function telnet(target: string, { tcp }: Ctx): Promise<string> {
  const socket = await tcp.connect({ host: "device", port: 23 });
  await socket.write(new TextEncoder().encode(target));
  return new TextDecoder().decode(await socket.read());
}

testAll<Ctx>(
  "ctx.tcp",
  (ctx) => ctx,
  {
    power: (target, ctx) => telnet(target, ctx).then(powerOf),
    setPower: (target, want, { run }) => run("virsh", [want, target]),
  },
  {
    "reads all but running as off": {
      broken: "paused-is-not-off",
      alsoBroken: ["never-guesses-off", "unreached-is-not-off", "error-is-not-off"],
      power: (target, ctx) =>
        telnet(target, ctx).then((state) => (state === "E102" ? "unknown" : state === "running" ? "on" : "off")),
    },
    "reads an error code as off": {
      broken: "unknown-target-is-not-off",
      power: (target, ctx) => telnet(target, ctx).then((state) => (state === "E102" ? "off" : powerOf(state))),
    },
  },
);
