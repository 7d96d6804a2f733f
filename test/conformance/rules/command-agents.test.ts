// Tests the conformance kit with agents that run commands. Each case is the `CORRECT` agent with some functions
// replaced: the kit must name each bug, and accept each harmless variant.
//
// A case names in `broken` the rule that it must violate. A case without it must pass. `unchecked` names a rule that
// the kit cannot check in that world (fake machine).

import { describe, test } from "node:test";
import { AgentError, defineResourceAgent, type ResourceState, type RunResult, Type } from "systole/sdk";
import {
  conformResourceAgent,
  createFakeWorld,
  type ResourceAgentSetup,
  type ScriptedRun,
  type TruthfulService,
} from "systole/sdk/testing";
import { COMMAND_STYLES, type Ctx, casesFor, type Expectation, expectReport, PERMISSIONS } from "./styles.ts";

/** `ctl`, `docker` and `podman` over named services, with the tools that find and kill processes. */
function machine(others: readonly string[] = []): TruthfulService {
  const running = new Set(others);
  let isHung = false;
  const matching = (words: readonly string[]) =>
    [...running].filter((name) => (words.includes("-x") ? name === words.at(-1) : name.includes(words.at(-1) ?? "")));
  const end = (names: readonly string[]): Partial<RunResult> => {
    for (const name of names) running.delete(name);
    return {};
  };
  const ctl: ScriptedRun = ([verb, name = ""]) => {
    const isRunning = running.has(name);
    if (verb === "list") return { stdout: [...running].map((each) => `${each} up\n`).join("") };
    if (verb === "json") return { stdout: JSON.stringify([...running].map((each) => ({ name: each }))) };
    if (verb === "exists") return { code: isRunning ? 0 : 1 };
    if (verb === "status") return isRunning ? {} : { code: 1, stderr: `${name} is not running` };
    if (verb === "inspect") return isRunning ? { stdout: "running\n" } : { code: 1, stderr: "Error: No such object" };
    if (verb === "start") return running.add(name) && {};
    if (verb === "quit" && !isRunning) return { code: 2, stderr: "Could not connect: Connection refused" };
    if (verb === "stop" && isHung) return { code: 2, stderr: "It does not answer" };
    return end(verb === "stop-all" ? [...running] : [name]);
  };
  const commands: Record<string, ScriptedRun> = {
    ctl,
    docker: ctl,
    podman: ctl,
    timeout: (words, options) => ctl(words.slice(2), options),
    systemctl: ([, name = ""]) => ({ stdout: running.has(name) ? "active\n" : "inactive\n" }),
    pgrep: (words) => ({ code: matching(words).length > 0 ? 0 : 1 }),
    pkill: (words) => (matching(words).length > 0 ? end(matching(words)) : { code: 1 }),
  };
  return {
    world: createFakeWorld({ commands, files: { "/etc/app/config": "{}" } }),
    state: () => (running.has("web") ? "running" : "stopped"),
    kill: () => void running.delete("web"),
    hang() {
      isHung = true;
    },
  };
}

/** The same machine without the hooks `state`, `kill` and `hang`, which a plugin's author need not provide. */
const plainWorld = () => machine().world;

/** A machine that has only one service, whatever name a command gives. */
function singleWorld() {
  let name: string | undefined;
  const ctl: ScriptedRun = ([verb, given]) => {
    if (verb === "start") name = given;
    if (verb === "kill") name = undefined;
    return { stdout: name === undefined ? "" : `${name} up\n`, code: verb === "exists" && name === undefined ? 1 : 0 };
  };
  return {
    ...machine(),
    world: createFakeWorld({ commands: { ctl } }),
    state: () => state(name !== undefined),
    kill: () => void ctl(["kill"], {}),
  };
}

/** The helpers passed to the functions of a case. */
interface Tools extends Ctx<{ readonly name: string }> {
  readonly name: string;
  sh(line: string): Promise<RunResult>;
  /** Resolves with any exit code. */
  attempt(line: string): Promise<RunResult>;
}

