// Checks whether the container could start on this node.

import { checkAll, type PreflightResult, systemCalls } from "systole/sdk";
import { exists } from "../shared/file-queries.ts";
import type { Ctx } from "./manifest.ts";
import { type Container, containerName, environmentFile, inspect, podmanError } from "./podman.ts";

export function checkOwner(ctx: Ctx, container: Container | undefined): PreflightResult {
  if (container === undefined || container.isOwn) return "ready";
  const problem = `There is a container ${containerName(ctx)} that this resource has not created.`;
  return { notReady: `${problem} Rename it, or set the parameter name.`, cause: "local" };
}

async function checkExists({ run }: Ctx, kind: "image" | "network", name: string): Promise<PreflightResult> {
  const { code, stderr } = await run("podman", [kind, "exists", name], { allowFailure: true });
  if (code === 0) return "ready";
  if (code !== 1) return { notReady: podmanError(`${kind} exists`, stderr).message, cause: "local" };

  const remedy = kind === "image" ? "podman pull" : "podman network create";
  return { notReady: `This node lacks the ${kind} ${name}. Run: ${remedy} ${name}`, cause: "local" };
}

async function checkNetwork(ctx: Ctx): Promise<PreflightResult> {
  const [name = "bridge"] = ctx.params.network?.split(":") ?? [];
  const isMode = /^(bridge|default|host|none|private|container|ns|slirp4netns|pasta)$/.test(name);
  return isMode ? "ready" : await checkExists(ctx, "network", name);
}

/** Checks that the host path of a volume exists. Podman creates a missing named volume, but no missing directory. */
async function checkVolume(ctx: Ctx, volume: string): Promise<PreflightResult> {
  const [, path] = /^(\/[^:]*):/.exec(volume) ?? [];
  if (path === undefined || (await exists(systemCalls(ctx), path))) return "ready";
  return { notReady: `${path} does not exist.`, cause: "file", path };
}

export async function preflight(ctx: Ctx): Promise<PreflightResult> {
  // Called only for its check: it throws if `secretEnvironment` is invalid.
  environmentFile(ctx);

  return await checkAll(
    () => checkExists(ctx, "image", ctx.params.image),
    async () => checkOwner(ctx, await inspect(ctx, ctx.remainingMs() / 2)),
    () => checkNetwork(ctx),
    ...ctx.params.volumes.map((volume) => () => checkVolume(ctx, volume)),
  );
}
