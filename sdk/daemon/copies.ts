// Handles copies of a daemon: processes that the cluster did not start, and that have the daemon's command, files or
// address. A proven copy is adopted after a maintenance. Otherwise it fails the monitor and is stopped. A possible
// copy, or any process that occupies a declared address, only prevents a start. docs/reference/daemon-copies.md has the
// rules.

import type { DaemonStop } from "../context.ts";
import { AgentError, isAgentError } from "../errors.ts";
import type { PreflightResult } from "../preflight-result.ts";
import { adoptCopy, findCopies, isStoppableCopy, stopCopy } from "../processes/copies.ts";
import type { CopyCriteria, DaemonCopy } from "../processes/types.ts";
import { addressesOf, commandOf, fill, formatAddress, unitTemplate } from "./declarations.ts";
import { checkTimeMs, problemOf } from "./findings.ts";
import type { AnyDaemonSpec, DaemonCommand, DaemonContext } from "./spec.ts";

/** How long to wait for a stopped copy to return. Supervisors restart a service after 0.1 to 1 s by default. */
export const RESPAWN_MS = 1_500;
/** Stopping takes several rounds, because a copy may fork meanwhile. A copy that outlasts them all has a supervisor. */
const MAX_STOP_ROUNDS = 3;
/** What to do about a proven copy. */
const REMEDY = "Stop it, and disable its systemd unit if it has one.";
const LIKENESSES = {
  command: "runs the same command",
  program: "uses the same files",
  possible: "resembles this service",
  address: "occupies an address",
};
const DOUBTS = {
  mounts:
    "it has other mounts, and may be another installation. If it is this service, stop it. Otherwise run the resource on other nodes.",
  configuration:
    "it has further configuration files. If it is this service, add them to the resource, or stop it. Otherwise give the resource a health URL on a port of its own.",
  other: "it may be another service. If it is this one, stop it. Otherwise give each its own address and data.",
};

/** The agent's further conditions for a copy. Undefined if the agent has turned the search off. */
function criteriaOf(spec: AnyDaemonSpec, ctx: DaemonContext): CopyCriteria | undefined {
  return spec.copies === undefined ? {} : spec.copies(ctx);
}

/**
 * The daemon's command, or undefined if the parameters give none. That error fails the start, and must not fail the
 * stop too.
 */
function validCommand(spec: AnyDaemonSpec, ctx: DaemonContext): DaemonCommand | undefined {
  try {
    return commandOf(spec, ctx);
  } catch (error) {
    if (isAgentError(error) && error.code === "not-configured") return undefined;
    throw error;
  }
}