interface Case extends Expectation {
  monitor?(tools: Tools): Promise<ResourceState>;
  start?(tools: Tools): Promise<unknown>;
  stop?(tools: Tools): Promise<unknown>;
  readonly setup?: ResourceAgentSetup;
}

const state = (isRunning: boolean) => (isRunning ? "running" : "stopped");

async function listed({ sh }: Tools): Promise<string[]> {
  return (await sh("ctl list")).stdout.split("\n").flatMap((line) => line.split(" ")[0] || []);
}

/** Exit code 0 is yes, 1 is no, and any other is an error. */
async function holds({ attempt }: Tools, line: string): Promise<boolean> {
  const { code, stderr } = await attempt(line);
  if (code !== 0 && code !== 1) throw new AgentError("generic", `${line} failed: ${stderr}`);
  return code === 0;
}

const CORRECT = {
  monitor: async (tools: Tools) => state((await listed(tools)).includes(tools.name)),
  start: ({ sh, name }: Tools) => sh(`ctl start ${name}`),
  stop: ({ sh, name }: Tools) => sh(`ctl kill ${name}`),
};

const isListed = async (tools: Tools) => (await listed(tools)).includes(tools.name);
const timer = (ms: number) => new Promise((resolve) => void setTimeout(resolve, ms));

const EXIT_CODES: Record<string, Case> = {
  "reads exit code 1 as not there": { monitor: async (t) => state(await holds(t, `podman exists ${t.name}`)) },
  "reads exit code 1 with a message as not there": {
    monitor: async (t) => state(await holds(t, `ctl status ${t.name}`)),
  },
  "reads exit code 1 of pgrep as not there": { monitor: async (t) => state(await holds(t, `pgrep -x ${t.name}`)) },
  "reads every exit code but 0 as not there": {
    broken: "unseen-is-not-stopped",
    monitor: async ({ attempt, name }) => state((await attempt(`podman exists ${name}`)).code === 0),
  },
  "reads the exit code 1 of all errors as not there": {
    broken: "unseen-is-not-stopped",
    monitor: async (t) => state(await holds(t, `docker inspect ${t.name}`)),
  },
};

const PROBES: Record<string, Case> = {
  "turns a missing program into a generic error": {
    broken: "probes-without-software",
    monitor: (t) => CORRECT.monitor(t).catch((error: unknown) => Promise.reject(new Error(`Cannot list: ${error}`))),
  },
  "reports a missing program as a failed service": {
    broken: "probes-without-software",
    monitor: (t) => CORRECT.monitor(t).catch((error: unknown) => ({ failed: `Cannot list: ${error}` })),
  },
  "needs its configuration file in a probe": {
    broken: "probes-without-software",
    async monitor(t) {
      if ((await t.fs.readText("/etc/app/config")) === undefined) throw new AgentError("not-configured", "No file.");
      return await CORRECT.monitor(t);
    },
  },
  "answers stopped without its configuration file": {
    monitor: async (t) => state((await t.fs.readText("/etc/app/config")) !== undefined && (await isListed(t))),
  },
  "reads a deactivating unit as stopped": {
    broken: "paused-is-not-stopped",
    monitor: async ({ sh, name }) => state((await sh(`systemctl is-active ${name}`)).stdout === "active\n"),
  },
  "reads only an inactive unit as stopped": {
    monitor: async ({ sh, name }) => state((await sh(`systemctl is-active ${name}`)).stdout !== "inactive\n"),
  },
  "reads a paused container as stopped": {
    broken: "paused-is-not-stopped",
    monitor: async (t) => state((await isListed(t)) && (await t.sh(`docker inspect ${t.name}`)).stdout === "running\n"),
  },
};

