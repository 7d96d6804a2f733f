import { AgentError, type Context } from "systole/sdk";

export const permissions = { run: ["findmnt --mountpoint /srv/shop"] } as const;

/** Exit code 1 is an answer here, and any other is an error. */
export async function isMounted({ run }: Context<unknown, typeof permissions>): Promise<boolean> {
  const { code, stderr } = await run("findmnt", ["--mountpoint", "/srv/shop"], { allowFailure: true });
  if (code !== 0 && code !== 1) throw new AgentError("generic", `findmnt failed: ${stderr}`);
  return code === 0;
}
