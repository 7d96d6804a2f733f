// Decides what another process with a daemon's command or address means. docs/daemon-agents.md has the table.

import type { DaemonStop } from "../context.ts";
import { AgentError, isAgentError } from "../errors.ts";
import type { PreflightResult } from "../preflight-result.ts";
import { findCopies, isStoppableCopy, stopCopy } from "../processes/copies.ts";
import type { DaemonCopy, ListenAddress } from "../processes/types.ts";
import { addressesOf, commandOf, fill, formatAddress, unitTemplate } from "./declarations.ts";
import { checkTimeMs, problemOf, whyNotServing } from "./findings.ts";
import { healthCheckOf } from "./health.ts";
import type { AnyDaemonSpec, DaemonContext } from "./spec.ts";

/** An unrelated program may never answer, and must not delay each probe for its whole timeout. */
const ANSWER_TIMEOUT_MS = 2_000;
/** Supervisors restart a service after 0.1 to 1 s by default. */
const RESPAWN_MS = 1_500;
/** A copy may fork while it is stopped. One that outlasts these rounds has a supervisor. */
const MAX_STOP_ROUNDS = 3;
const LOCAL_HOST = /^(127\.[\d.]+|0\.0\.0\.0|localhost|\[?::1?\]?)$/;
const REMEDY = "Stop it, and disable its systemd unit if it has one.";

/** A node of 0.2.0 cannot search. */
function canSearch(spec: AnyDaemonSpec, ctx: DaemonContext): boolean {
  return spec.ignoresCopies !== true && ctx.daemon.findCopies !== undefined;
}

async function search(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<readonly DaemonCopy[]> {
  if (!canSearch(spec, ctx)) return [];

  const { program, args, env, directory, user } = commandOf(spec, ctx);
  const paths = [...fill(ctx, spec.configuration), ...fill(ctx, spec.data)].filter((path) => path.startsWith("/"));
  return await findCopies(ctx, program, args, addressesOf(spec, ctx), {
    ...(env && { env }),
    ...(directory && { directory }),
    ...(user && { user }),
    ...(paths.length > 0 && { paths }),
  });
}

function describe({ identity, name = "A process", unit, startedBy, addresses, bound }: DaemonCopy): string {
  const address = bound ?? addresses[0];
  const subject =
    identity === undefined ? name : `${name} (pid ${identity.pid}${unit === undefined ? "" : ` of ${unit}`})`;
  const activity = address === undefined ? "runs the same command" : `listens on ${formatAddress(address)}`;
  return `${subject} ${activity}, but ${startedBy === "cluster" ? "belongs to another resource" : "the cluster did not start it"}.`;
}

function isLocal(address: ListenAddress): boolean {
  return address.protocol === "unix" || LOCAL_HOST.test(address.host);
}

/**
 * A listener that may be a copy and passes the health check, as behind a wrapper script. At a virtual
 * IP, the answer could be that of another node.
 */
async function suspectAmong(spec: AnyDaemonSpec, ctx: DaemonContext, found: readonly DaemonCopy[]) {
  const listener = found.find(
    ({ startedBy, match }) => match === "possible" && ["other", "unknown"].includes(startedBy),
  );
  const check = listener && healthCheckOf(spec, ctx);
  if (check === undefined || !addressesOf(spec, ctx).every(isLocal)) return undefined;
  if (typeof spec.health === "string" && !LOCAL_HOST.test(new URL(check.subject).hostname)) return undefined;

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
  if (wanted.length === 0 || !canSearch(spec, ctx)) return undefined;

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