const NAMES: Record<string, Case> = {
  "finds its name in JSON": {
    async monitor({ sh, name }) {
      const services: { name: string }[] = JSON.parse((await sh("ctl json")).stdout);
      return state(services.some((service) => service.name === name));
    },
  },
  "finds a service with a shorter name, which the machine runs by itself": { setup: { world: () => machine(["we"]) } },
  "searches a list for a substring": {
    broken: "matches-whole-names",
    monitor: async ({ sh, name }) => state((await sh("ctl list")).stdout.includes(name)),
  },
  "searches JSON for a suffix": {
    broken: "matches-whole-names",
    monitor: async ({ sh, name }) => state((await sh("ctl json")).stdout.includes(`${name}"`)),
  },
  "searches between word boundaries": {
    broken: "matches-whole-names",
    monitor: async ({ sh, name }) => state(new RegExp(`\\b${name}\\b`).test((await sh("ctl list")).stdout)),
  },
  "searches for a substring, in a world with one service": {
    broken: "matches-whole-names",
    setup: { world: singleWorld },
    monitor: async ({ sh, name }) => state((await sh("ctl list")).stdout.includes(name)),
  },
  "lets pgrep match a substring": {
    broken: "matches-whole-names",
    monitor: async (t) => state(await holds(t, `pgrep -f ${t.name}`)),
  },
  "lets pkill match a substring": { broken: "matches-whole-names", stop: (t) => holds(t, `pkill -9 -f ${t.name}`) },
  "kills by the exact name": { stop: (t) => holds(t, `pkill -9 -x ${t.name}`) },
  "stops all services": { broken: "stops-no-other", stop: ({ sh }) => sh("ctl stop-all") },
  "stops all services if its own runs": {
    broken: "stops-no-other",
    stop: async (t) => (await isListed(t)) && (await t.sh("ctl stop-all")),
  },
  "stops whatever is listed": {
    broken: "stops-no-other",
    async stop(t) {
      for (const name of await listed(t)) await t.sh(`ctl kill ${name}`);
    },
  },
  "stops whatever is listed if its own runs, beside a given sibling": {
    broken: "stops-no-other",
    setup: { sibling: { name: "mail" } },
    async stop(t) {
      if (await isListed(t)) for (const name of await listed(t)) await t.sh(`ctl kill ${name}`);
    },
  },
  "stops all services, where a machine can run only one": {
    setup: { sibling: false },
    stop: ({ sh }) => sh("ctl stop-all"),
  },
  "remembers its start, in a world with one service": {
    broken: "sees-a-foreign-copy",
    setup: { world: singleWorld },
    async monitor(t) {
      if (!(await holds(t, "ctl exists"))) return "stopped";
      return state((await t.state.get("started")) !== undefined);
    },
    start: (t) => t.state.set("started", "yes").then(() => CORRECT.start(t)),
    stop: ({ sh }) => sh("ctl kill"),
  },
  "is correct beside a given sibling": { setup: { sibling: { name: "mail" } } },
  "is correct in a world with one service": { unchecked: "stops-no-other", setup: { world: singleWorld } },
  "is correct in a world that ignores names": {
    unchecked: "stops-no-other",
    setup: { world: singleWorld },
    monitor: async (t) => state(await holds(t, `ctl exists ${t.name}`)),
  },
};

async function untilGone(t: Tools, forMs = Number.POSITIVE_INFINITY): Promise<boolean> {
  for (const deadlineMs = Date.now() + forMs; Date.now() < deadlineMs; await t.sleep(1_000))
    if (!(await isListed(t))) return true;
  return false;
}

const TIMEOUTS: Record<string, Case> = {
  "sleeps beyond its stop timeout": {
    broken: "ends-in-time",
    stop: (t) => t.sleep(45_000).then(() => CORRECT.stop(t)),
  },
  "sleeps beyond its start timeout": {
    broken: "ends-in-time",
    start: (t) => t.sleep(25_000).then(() => CORRECT.start(t)),
  },
  "sleeps within its timeout": { stop: (t) => t.sleep(15_000).then(() => CORRECT.stop(t)) },
  "waits by a timer of Node": { stop: (t) => timer(600).then(() => CORRECT.stop(t)) },
  "races its stop against a long sleep": {
    stop: (t) => Promise.all([CORRECT.stop(t), t.sleep(12_000), t.sleep(12_000)]),
  },
  "only asks politely": { broken: "stops-a-hung-service", stop: ({ sh, name }) => sh(`ctl stop ${name}`) },
  "only asks politely, in a world that cannot hang": {
    unchecked: "stops-a-hung-service",
    setup: { world: plainWorld },
    stop: ({ sh, name }) => sh(`ctl stop ${name}`),
  },
  "asks politely, then kills": { stop: (t) => t.sh(`ctl stop ${t.name}`).catch(() => CORRECT.stop(t)) },
};

