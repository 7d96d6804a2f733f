// Checks the image of the agent ocf:heartbeat:podman. Its own validation passes without one, if it may pull it.

import type { PreflightResult } from "../../../sdk/mod.ts";
import type { PreflightCall } from "../types.ts";
import type { ScriptCheck } from "./script-agents.ts";

/** The exit code of `podman image exists` for a missing image. */
const ABSENT = 1;

/** Checks that this node has the container's image. For any other agent, the result is "ready". */
export async function checkPodmanImage(
  { resource, parameters: { image } }: Pick<PreflightCall, "resource" | "parameters">,
  run: ScriptCheck["run"],
): Promise<PreflightResult> {
  if (resource.provider !== "heartbeat" || resource.type !== "podman" || image === undefined) return "ready";

  const { code } = await run("podman", ["image", "exists", "--", image]);
  if (code === 0) return "ready";
  if (code !== ABSENT) return { unknown: `"podman image exists" ended with exit code ${code}.` };

  // Podman gives this prefix to the images that come from no registry.
  if (image.startsWith("localhost/"))
    return { notReady: `This node lacks the image ${image}. Build or load it there.`, cause: "file" };
  return { unknown: `This node lacks the image ${image}, so a start has to pull it. Run: podman pull ${image}` };
}
