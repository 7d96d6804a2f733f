import type { Context } from "systole/sdk";

export const permissions = { run: ["nft -f -"] } as const;

/** Streams its input to a program. */
export async function loadRules({ spawn }: Context<unknown, typeof permissions>, rules: Uint8Array): Promise<boolean> {
  const nft = await spawn("nft", ["-f", "-"]);
  await nft.stdin.write(rules);
  await nft.stdin.end();
  return (await nft.wait()).code === 0;
}