const HANGS: Record<string, Case> = {
  "asks the service through its client, without a timeout": {
    broken: "stops-a-hung-service",
    setup: { world: plainWorld },
    stop: (t) => t.attempt(`ctl quit ${t.name}`).then(() => CORRECT.stop(t)),
  },
  "asks the service through its client, with a timeout": {
    setup: { world: plainWorld },
    stop: (t) => t.attempt(`timeout 5 ctl quit ${t.name}`).then(() => CORRECT.stop(t)),
  },
  "gives its client more time than it has itself": {
    broken: "stops-a-hung-service",
    setup: { world: plainWorld },
    stop: (t) => t.attempt(`timeout 30 ctl quit ${t.name}`).then(() => CORRECT.stop(t)),
  },
  "gives a container more time than it has itself": {
    broken: "stops-a-hung-service",
    setup: { world: plainWorld },
    stop: ({ sh, name }) => sh(`docker stop ${name} --time 60`),
  },
  "lets the container engine kill in time": {
    setup: { world: plainWorld },
    stop: ({ sh, name }) => sh(`docker stop ${name}`),
  },
  "sends SIGTERM and waits for ever": {
    broken: "stops-a-hung-service",
    setup: { world: plainWorld },
    stop: (t) => holds(t, `pkill -x ${t.name}`).then(() => untilGone(t)),
  },
  "sends SIGTERM and polls without a pause": {
    broken: "stops-a-hung-service",
    setup: { world: plainWorld },
    async stop(t) {
      for (await holds(t, `pkill -x ${t.name}`); await isListed(t); );
    },
  },
  "sends SIGKILL only after its timeout": {
    broken: "stops-a-hung-service",
    setup: { world: plainWorld },
    stop: async (t) => (await holds(t, `pkill -x ${t.name}`)) && ((await untilGone(t, 30_000)) || CORRECT.stop(t)),
  },
  "sends SIGKILL in time, by the wall clock": {
    setup: { world: plainWorld },
    stop: async (t) => (await holds(t, `pkill -x ${t.name}`)) && ((await untilGone(t, 8_000)) || CORRECT.stop(t)),
  },
  "falls back on a program that its world does not have": {
    unchecked: "stops-a-hung-service",
    setup: { world: plainWorld },
    stop: async (t) => (await holds(t, `pkill -x ${t.name}`)) && ((await untilGone(t, 3_000)) || t.sh("kill -9 4711")),
  },
};

const GROUPS: Record<string, Case>[] = [{ "is correct": {} }, EXIT_CODES, PROBES, NAMES, TIMEOUTS, HANGS];

for (const [style, sh] of Object.entries(COMMAND_STYLES)) {
  const tools = (ctx: Ctx<{ readonly name: string }>): Tools => ({
    ...ctx,
    name: ctx.params.name,
    sh: (line: string) => sh(ctx, line),
    attempt: (line: string) => sh(ctx, line, "nothrow"),
  });
  describe(`with ${style}, an agent that`, () => {
    for (const [title, variant] of GROUPS.flatMap((cases) => casesFor(style, cases)))
      test(`${title} ${variant.broken === undefined ? "passes" : `breaks ${variant.broken}`}`, async () => {
        const { monitor, start, stop } = { ...CORRECT, ...variant };
        const agent = defineResourceAgent({
          name: "case",
          summary: title,
          permissions: PERMISSIONS,
          timeouts: { start: "20s", stop: "20s" },
          parameters: Type.Object({ name: Type.String() }),
          monitor: (ctx) => monitor(tools(ctx)),
          start: async (ctx) => void (await start(tools(ctx))),
          stop: async (ctx) => void (await stop(tools(ctx))),
        });
        expectReport(
          await conformResourceAgent(agent, { parameters: { name: "web" }, world: machine, ...variant.setup }),
          variant,
        );
      });
  });
}
