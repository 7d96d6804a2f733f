// The default operations ("standard verbs") of an agent that `defineDaemon` builds, and the wrappers that call either
// them or the author's overrides.
//
// A copy is a process of the service that the cluster did not start (copies.ts).

import { isAgentError } from "../errors.ts";
import { backoff, pollUntil } from "../poll.ts";
import { checkAll, checkDaemon, checkFile, requireReady } from "../preflight.ts";
import type { PreflightResult } from "../preflight-result.ts";
import type { ResourceReport, ResourceState, UnknownState } from "../resource-agent.ts";
import {
  checkPossibleCopies,
  checkVacancy,
  describeProvenCopy,
  describeSuccessor,
  stateOfCopies,
  stopCopies,
} from "./copies.ts";
import { commandDigest, commandOf, fill } from "./declarations.ts";
import { assess, checkTimeMs } from "./findings.ts";
import { healthCheckOf } from "./health.ts";
import { untilReady } from "./readiness.ts";
import { lastRole, noteRole } from "./role.ts";
import type { AnyDaemonSpec, DaemonContext, StandardVerbs } from "./spec.ts";

type Observation = ResourceState | ResourceReport;

/** The key in `ctx.state` of the digest of the declared command with which the daemon was started. */
const COMMAND_KEY = "daemon:command";
/** The key in `ctx.state` that is set while a process from a maintenance has the address of the ended daemon. */
const SUCCESSOR_KEY = "daemon:successor";

/** The standard monitor. `followsStart`: this is the first monitor after a start. */
async function monitor(spec: AnyDaemonSpec, ctx: DaemonContext, followsStart: boolean): Promise<Observation> {
  const { identity, leftBehind, ended, isFrozen } = await ctx.daemon.adopt();
  if (leftBehind.length > 0)
    return { failed: `${ended ?? "It exited"}, and left pids ${leftBehind.join(", ")} behind` };
  // The daemon has exited right after its start. Without `final`, the node would keep polling until the start times
  // out.
  if (followsStart && ended !== undefined) return { failed: ended, final: true };
  if (identity === undefined) {
    const state = await stateOfCopies(spec, ctx);
    return state === "adopted" ? await monitor(spec, ctx, followsStart) : state;
  }

  const timeoutMs = checkTimeMs(ctx.remainingMs());
  if (isFrozen && spec.health === undefined) {
    // Wait for it to resume: it may be frozen only briefly, as for a core dump.
    const hasThawed = async () => (await ctx.daemon.adopt()).isFrozen !== true;
    if (await pollUntil(ctx, { interval: backoff(10, 500), timeoutMs }, hasThawed))
      return await monitor(spec, ctx, followsStart);
    return { failed: `A signal has frozen it (pid ${identity.pid}).` };
  }

  const check = healthCheckOf(spec, ctx);
  if (check === undefined) return "running";

  // A slow or busy daemon is reported with its stored role (role.ts). The exception is a health function that has
  // answered "running", if the author has no `monitor`: that function tells the role itself, so the daemon is
  // unpromoted.
  const tellsRole = typeof spec.health === "function" && spec.monitor === undefined;
  return await assess(
    check.subject,
    () => check.run(timeoutMs),
    async (symptom) => (await spec.isFull?.(ctx, symptom)) ?? symptom === "dropped",
    async (hasAnswered) => (hasAnswered && tellsRole ? "running" : await lastRole(spec, ctx)),
  );
}

