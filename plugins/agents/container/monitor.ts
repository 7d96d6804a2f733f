// The monitor of the container agent. It asks Podman for the container's state. If Podman does not answer, the
// container counts as running while its first process exists.

import { inspectProcess, isAgentError, quotedOutput } from "systole/sdk";
import { frozenHealth } from "../shared/frozen.ts";
import { type Health, urlHealth } from "../shared/http.ts";
import type { Observation } from "../shared/startup.ts";
import { storeProcess } from "../shared/stored-process.ts";
import type { Ctx } from "./manifest.ts";
import { unmountedVolumes } from "./paths.ts";
import {
  type Container,
  environmentProblem,
  findMain,
  inspect,
  lacksImage,
  lastOutput,
  podmanError,
} from "./podman.ts";

/** The shares of a monitor's time for a query to Podman, and for the health checks. */
const PODMAN_SHARE = 0.25;
const HEALTH_SHARE = 0.75;
/** The exit code for an error of Podman itself. */
const PODMAN_FAILED = 125;

/**
 * The report for a container that runs while Podman fails. That is no failure: a restart would need Podman too, and
 * would interrupt a service that works.
 */
function unseen({ message }: Error): Health {
  return { state: "running", degraded: `The container's process is running, but Podman cannot show it: ${message}` };
}

async function commandHealth({ params, run }: Ctx, { id }: Container, timeoutMs: number): Promise<Health> {
  if (params.healthCommand.length === 0) return "running";
  try {
    const args = ["exec", id, ...params.healthCommand];
    const { code, stdout, stderr } = await run("podman", args, { allowFailure: true, timeoutMs });
    if (code === PODMAN_FAILED) return unseen(podmanError("exec", stderr));
    if (code === 0) return "running";
    return { failed: `The health check has exited with code ${code}${quotedOutput(`${stdout}\n${stderr}`)}` };
  } catch (error) {
    if (isAgentError(error) && error.systemCode === "ETIMEDOUT") return { failed: "The health check hangs." };
    throw error;
  }
}

/**
 * Warns if the running container could not be started again, because no preflight runs on the node where it is active.
 * The node recognises the warning by its first words (`UNSTARTABLE`), and then refuses a restart.
 */
async function restartHealth(ctx: Ctx, timeoutMs: number): Promise<Health> {
  const ofImage = (await lacksImage(ctx, timeoutMs)) ? `This node lacks the image ${ctx.params.image}.` : undefined;
  const problem = environmentProblem(ctx) ?? ofImage;
  if (problem === undefined) return "running";
  return { state: "running", degraded: `It cannot be started here again: ${problem}` };
}

/** Warns about an anonymous volume, which the next start replaces with an empty one. */
function volumeHealth(ctx: Ctx, { mounts }: Container): Health {
  const [path] = unmountedVolumes(ctx, mounts);
  if (path === undefined) return "running";

  const advice = `Copy it to a directory, and add DIRECTORY:${path} to volumes. If it is disposable, add only ${path}.`;
  return { state: "running", degraded: `The next start loses what the container has written to ${path}. ${advice}` };
}

/**
 * Combines `others` with the check of `readyUrl`. All run concurrently, so each can use the whole timeout. A failure
 * outweighs a warning.
 */
async function worstHealth(
  ctx: Ctx,
  others: readonly (Health | Promise<Health>)[],
  timeoutMs: number,
): Promise<Health> {
  const { readyUrl } = ctx.params;
  const ofUrl: Health | Promise<Health> =
    readyUrl === undefined ? "running" : urlHealth(ctx.fetch, readyUrl, { timeoutMs });
  const problems = (await Promise.all([...others, ofUrl])).filter((health) => health !== "running");
  return problems.find((health) => "failed" in health) ?? problems[0] ?? "running";
}

async function describeExit(ctx: Ctx, container: Container, timeoutMs: number): Promise<Observation> {
  const how = ["exited", "stopped"].includes(container.status) ? ` with exit code ${container.exitCode}` : "";
  return { failed: `The container has exited${how}${await lastOutput(ctx, container, timeoutMs)}`, final: true };
}

/**
 * The container's state, from Podman and from its first process. If they disagree on whether it runs, the process
 * counts. `wasStarted` tells a failure from a stop: the container was started since the last stop or boot.
 */
export async function observe(ctx: Ctx, timeoutMs: number): Promise<Observation> {
  const podmanMs = timeoutMs * PODMAN_SHARE;
  const healthMs = Math.ceil(timeoutMs * HEALTH_SHARE);
  const container = await inspect(ctx, podmanMs).catch((error: Error) => error);
  const { wasStarted, main, verified } = await findMain(ctx);
  if (verified !== undefined) await storeProcess(ctx, verified);

  if (container instanceof Error) {
    if (main !== undefined) return await worstHealth(ctx, [unseen(container)], healthMs);
    return wasStarted ? { failed: "The container has exited.", final: true } : "stopped";
  }
  if (!container?.isOwn) {
    // A process that is still exiting has no command line, and may have lost its conmon.
    const isLost = main !== undefined && (main.command === undefined || verified !== undefined);
    return isLost
      ? { failed: `The container runs (pid ${main.identity.pid}), but Podman does not know its name.` }
      : "stopped";
  }

  // Podman learns of an exit later than the node does.
  const alive = await inspectProcess(ctx, container.pid);
  if (alive === undefined) return wasStarted ? await describeExit(ctx, container, podmanMs) : "stopped";
  if (alive.isFrozen) return await frozenHealth(ctx, "the container", alive, healthMs);
  if (container.status === "paused")
    return { state: "running", detail: "paused", unavailable: "The container is paused. Run: podman unpause" };
  if (container.status !== "running") return { failed: `The container is in the state ${container.status}.` };

  const checks = [restartHealth(ctx, podmanMs), commandHealth(ctx, container, healthMs), volumeHealth(ctx, container)];
  return await worstHealth(ctx, checks, healthMs);
}

/** Describes the container if it runs. Unlike the monitor, this runs no health check in it. */
export async function strayCheck(ctx: Ctx): Promise<string | undefined> {
  const container = await inspect(ctx, ctx.remainingMs() / 2);
  const main = container?.isOwn ? await inspectProcess(ctx, container.pid) : undefined;
  return main && `Its container runs (pid ${main.identity.pid}).`;
}
