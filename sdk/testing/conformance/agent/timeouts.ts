// Scenarios in virtual time: an agent keeps its own timeouts, and its `stop` terminates a hung service.

import type { CallResult } from "../caller.ts";
import {
  argvOf,
  type CapabilityCall,
  channelOf,
  formatCall,
  isLoopback,
  optionOf,
  programOf,
  serializeRequest,
  serverOf,
} from "../capability-call.ts";
import { recordEvidence, violation } from "../evidence.ts";
import { NotChecked } from "../finding.ts";
import { messageOf } from "../harness.ts";
import type { Fault, FaultInjector } from "../recorded-context.ts";
import { checkTimeout, formatTimeout, timeoutMsOf } from "../timeouts.ts";
import { type AgentHarness, formatState } from "./harness.ts";
import { operationsOf, prepareFor, type ScenarioContext, type Scenarios } from "./setup.ts";

/** As on the host: a daemon is killed after the grace period, or after this share of the remaining time. */
const DEFAULT_GRACE_MS = 5_000;
const GRACE_SHARE = 0.8;
/** The default wait of `docker stop` and its like. */
const ENGINE_GRACE_SECONDS = 10;

const NO_CONNECTION = /refused|ECONN|(not|n't|unable to|failed to) (be reached|connect)|unreachable/i;
const NO_OBJECT = /no such|not found|unknown/i;
/** Matches an argument that makes a stop forceful, or that only tests a process (`kill -0`). */
const FORCE = /^-(9|0)$|^9$|^-*(SIG)?KILL$|^--signal=(9|(SIG)?KILL)$|force|immediate|^--retry/i;
const KILLERS = /^(kill|pkill|killall)$/;
/** The command succeeds, and has no effect. */
const IGNORED: Fault = { reply: { code: 0, text: "" } };

/** Observations from `monitor` and `stop` of the healthy service. */
interface Baseline {
  /** All requests of both calls, serialized. */
  readonly usual: ReadonlySet<string>;
  /** The requests that a hung service would leave unanswered, by `keyOf`, each with the fault that simulates this. */
  readonly served: ReadonlyMap<string, Fault>;
  readonly hasDaemon: boolean;
  readonly stop: readonly CapabilityCall[];
}

/** Identifies what a request talks to: its server, or else its command line. Empty for other requests. */
export function keyOf(request: CapabilityCall): string {
  return serverOf(request) ?? argvOf(request).join(" ");
}

/** Replays a call in another fake world. Resolves with the error text if it fails there. */
async function replay({ harness }: AgentHarness, request: CapabilityCall): Promise<string | undefined> {
  const context = harness.world.context({});
  const [program, ...args] = argvOf(request);
  const host = String(optionOf(request, "host"));
  const port = Number(optionOf(request, "port"));
  try {
    if (program !== undefined) {
      const { code, stdout, stderr } = await context.run(program, args, { allowFailure: true });
      return code === 0 ? undefined : `${stdout}${stderr}`;
    }
    if (request.name === "tcp.connect") await context.tcp.connect({ host, port });
    else if (request.name === "unix.connect") await context.unix.connect(String(request.args[0]));
    else await context.fetch(String(request.args[0]));
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

/**
 * Whether only the running service answers this request. It is replayed in a world where the service never ran:
 * - It succeeds: no.
 * - It cannot connect: yes.
 * - A command fails otherwise, or the error names a missing object: no, because something else has answered.
 * - After any other error: yes, if it succeeds in a world where the service runs.
 */
export async function needsService(context: ScenarioContext, request: CapabilityCall): Promise<boolean> {
  const errorText = await replay(await context.enter(), request);
  if (errorText === undefined || NO_CONNECTION.test(errorText)) return errorText !== undefined;
  if (channelOf(request) === "command" || NO_OBJECT.test(errorText)) return false;
  return (await replay(await prepareFor(context, "stop"), request)) === undefined;
}

/** How long a container engine waits before it kills a hung container; undefined for other calls. */
export function engineGraceMs(request: CapabilityCall): number | undefined {
  const line = argvOf(request).join(" ");
  if (!/^(docker|podman|nerdctl)$/.test(programOf(request)) || !/^\S+ (container )?stop /.test(line)) return undefined;
  const seconds = Number(/ (?:-t|--time|--timeout)[ =]?(-?\d+)\b/.exec(line)?.[1] ?? ENGINE_GRACE_SECONDS);
  return seconds < 0 ? Number.POSITIVE_INFINITY : seconds * 1_000;
}

async function recordBaseline(context: ScenarioContext): Promise<Baseline> {
  const agent = await prepareFor(context, "stop");
  const { world } = agent.harness;
  const hasDaemon = world.daemon() !== undefined;
  // A daemon `sleep` only marks the resource as started, and serves nothing.
  const isMarker = world.daemon()?.program === "sleep";
  const monitor = (await agent.call("monitor")).call.requests;

  let lastWithDaemon: CapabilityCall | undefined;
  const observe: FaultInjector = (_at, request) => {
    if (world.daemon() !== undefined && request.name !== "sleep") lastWithDaemon = request;
    return undefined;
  };
  const stop = (await agent.call("stop", { fault: observe })).call.requests;

  // Find the daemon's own servers. Many fakes always respond on the daemon's port, so a refused connection cannot show
  // them. They are the servers that `monitor` queries only while the service runs.
  const others = (await (await context.enter()).call("monitor")).call.requests.map(serverOf);
  const daemonServers = isMarker ? [] : monitor.map(serverOf).filter((server) => !others.includes(server));

  const served = new Map<string, Fault>();
  for (const request of [...monitor, ...stop]) {
    const server = serverOf(request);
    const isCommand = channelOf(request) === "command";
    if ((server === undefined && !isCommand) || request.error !== undefined) continue;
    // A forced stop works on a hung service too.
    if (argvOf(request).some((word) => FORCE.test(word))) continue;

    const isLocal = hasDaemon && server !== undefined && isLoopback(server);
    const takesMs = engineGraceMs(request);
    // A hung service makes a container engine wait, ignores a plain kill, and answers no request. It also ignores the
    // last request that `stop` made while the daemon lived, which is presumably the one that ended it.
    if (takesMs !== undefined) served.set(keyOf(request), { takesMs });
    else if (isCommand && KILLERS.test(programOf(request))) served.set(keyOf(request), IGNORED);
    else if ((isLocal && daemonServers.includes(server)) || (await needsService(context, request)))
      served.set(keyOf(request), "hang");
    else if (request === lastWithDaemon) served.set(keyOf(request), isCommand ? IGNORED : "hang");
  }

  return { usual: new Set([...monitor, ...stop].map(serializeRequest)), served, hasDaemon, stop };
}

/**
 * Stops a hung service. `unserved`: the first request that it ignored. `fallback`: the first unusual call that `stop`
 * made then.
 */
async function stopHung(
  agent: AgentHarness,
  { usual, served, hasDaemon }: Baseline,
): Promise<{ ended: CallResult; unserved: CapabilityCall | undefined; fallback: CapabilityCall | undefined }> {
  let unserved: CapabilityCall | undefined;
  const later: CapabilityCall[] = [];
  const isAlive = (): boolean => {
    if (hasDaemon) return agent.harness.world.daemon() !== undefined;
    // Without `state`, assume that any other call may have stopped the service.
    return agent.truth === undefined ? later.length === 0 : agent.truth.state() !== "stopped";
  };

  const fault: FaultInjector = (_at, request, remainingMs) => {
    if (request.name === "daemon.stop" && isAlive())
      return { takesMs: Math.min(Number(optionOf(request, "graceMs") ?? DEFAULT_GRACE_MS), remainingMs * GRACE_SHARE) };
    const ignored = isAlive() ? served.get(keyOf(request)) : undefined;
    if (ignored !== undefined) unserved ??= request;
    else if (unserved !== undefined && (keyOf(request) !== "" || request.name === "processes.kill"))
      later.push(request);
    return ignored;
  };

  agent.truth?.hang?.();
  const result = await agent.call("stop", {
    fault,
    timeoutMs: timeoutMsOf(agent.spec.timeouts?.stop),
    isTrial: true,
  });
  return { ended: result, unserved, fallback: later.find((request) => !usual.has(serializeRequest(request))) };
}

/**
 * Says how a `stop` has failed, completing "`stop` ...". Undefined if the service stopped in time: as in a cluster, an
 * error of `stop` is then accepted.
 */
export async function failureOf(agent: AgentHarness, result: CallResult): Promise<string | undefined> {
  if (result.call.timedOut) return formatTimeout(result, agent.spec.timeouts?.stop);
  const seen = await agent.monitor();
  const state = agent.harness.world.daemon() === undefined ? (agent.truth?.state() ?? seen) : "running";
  if (state === "stopped") return undefined;
  if ("error" in result.outcome) return `failed: ${messageOf(result.outcome.error)}`;
  return `reported success, and the service is ${formatState(state)}`;
}

const ADD_HANG =
  "Return `{ world, state, hang }` from `world`, with a `hang` after which only force ends the service. If it cannot hang, `hang` does nothing.";

export const TIMEOUT_SCENARIOS = {
  async "ends-in-time"(context) {
    for (const operation of operationsOf(await context.enter())) {
      const agent = await prepareFor(context, operation);
      const { timeouts = {} } = agent.spec;
      if (timeouts[operation] === undefined) await agent.call(operation);
      for (const verb of [operation, "monitor"] as const)
        await checkTimeout(verb, agent.sourceOf(verb), timeouts[verb], (timed) => agent.call(verb, timed));
    }
  },

  async "stops-a-hung-service"(context) {
    const known = await recordBaseline(context);
    const agent = await prepareFor(context, "stop");
    const canHang = agent.truth?.hang !== undefined;
    const { ended: result, unserved, fallback } = await stopHung(agent, known);
    const failure = await failureOf(agent, result);
    if (failure === undefined) {
      if (canHang) recordEvidence();
      const isOpaque =
        unserved === undefined && !known.hasDaemon && known.stop.some((request) => keyOf(request) !== "");
      if (isOpaque && !canHang) throw new NotChecked(`The kit cannot make this service hang. ${ADD_HANG}`);
      return;
    }
    // A fake world for the healthy service need not model the forced stop.
    if (fallback !== undefined && !canHang)
      throw new NotChecked(
        `\`stop\` fell back on \`${formatCall(fallback)}\`, which did not end the service in this world. ${ADD_HANG}`,
      );
    const cause = unserved === undefined ? "hung" : `ignored \`${formatCall(unserved)}\``;
    throw violation(`when the service ${cause}, \`stop\` ${failure}`, unserved?.trace, agent.sourceOf("stop"));
  },
} satisfies Scenarios;
