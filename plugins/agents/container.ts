// Resource agent for a Podman container. Each start creates it, and each stop removes it, so nothing but the cluster
// can bring it back.
//
// The container is not run as `ctx.daemon`, because the node would then count helpers that containers share, such as
// Podman's DNS server, among the resource's processes.

import {
  defineResourceAgent,
  gracePeriodMs,
  inspectProcess,
  type LiveProcess,
  requireReady,
  terminateProcess,
} from "systole/sdk";
import { type Ctx, parameters, permissions } from "./container/manifest.ts";
import { observe, strayCheck } from "./container/monitor.ts";
import { paths } from "./container/paths.ts";
import {
  findMain,
  inspect,
  removeContainer,
  removeRuntimeFiles,
  runContainer,
  stopContainer,
} from "./container/podman.ts";
import { checkOwner, preflight } from "./container/preflight.ts";
import { awaitExit } from "./shared/frozen.ts";
import { checkTimeMs } from "./shared/http.ts";
import { untilRunning } from "./shared/startup.ts";
import { storeProcess } from "./shared/stored-process.ts";

/**
 * Resumes conmon, Podman's monitor process for the container, if a signal has stopped it. Podman waits for conmon to
 * report the container's exit.
 */
async function thawConmon(ctx: Ctx, main: LiveProcess): Promise<void> {
  const conmon = await inspectProcess(ctx, main.parent);
  if (conmon?.isFrozen) await ctx.processes.signal(conmon.identity, "SIGCONT");
}

async function stopWithPodman(ctx: Ctx): Promise<void> {
  const container = await inspect(ctx, ctx.remainingMs() / 10);
  if (!container?.isOwn) return;

  const main = await inspectProcess(ctx, container.pid);
  if (main !== undefined && !main.isFrozen)
    await stopContainer(ctx, container, gracePeriodMs(ctx, ctx.params.killAfter));
  await removeContainer(ctx, container);
}

export default defineResourceAgent({
  name: "container",
  summary: "A container of Podman",
  traits: { containerParameter: "name" },
  parameters,
  permissions,
  reloadable: ["readyUrl", "healthCommand", "killAfter"],
  timeouts: { monitor: "30s", start: "90s", stop: "60s" },
  monitor: (ctx) => observe(ctx, checkTimeMs(ctx.remainingMs())),
  preflight,
  strayCheck,
  paths,

  async watch(ctx) {
    const { main } = await findMain(ctx);
    return main === undefined ? [] : [{ process: main.identity.pid }];
  },

  async start(ctx) {
    const container = await inspect(ctx, ctx.remainingMs() / 2);
    requireReady(checkOwner(ctx, container));

    if (container?.status !== "running" || (await inspectProcess(ctx, container.pid)) === undefined) {
      const { verified: earlier } = await findMain(ctx);
      if (earlier !== undefined) await awaitExit(ctx, earlier);

      // A power loss leaves the container behind, with the parameters of that time.
      if (container !== undefined) await removeContainer(ctx, container);
      await runContainer(ctx);
    }
    await untilRunning(ctx, (timeoutMs) => observe(ctx, timeoutMs));
  },

  async stop(ctx) {
    // Identify the main process first. While a thread of the container hangs on a volume, Podman can end conmon and
    // report success, and the process could not be verified afterwards.
    const { verified: known } = await findMain(ctx);
    if (known !== undefined) {
      await storeProcess(ctx, known);
      await thawConmon(ctx, known);
    }

    const problem = await stopWithPodman(ctx).catch((error: Error) => error);
    if (problem instanceof Error) ctx.log.warn(`Stopping the container without Podman: ${problem.message}`);

    // All processes of a container end with its first one.
    const main = known ?? (await findMain(ctx)).verified;
    if (main !== undefined) await terminateProcess(ctx, main, gracePeriodMs(ctx, ctx.params.killAfter));

    // A process with the container's pid may be left that could not be verified. After an error of Podman, it may be
    // the container, so the stop fails. Without a command line, it may be still exiting, so the stop waits.
    const { main: left } = await findMain(ctx);
    if (left !== undefined && problem instanceof Error) throw problem;
    if (left !== undefined && left.command === undefined) await awaitExit(ctx, left);

    await removeRuntimeFiles(ctx);
  },
});
