// Scenarios in virtual time: an agent keeps its own timeouts, and its `stop` terminates a hung service.

import type { Ended } from "../caller.ts";
import {
  channelOf,
  type Deed,
  optionOf,
  programOf,
  requestOf,
  serverOf,
  spellDeed,
  wordsOf,
} from "../capability-call.ts";
import { Broken, NotChecked } from "../finding.ts";
import { saidBy } from "../harness.ts";
import type { Fate, FateOf } from "../recorded-context.ts";
import { checkTimeout, spellLateness, timeoutMsOf } from "../timeouts.ts";
import { type AgentBench, spellState } from "./harness.ts";
import { type AgentRule, coursesOf, prepared, type Scenario, type Stage } from "./setup.ts";

/** As on the host: a daemon is killed after the grace period, or after this share of the remaining time. */
const DEFAULT_GRACE_MS = 5_000;
const GRACE_SHARE = 0.8;
const ENGINE_GRACE_SECONDS = 10;

const NO_CONNECTION = /refused|ECONN|(not|n't|unable to|failed to) (be reached|connect)|unreachable/i;
const NO_OBJECT = /no such|not found|unknown/i;
const LOOPBACK = /^(localhost:|127\.|\[?::1\]?:|\/)/;
const FORCE = /^-(9|0)$|^9$|^-*(SIG)?KILL$|^--signal=(9|(SIG)?KILL)$|force|immediate|^--retry/i;
const KILLERS = /^(kill|pkill|killall)$/;
const IGNORED: Fate = { reply: { code: 0, text: "" } };

/** Observations from `monitor` and `stop` of the healthy service. */
interface Survey {
  readonly usual: ReadonlySet<string>;
  /** Faults for the requests that the service itself must serve, by `keyOf`. */
  readonly served: ReadonlyMap<string, Fate>;
  readonly hasDaemon: boolean;
  readonly stop: readonly Deed[];
}

function keyOf(deed: Deed): string {
  return serverOf(deed) ?? wordsOf(deed).join(" ");
}

/** Replays a call in another fake world. Resolves with the error text if it fails there. */
async function replay({ bench }: AgentBench, deed: Deed): Promise<string | undefined> {
  const context = bench.world.context({});
  const [program, ...args] = wordsOf(deed);
  const [host, port] = [String(optionOf(deed, "host")), Number(optionOf(deed, "port"))];
  try {
    if (program !== undefined) {
      const { code, stdout, stderr } = await context.run(program, args, { allowFailure: true });
      return code === 0 ? undefined : `${stdout}${stderr}`;
    }
    if (deed.name === "tcp.connect") await context.tcp.connect({ host, port });
    else if (deed.name === "unix.connect") await context.unix.connect(String(deed.args[0]));
    else await context.fetch(String(deed.args[0]));
    return undefined;
  } catch (error) {
    return saidBy(error);
  }
}

/** Whether the call finds no server in a world where the service never ran. */
async function needsService(stage: Stage, deed: Deed): Promise<boolean> {
  const complaint = await replay(await stage.enter(), deed);
  if (complaint === undefined || NO_CONNECTION.test(complaint)) return complaint !== undefined;
  if (channelOf(deed) === "command" || NO_OBJECT.test(complaint)) return false;
  return (await replay(await prepared(stage, "stop"), deed)) === undefined;
}

/** How long a container engine waits before it kills a hung container; undefined for other calls. */
function engineGraceMs(deed: Deed): number | undefined {
  const line = wordsOf(deed).join(" ");
  if (!/^(docker|podman|nerdctl)$/.test(programOf(deed)) || !/^\S+ (container )?stop /.test(line)) return undefined;
  const seconds = Number(/ (?:-t|--time|--timeout)[ =]?(-?\d+)\b/.exec(line)?.[1] ?? ENGINE_GRACE_SECONDS);
  return seconds < 0 ? Number.POSITIVE_INFINITY : seconds * 1_000;
}

async function survey(stage: Stage): Promise<Survey> {
  const agent = await prepared(stage, "stop");
  const { world } = agent.bench;
  const hasDaemon = world.daemon() !== undefined;
  const isMarker = world.daemon()?.program === "sleep";
  const monitor = (await agent.call("monitor")).call.deeds;
  let lastWithDaemon: Deed | undefined;
  const observe: FateOf = (_at, deed) => {
    if (world.daemon() !== undefined && deed.name !== "sleep") lastWithDaemon = deed;
    return undefined;
  };
  const stop = (await agent.call("stop", { fate: observe })).call.deeds;
  // Many fakes always respond on the daemon's port. A server that is also queried while the service is stopped is a different one.
  const others = (await (await stage.enter()).call("monitor")).call.deeds.map(serverOf);
  const own = isMarker ? [] : monitor.map(serverOf).filter((server) => !others.includes(server));
  const served = new Map<string, Fate>();
  for (const deed of [...monitor, ...stop]) {
    const server = serverOf(deed);
    const isCommand = channelOf(deed) === "command";
    if ((server === undefined && !isCommand) || deed.error !== undefined) continue;
    if (wordsOf(deed).some((word) => FORCE.test(word))) continue;
    const isLocal = hasDaemon && server !== undefined && LOOPBACK.test(server);
    const takesMs = engineGraceMs(deed);
    if (takesMs !== undefined) served.set(keyOf(deed), { takesMs });
    else if (isCommand && KILLERS.test(programOf(deed))) served.set(keyOf(deed), IGNORED);
    else if ((isLocal && own.includes(server)) || (await needsService(stage, deed))) served.set(keyOf(deed), "hang");
    else if (deed === lastWithDaemon) served.set(keyOf(deed), isCommand ? IGNORED : "hang");
  }
  return { usual: new Set([...monitor, ...stop].map(requestOf)), served, hasDaemon, stop };
}

/** Stops a hung service. `unserved`: the first request that it ignored. `fallback`: the first unusual call that `stop` made then. */
async function stopHung(
  agent: AgentBench,
  { usual, served, hasDaemon }: Survey,
): Promise<{ ended: Ended; unserved: Deed | undefined; fallback: Deed | undefined }> {
  let unserved: Deed | undefined;
  const later: Deed[] = [];
  const isAlive = (): boolean => {
    if (hasDaemon) return agent.bench.world.daemon() !== undefined;
    // Without `state`, assume that any other call may have stopped the service.
    return agent.truth === undefined ? later.length === 0 : agent.truth.state() !== "stopped";
  };
  const fate: FateOf = (_at, deed, remainingMs) => {
    if (deed.name === "daemon.stop" && isAlive())
      return { takesMs: Math.min(Number(optionOf(deed, "graceMs") ?? DEFAULT_GRACE_MS), remainingMs * GRACE_SHARE) };
    const ignored = isAlive() ? served.get(keyOf(deed)) : undefined;
    if (ignored !== undefined) unserved ??= deed;
    else if (unserved !== undefined && (keyOf(deed) !== "" || deed.name === "processes.kill")) later.push(deed);
    return ignored;
  };
  agent.truth?.hang?.();
  const ended = await agent.call("stop", { fate, timeoutMs: timeoutMsOf(agent.spec.timeouts?.stop), isTrial: true });
  return { ended, unserved, fallback: later.find((deed) => !usual.has(requestOf(deed))) };
}

/** Completes "`stop` ..."; undefined if the service stopped in time. As in a cluster, a failed `stop` is then accepted. */
async function failureOf(agent: AgentBench, ended: Ended): Promise<string | undefined> {
  if (ended.call.timedOut) return spellLateness(ended, agent.spec.timeouts?.stop);
  const seen = await agent.sees();
  const state = agent.bench.world.daemon() === undefined ? (agent.truth?.state() ?? seen) : "running";
  if (state === "stopped") return undefined;
  if ("error" in ended.outcome) return `failed: ${saidBy(ended.outcome.error)}`;
  return `reported success, and the service is ${spellState(state)}`;
}

const ADD_HANG =
  "Return `{ world, state, hang }` from `world`, with a `hang` after which only force ends the service. If it cannot hang, `hang` does nothing.";

export const TIMEOUT_SCENARIOS = {
  async "ends-in-time"(stage) {
    for (const course of coursesOf(await stage.enter())) {
      const agent = await prepared(stage, course);
      const { timeouts = {} } = agent.spec;
      if (timeouts[course] === undefined) await agent.call(course);
      for (const verb of [course, "monitor"] as const)
        await checkTimeout(verb, agent.work(verb), timeouts[verb], (timed) => agent.call(verb, timed));
    }
  },

  async "stops-a-hung-service"(stage) {
    const known = await survey(stage);
    const agent = await prepared(stage, "stop");
    const canHang = agent.truth?.hang !== undefined;
    const { ended, unserved, fallback } = await stopHung(agent, known);
    const failure = await failureOf(agent, ended);
    if (failure === undefined) {
      const isOpaque = unserved === undefined && !known.hasDaemon && known.stop.some((deed) => keyOf(deed) !== "");
      if (isOpaque && !canHang) throw new NotChecked(`The kit cannot make this service hang. ${ADD_HANG}`);
      return;
    }
    // A fake world for the healthy service need not model the forced stop.
    if (fallback !== undefined && !canHang)
      throw new NotChecked(
        `\`stop\` fell back on \`${spellDeed(fallback)}\`, which did not end the service in this world. ${ADD_HANG}`,
      );
    const cause = unserved === undefined ? "hung" : `ignored \`${spellDeed(unserved)}\``;
    throw new Broken("stops-a-hung-service", `when the service ${cause}, \`stop\` ${failure}`, {
      ...(unserved && { trace: unserved.trace }),
      work: agent.work("stop"),
    });
  },
} satisfies Partial<Record<AgentRule, Scenario>>;
