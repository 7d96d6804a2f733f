// An instance may count as running while its server is down only because a primary will come. If the resource is not
// promotable, none will.

import { AgentError, type BaseContext } from "systole/sdk";

type Deps = Pick<BaseContext<unknown>, "placement" | "resource">;

/**
 * Called before an instance is reported as running without a server. Throws if the resource is not promotable. The
 * error is `generic`, so that the start is retried, and other instances keep running. `reason`: why the server is down.
 */
export function requirePromotable({ placement, resource }: Deps, reason: string): void {
  if (!placement?.isNeverPromoted) return;
  const id = resource.replace(/:\d+$/, "");
  throw new AgentError(
    "generic",
    `${id} is not promotable, so it never gets a primary. Run "systole resource promotable ${id}". ${reason}`,
  );
}