async function search(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<readonly DaemonCopy[]> {
  const criteria = criteriaOf(spec, ctx);
  const command = criteria && validCommand(spec, ctx);
  if (command === undefined) return [];

  const { program, args, env, directory, user } = command;
  const data = fill(ctx, spec.data);
  const paths = [...fill(ctx, spec.configuration), ...data].filter((path) => path.startsWith("/"));
  return await findCopies(ctx, program, args, addressesOf(spec, ctx), {
    ...criteria,
    ...(env && { env }),
    ...(directory && { directory }),
    ...(user && { user }),
    ...(paths.length > 0 && { paths, data }),
  });
}

function describe({ identity, name = "A process", unit, startedBy, match, addresses, bound }: DaemonCopy): string {
  const address = bound ?? addresses[0];
  const subject =
    identity === undefined ? name : `${name} (pid ${identity.pid}${unit === undefined ? "" : ` of ${unit}`})`;
  const activity = address === undefined ? LIKENESSES[match] : `listens on ${formatAddress(address)}`;
  return `${subject} ${activity}, but ${startedBy === "cluster" ? "belongs to another resource" : "the cluster did not start it"}.`;
}

/** A sentence that describes a proven copy, or undefined if there is none. */
export async function describeProvenCopy(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<string | undefined> {
  const copy = (await search(spec, ctx)).find(isStoppableCopy);
  return copy && describe(copy);
}

/** The state of a resource whose own daemon does not run. Only a proven copy counts. */
export async function stateOfCopies(
  spec: AnyDaemonSpec,
  ctx: DaemonContext,
): Promise<"stopped" | "adopted" | { failed: string }> {
  const copy = (await search(spec, ctx)).find(isStoppableCopy);
  if (copy === undefined) return "stopped";
  return copy.identity !== undefined && (await adoptCopy(ctx, copy.identity)) ? "adopted" : { failed: describe(copy) };
}

/**
 * Describes a process that has taken the address of the instance's daemon after that had ended. Undefined if there is
 * none.
 */
export async function describeSuccessor(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<string | undefined> {
  const criteria = criteriaOf(spec, ctx);
  if (criteria === undefined || (await ctx.daemon.adopt()).ended === undefined) return undefined;

  const listeners = await findCopies(ctx, "", [], addressesOf(spec, ctx), criteria);
  const successor = listeners.find(({ startedBy }) => startedBy === "other");
  return successor && `${describe(successor)} It may be this service with another command. Stop it.`;
}

/**
 * Whether the process prevents a start: Systole did not start it, or it occupies an address and is not this instance's
 * daemon.
 */
function isObstacle({ startedBy, addresses }: DaemonCopy): boolean {
  return startedBy === "other" || (startedBy !== "instance" && addresses.length > 0);
}

function isPossibleCopy(copy: DaemonCopy): boolean {
  return copy.match === "possible" && copy.startedBy !== "cluster" && isObstacle(copy);
}

function remedyFor(obstacle: DaemonCopy): string {
  if (isStoppableCopy(obstacle)) return REMEDY;
  if (!isPossibleCopy(obstacle)) return "Stop it, or give each service its own address.";
  return `The cluster does not stop it, because ${DOUBTS[obstacle.doubt ?? "other"]}`;
}

/** The result of a check for obstacles to a start: ready if there is none. */
function vacancyBeside(obstacle: DaemonCopy | undefined): PreflightResult {
  return obstacle === undefined
    ? "ready"
    : { notReady: `${describe(obstacle)} ${remedyFor(obstacle)}`, cause: "local" };
}

/** Not ready if one of these processes prevents a start. */
export function checkVacancyOf(found: readonly DaemonCopy[]): PreflightResult {
  return vacancyBeside(found.find(isObstacle));
}

/**
 * Not ready if another process prevents a start. The daemon itself may not notice a taken address: it can share a port,
 * or replace a Unix socket.
 */
export async function checkVacancy(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<PreflightResult> {
  return checkVacancyOf(await search(spec, ctx));
}

/** Not ready if a possible copy runs. No monitor reports such a process, so every start has to look for one. */
export async function checkPossibleCopies(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<PreflightResult> {
  return vacancyBeside((await search(spec, ctx)).find(isPossibleCopy));
}

/**
 * Names an address on which the daemon does not listen; undefined if it listens on all. A socket with an unknown holder
 * counts as the daemon's, because a node without root may not see the holder.
 */
export async function whyNotListening(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<string | undefined> {
  const wanted = addressesOf(spec, ctx).map(formatAddress);
  if (wanted.length === 0 || criteriaOf(spec, ctx) === undefined) return undefined;

  const holders = (await search(spec, ctx)).filter(({ startedBy }) => ["instance", "unknown"].includes(startedBy));
  const bound = holders.flatMap(({ addresses }) => addresses.map(formatAddress));
  const missing = wanted.find((address) => !bound.includes(address));
  return missing && `It does not listen on ${missing}.`;
}

async function terminate(spec: AnyDaemonSpec, ctx: DaemonContext, copy: DaemonCopy, { to: _, ...options }: DaemonStop) {
  ctx.log.warn(`${describe(copy)} Stopping it.`);

  // Stop the copy's unit too, or systemd may restart the copy. The next search shows whether this has worked.
  const unit = fill(ctx, unitTemplate(spec)).find((name) => name === copy.unit);
  if (unit !== undefined)
    await ctx
      .run("systemctl", ["stop", "--no-block", unit], { timeoutMs: checkTimeMs(ctx.remainingMs() / 4) })
      .catch((error: unknown) => ctx.log.warn(problemOf(error).reason));

  if (copy.identity !== undefined) await stopCopy(ctx, copy.identity, options);
}

/** Stops the proven copies. Rejects if one keeps returning. */
export async function stopCopies(spec: AnyDaemonSpec, ctx: DaemonContext, options: DaemonStop): Promise<void> {
  let found = await search(spec, ctx);
  for (let round = 0; round < MAX_STOP_ROUNDS && found.some(isStoppableCopy); round += 1) {
    for (const copy of found.filter(isStoppableCopy)) await terminate(spec, ctx, copy, options);

    await ctx.sleep(Math.min(RESPAWN_MS, ctx.remainingMs() / 4));
    found = await search(spec, ctx);
  }

  const survivor = found.find(isStoppableCopy);
  if (survivor !== undefined) throw new AgentError("generic", `${describe(survivor)} Something restarts it. ${REMEDY}`);
}
