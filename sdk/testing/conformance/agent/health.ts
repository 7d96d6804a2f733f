// Conformance scenarios for a service that is alive but not well: busy, frozen, or slow to stop because it saves its
// data.
//
// Only the agent's author knows how the service refuses a client or saves its data. So these scenarios need the hooks
// `busy` and `save` beside the author's fake world (service.ts).

import {
  argvOf,
  type CapabilityCall,
  channelOf,
  formatCall,
  optionOf,
  serializeReplies,
  serverOf,
} from "../capability-call.ts";
import { recordEvidence, violation } from "../evidence.ts";
import { NotChecked } from "../finding.ts";
import type { Fault, FaultInjector } from "../recorded-context.ts";
import { timeoutMsOf } from "../timeouts.ts";
import { type AgentHarness, formatState, isUnknown, USUAL_TIMEOUT } from "./harness.ts";
import { inEachRole, prepareFor, type ScenarioContext, type Scenarios } from "./setup.ts";
import { engineGraceMs, failureOf, keyOf, needsService } from "./timeouts.ts";

/** A slow service answers after this share of the monitor's timeout. */
const SLOW_SHARE = 0.5;
/** A save takes this share of the stop's timeout. The host kills a daemon at 80%. */
const SAVE_SHARE = 0.75;
/** How many monitors a scenario runs, because an agent may wait for several before it decides. */
export const MONITORS = 5;
const SIGKILL = /^-9$|^(-|--signal=)?(SIG)?KILL$/;

/** Why a scenario does not check an agent with the trait `passive`. */
export const PASSIVE = "A passive agent may publish a failure instead of returning it.";

const BUSY = {
  login: "refused the agent's login",
  connections: "was out of connections",
  slow: "took half of the monitor's timeout to answer",
} as const;

/** The requests of `monitor` that the service itself answers, by `keyOf`. */
export async function healthChecks(context: ScenarioContext, agent: AgentHarness): Promise<ReadonlySet<string>> {
  const keys = new Set<string>();
  for (const request of (await agent.call("monitor")).call.requests) {
    const isCommand = channelOf(request) === "command";
    if (serverOf(request) !== undefined || (isCommand && (await needsService(context, request))))
      keys.add(keyOf(request));
  }
  return keys;
}

export function monitorTimeoutMs({ spec }: AgentHarness): number {
  return timeoutMsOf(spec.timeouts?.monitor ?? USUAL_TIMEOUT);
}

/** Delays the first health check of one call. */
function delayOnce(checks: ReadonlySet<string>, delayMs: number): FaultInjector {
  let isDelayed = false;
  return (_at, request) => {
    if (isDelayed || !checks.has(keyOf(request))) return undefined;
    isDelayed = true;
    return { delayMs };
  };
}

/** Makes the service busy in one way, and expects each monitor to report its role or "unknown". */
async function expectRole(
  agent: AgentHarness,
  role: "running" | "promoted",
  how: keyof typeof BUSY,
  checks: ReadonlySet<string>,
): Promise<void> {
  const timeoutMs = monitorTimeoutMs(agent);
  if (how !== "slow") agent.truth?.busy?.(how);

  for (let round = 0; round < MONITORS; round += 1) {
    const fault = delayOnce(how === "slow" ? checks : new Set(), timeoutMs * SLOW_SHARE);
    const seen = await agent.monitor({ timeoutMs, fault });
    if (seen === role || isUnknown(seen)) continue;
    const what = `\`monitor\` returned ${formatState(seen)} when the ${role} service ${BUSY[how]}`;
    throw violation(what, agent.spec.monitor);
  }
}

/** Whether the hook `busy` changes anything that `monitor` gets. */
async function isRefused(context: ScenarioContext, how: "login" | "connections"): Promise<boolean> {
  const repliesOf = async (agent: AgentHarness): Promise<string> => {
    const { call } = await agent.call("monitor", { timeoutMs: monitorTimeoutMs(agent), isTrial: true });
    return serializeReplies(call.requests);
  };

  const usual = await repliesOf(await prepareFor(context, "stop"));
  const agent = await prepareFor(context, "stop");
  agent.truth?.busy?.(how);
  return (await repliesOf(agent)) !== usual;
}