async function checkValidity(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<PreflightResult> {
  try {
    await spec.validate?.(ctx);
    return "ready";
  } catch (error) {
    // Only a plain `generic` error means an invalid configuration. Other errors have their own meaning, or show that
    // the validation could not run.
    if (!isAgentError(error) || error.code !== "generic" || error.systemCode !== undefined) throw error;
    return { notReady: error.message };
  }
}

function checkConfiguration(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<PreflightResult> {
  const files = fill(ctx, spec.configuration).map((path) => () => checkFile(ctx, path));
  return checkAll(...files, () => checkValidity(spec, ctx));
}

/**
 * Checks that a data path exists. A missing path is "unknown" instead of not ready, because the daemon may create it.
 */
async function checkData(ctx: DaemonContext, path: string): Promise<PreflightResult> {
  if ((await checkFile(ctx, path)) === "ready") return "ready";
  return { unknown: `${path} does not exist on this node now.`, cause: "file", path };
}

async function preflight(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<PreflightResult> {
  const { program, args, ...options } = commandOf(spec, ctx);
  return await checkAll(
    () => checkDaemon(ctx, program, args, options),
    () => checkVacancy(spec, ctx),
    () => checkConfiguration(spec, ctx),
    ...fill(ctx, spec.data).map((path) => () => checkData(ctx, path)),
  );
}

async function launch(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<void> {
  const { program, args, ...options } = commandOf(spec, ctx);
  requireReady(await checkConfiguration(spec, ctx));
  requireReady(await checkVacancy(spec, ctx));

  // `lazy` saves a disk write: the digest is written together with the daemon's identity, which `daemon.start` stores.
  if (typeof spec.command !== "function") await ctx.state.set(COMMAND_KEY, commandDigest(spec, ctx), { lazy: true });
  await ctx.daemon.start(program, args, options);
}

async function stop(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<void> {
  const options = typeof spec.shutdown === "function" ? spec.shutdown(ctx) : (spec.shutdown ?? {});
  await ctx.daemon.stop(options);
  await stopCopies(spec, ctx, options);

  if (typeof spec.command !== "function") await ctx.state.remove(COMMAND_KEY);
}

/** The standard verbs for one call. `starting`: the resources that have been started, and not monitored since. */
export function standardVerbs(spec: AnyDaemonSpec, ctx: DaemonContext, starting: Set<string>): StandardVerbs {
  return {
    monitor: () => monitor(spec, ctx, starting.delete(ctx.resource)),
    preflight: () => preflight(spec, ctx),
    untilReady: () => untilReady(spec, ctx),
    async start() {
      if ((await ctx.daemon.adopt()).identity === undefined) await launch(spec, ctx);
      await untilReady(spec, ctx);
      starting.add(ctx.resource);
    },
    stop() {
      starting.delete(ctx.resource);
      return stop(spec, ctx);
    },
  };
}

/**
 * Looks for a copy on a node where the resource is stopped. Asks the author's own monitor if there is one, because it
 * may recognise a copy that the declarations do not identify. A failure of that monitor proves no copy, so the search
 * by the declarations decides then.
 */
export async function strayCheck(spec: AnyDaemonSpec, ctx: DaemonContext) {
  if (spec.monitor === undefined) return await describeProvenCopy(spec, ctx);

  const seen = await spec.monitor(ctx, standardVerbs(spec, ctx, new Set()));
  if (seen === "stopped" || isUnknown(seen)) return undefined;
  if (typeof seen === "object" && "failed" in seen) return await describeProvenCopy(spec, ctx);

  const reason = "Its monitor finds it.";
  const isPromoted = (typeof seen === "object" ? seen.state : seen) === "promoted";
  return spec.promotion === undefined ? reason : { reason, isPromoted };
}

/**
 * Runs the author's `start`, or else the standard one. Refuses the author's start if a possible copy runs, because that
 * function may never call the standard start, which checks this.
 */
export async function startDaemon(spec: AnyDaemonSpec, ctx: DaemonContext, standard: StandardVerbs): Promise<void> {
  if (spec.start === undefined) return await standard.start();

  if ((await ctx.daemon.adopt()).identity === undefined) requireReady(await checkPossibleCopies(spec, ctx));
  await spec.start(ctx, standard);
}

export async function reloadBySignal(
  spec: AnyDaemonSpec,
  ctx: DaemonContext,
  signal: Parameters<DaemonContext["daemon"]["signal"]>[0],
): Promise<void> {
  requireReady(await checkConfiguration(spec, ctx));
  await ctx.daemon.signal(signal);
  await untilReady(spec, ctx);
}

function isUnknown(seen: Observation | UnknownState): seen is UnknownState {
  return typeof seen === "object" && "unknown" in seen;
}

/** Runs the author's `monitor`, or else the standard one, and stores the role that it has seen. */
export async function monitorDaemon(
  spec: AnyDaemonSpec,
  ctx: DaemonContext,
  standard: StandardVerbs,
): Promise<Observation | UnknownState> {
  const seen = await (spec.monitor?.(ctx, standard) ?? standard.monitor());
  if (typeof seen === "object" && ("failed" in seen || isUnknown(seen))) return seen;

  const doubt = seen === "stopped" ? await doubtAfterMaintenance(spec, ctx) : undefined;
  if (doubt !== undefined) return { unknown: doubt };

  if (spec.promotion !== undefined) await noteRole(ctx, typeof seen === "object" ? seen.state : seen);
  return await withCommandWarning(spec, ctx, seen);
}

/**
 * Why a daemon that has ended in a maintenance may still run: it was perhaps restarted by hand in a way that proves no
 * copy. If it counted as stopped, the cluster would start a second one on another node.
 */
async function doubtAfterMaintenance(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<string | undefined> {
  const isKnown = (await ctx.state.get(SUCCESSOR_KEY)) !== undefined;
  const doubt = isKnown || ctx.placement?.wasUnmanaged ? await describeSuccessor(spec, ctx) : undefined;
  if (doubt !== undefined && !isKnown) await ctx.state.set(SUCCESSOR_KEY, "yes");
  if (doubt === undefined && isKnown) await ctx.state.remove(SUCCESSOR_KEY);
  return doubt;
}

/**
 * Reports a running daemon as degraded if its declared command has changed since its start. An update of the plugin
 * restarts no service, so the operator has to choose the time for that.
 */
async function withCommandWarning(spec: AnyDaemonSpec, ctx: DaemonContext, seen: Observation): Promise<Observation> {
  if (seen === "stopped" || typeof spec.command === "function") return seen;
  const report = typeof seen === "string" ? { state: seen } : seen;
  if (!("state" in report)) return seen;

  const digest = await ctx.state.get(COMMAND_KEY);
  if (digest === undefined || digest === commandDigest(spec, ctx)) return seen;

  const id = ctx.resource.replace(/:\d+$/, "");
  return {
    degraded: `Its command has changed since its start. To apply that: systole resource restart ${id}`,
    ...report,
  };
}
