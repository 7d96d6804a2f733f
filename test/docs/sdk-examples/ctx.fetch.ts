import type { Context } from "systole/sdk";

export const permissions = { net: ["http://127.0.0.1:7380/health"] } as const;

/** An HTTP error does not reject, so check the status. */
export async function isHealthy({ fetch }: Context<unknown, typeof permissions>): Promise<boolean> {
  const { status } = await fetch("http://127.0.0.1:7380/health", { timeoutMs: 2_000 });
  return status === 200;
}
