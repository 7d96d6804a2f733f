import type { Context } from "systole/sdk";

export const permissions = { shell: true } as const;

/** This permission allows everything. Prefer `run`. */
export async function clearCache({ shell }: Context<unknown, typeof permissions>): Promise<boolean> {
  const script = await shell("rm -f /var/cache/shop/*.tmp");
  return (await script.wait()).code === 0;
}