async function expectFrozenToFail(agent: AgentHarness, checks: ReadonlySet<string>): Promise<void> {
  if (checks.size === 0) return;
  const fault: FaultInjector = (_at, request) => (checks.has(keyOf(request)) ? "hang" : undefined);
  agent.truth?.hang?.();

  let hasWaited = false;
  for (let round = 0; round < MONITORS; round += 1) {
    const result = await agent.call("monitor", { timeoutMs: monitorTimeoutMs(agent), fault });
    if (typeof agent.stateOf(result) === "object") return;
    hasWaited ||= result.call.requests.some(({ isFaulted }) => isFaulted);
  }

  // The kernel accepts connections for a suspended daemon, so a check that only connects must read its state.
  if (!hasWaited && agent.harness.world.daemon() !== undefined) {
    agent.harness.world.freezeDaemon();
    recordEvidence();
    if (typeof (await agent.monitor({ timeoutMs: monitorTimeoutMs(agent), fault })) === "object") return;
  }

  if (agent.spec.traits?.passive === true && agent.truth?.busy === undefined) throw new NotChecked(PASSIVE);
  const seen = `${MONITORS} monitors in a row did not fail when the service never answered`;
  throw violation(seen, agent.spec.monitor);
}

/** How long a request lets the service live; undefined if it is not one that kills. */
function timeToKillMs(request: CapabilityCall): number | undefined {
  if (request.name === "processes.kill" || argvOf(request).some((word) => SIGKILL.test(word))) return 0;
  if (request.name !== "daemon.stop") return engineGraceMs(request);
  if (optionOf(request, "signal") === "SIGKILL") return 0;
  // Without a grace period, the host waits for the save.
  return Number(optionOf(request, "graceMs") ?? Number.POSITIVE_INFINITY);
}

export const HEALTH_SCENARIOS = {
  async "busy-is-not-failed"(context) {
    const first = await prepareFor(context, "stop");
    const checks = await healthChecks(context, first);
    if (first.truth?.busy === undefined) {
      if (checks.size === 0) return;
      throw new NotChecked(
        "Return `{ world, state, busy }` from `world`, with a `busy` after which the service refuses the agent's login or connection.",
      );
    }

    for (const how of ["login", "connections", "slow"] as const) {
      await expectRole(await prepareFor(context, "stop"), "running", how, checks);
      if (first.spec.promotion !== undefined)
        await expectRole(await prepareFor(context, "demote"), "promoted", how, checks);
    }

    if ((await isRefused(context, "login")) || (await isRefused(context, "connections"))) recordEvidence();
    else if (checks.size > 0)
      throw new NotChecked("No `busy` of this world changes a reply that `monitor` gets. Return one that does.");
  },

  async "frozen-is-failed"(context) {
    for await (const agent of inEachRole(context)) await expectFrozenToFail(agent, await healthChecks(context, agent));
  },

  async "lets-it-save"(context) {
    const agent = await prepareFor(context, "stop");
    const { spec, truth } = agent;
    if (truth?.save === undefined) {
      // Without the hook, only point out a `stop` that kills a promotable service after a fixed time: such a service
      // has data to save.
      const requests = spec.promotion === undefined ? [] : (await agent.call("stop")).call.requests;
      if (!requests.some((request) => Number.isFinite(timeToKillMs(request)))) return;
      throw new NotChecked(
        "If the service saves data when it stops, return `{ world, state, save }` from `world`. For a daemon, `save` does nothing.",
      );
    }

    const timeoutMs = timeoutMsOf(spec.timeouts?.stop ?? USUAL_TIMEOUT);
    const saveMs = timeoutMs * SAVE_SHARE;
    let killer: CapabilityCall | undefined;
    // A request that would kill the service takes the time until the kill, or until the save ends. `killer` is the
    // first that would kill it too early.
    const fault = (_at: number, request: CapabilityCall, remainingMs: number): Fault => {
      const leftMs = saveMs - (timeoutMs - remainingMs);
      const patienceMs = timeToKillMs(request);
      if (leftMs <= 0 || patienceMs === undefined || truth.state() === "stopped") return undefined;
      if (patienceMs < leftMs) killer ??= request;
      return { takesMs: Math.min(patienceMs, leftMs) };
    };
    truth.save(saveMs);
    const result = await agent.call("stop", { fault, timeoutMs, isTrial: true });

    if (result.call.clock.elapsedMs >= saveMs) recordEvidence();
    const failure = killer === undefined ? await failureOf(agent, result) : `killed it by \`${formatCall(killer)}\``;
    if (failure === undefined) return;
    throw violation(
      `when the service saved for ${saveMs / 1_000} s, \`stop\` ${failure}`,
      killer?.trace,
      agent.sourceOf("stop"),
    );
  },
} satisfies Scenarios;
