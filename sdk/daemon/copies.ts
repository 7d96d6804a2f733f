// Decides what another process with a daemon's command or address means. docs/daemon-agents.md has the table.

import type { DaemonStop } from "../context.ts";
import { AgentError, isAgentError } from "../errors.ts";
import type { PreflightResult } from "../preflight-result.ts";
import { findCopies, isStoppableCopy, stopCopy } from "../processes/copies.ts";
import type { CopyCriteria, DaemonCopy, ListenAddress } from "../processes/types.ts";
import { addressesOf, commandOf, fill, formatAddress, unitTemplate } from "./declarations.ts";
import { checkTimeMs, problemOf, whyNotServing } from "./findings.ts";
import { healthCheckOf } from "./health.ts";
import type { AnyDaemonSpec, DaemonCommand, DaemonContext } from "./spec.ts";

/** An unrelated program may never answer, and must not delay each probe for its whole timeout. */
const ANSWER_TIMEOUT_MS = 2_000;
/** Supervisors restart a service after 0.1 to 1 s by default. */
const RESPAWN_MS = 1_500;
/** A copy may fork while it is stopped. One that outlasts these rounds has a supervisor. */
const MAX_STOP_ROUNDS = 3;
const LOCAL_HOST = /^(127\.[\d.]+|0\.0\.0\.0|localhost|\[?::1?\]?)$/;
const REMEDY = "Stop it, and disable its systemd unit if it has one.";

/** Undefined if there is no search, as on a node of 0.2.0. */
function criteriaOf(spec: AnyDaemonSpec, ctx: DaemonContext): CopyCriteria | undefined {
  if (ctx.daemon.findCopies === undefined) return undefined;
  return spec.copies === undefined ? {} : spec.copies(ctx);
}

/** Parameters that give no command fail the start. They must not fail the stop too. */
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
  const likeness = match === "program" ? "uses the same files" : "runs the same command";
  const activity = address === undefined ? likeness : `listens on ${formatAddress(address)}`;
  return `${subject} ${activity}, but ${startedBy === "cluster" ? "belongs to another resource" : "the cluster did not start it"}.`;
}

function isLocal(address: ListenAddress): boolean {
  return address.protocol === "unix" || LOCAL_HOST.test(address.host);
}

function hasExactAddress({ identity, addresses: [address], bound }: DaemonCopy): boolean {
  return (
    identity !== undefined &&
    address !== undefined &&
    bound !== undefined &&
    formatAddress(bound) === formatAddress(address)
  );
}

/**
 * A possible copy that passes the health check. At a virtual IP, the answer could be that of another node. There, and
 * without a check, it is one that has bound exactly the declared address.
 */
async function suspectAmong(spec: AnyDaemonSpec, ctx: DaemonContext, found: readonly DaemonCopy[]) {
  const possible = found.filter(
    ({ startedBy, match }) => match === "possible" && ["other", "unknown"].includes(startedBy),
  );
  const [listener] = possible;
  const check = listener && healthCheckOf(spec, ctx);
  const isRemoteUrl = check && typeof spec.health === "string" && !LOCAL_HOST.test(new URL(check.subject).hostname);
  if (check === undefined || isRemoteUrl || !addressesOf(spec, ctx).every(isLocal))
    return possible.find(hasExactAddress);

  try {
    const finding = await check.run(Math.min(ANSWER_TIMEOUT_MS, checkTimeMs(ctx.remainingMs())));
    return whyNotServing(finding) === undefined ? listener : undefined;
  } catch (error) {
    if (isAgentError(error) && error.code === "not-installed") return undefined;
    throw error;
  }
}

/** The state of a resource whose own daemon does not run. */
export async function stateOfCopies(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<"stopped" | { failed: string }> {
  const found = await search(spec, ctx);
  const copy = found.find(isStoppableCopy) ?? (await suspectAmong(spec, ctx, found));
  return copy === undefined ? "stopped" : { failed: describe(copy) };
}

/** The daemon itself may not notice a taken address: it can share a port, or replace a Unix socket. */
export async function checkVacancy(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<PreflightResult> {
  const others = (await search(spec, ctx)).filter(({ startedBy }) => startedBy !== "instance");
  const obstacle = others.find((other) => other.addresses.length > 0 || other.startedBy === "other");
  if (obstacle === undefined) return "ready";

  const remedy = isStoppableCopy(obstacle) ? REMEDY : "Stop it, or give each service its own address.";
  return { notReady: `${describe(obstacle)} ${remedy}`, cause: "local" };
}

/** Undefined if the daemon has all its addresses. Without root, the holder of a socket may be invisible. */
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

  // Otherwise systemd may restart it. The next search shows whether this has worked.
  const unit = fill(ctx, unitTemplate(spec)).find((name) => name === copy.unit);
  if (unit !== undefined)
    await ctx
      .run("systemctl", ["stop", "--no-block", unit], { timeoutMs: checkTimeMs(ctx.remainingMs() / 4) })
      .catch((error: unknown) => ctx.log.warn(problemOf(error).reason));

  if (copy.identity !== undefined) await stopCopy(ctx, copy.identity, options);
}

/** Stops the proven copies. Rejects if the service may still run. */
export async function stopCopies(spec: AnyDaemonSpec, ctx: DaemonContext, options: DaemonStop): Promise<void> {
  let found = await search(spec, ctx);
  for (let round = 0; round < MAX_STOP_ROUNDS && found.some(isStoppableCopy); round += 1) {
    for (const copy of found.filter(isStoppableCopy)) await terminate(spec, ctx, copy, options);

    await ctx.sleep(Math.min(RESPAWN_MS, ctx.remainingMs() / 4));
    found = await search(spec, ctx);
  }

  const survivor = found.find(isStoppableCopy);
  if (survivor !== undefined) throw new AgentError("generic", `${describe(survivor)} Something restarts it. ${REMEDY}`);

  const suspect = await suspectAmong(spec, ctx, found);
  if (suspect === undefined) return;
  throw new AgentError("generic", `${describe(suspect)} It may be another program, so it was not killed. ${REMEDY}`);
}
