// The client of the fake cloud, on the standard `fetch`.

import { AgentError, pollUntil, Secret, Type } from "systole/sdk";

export const ACCOUNT = { api: Type.String(), key: Secret("API key") };

export interface Session {
  readonly params: { readonly api: string; readonly key: string };
  sleep(ms: number): Promise<void>;
}

const ATTEMPTS = 3;

/** Retries after status 429 and server errors. */
async function send(ctx: Session, path: string, init: RequestInit): Promise<Record<string, unknown>> {
  for (let attempt = 1; ; attempt += 1) {
    const response = await fetch(`${ctx.params.api}/${path}`, init);
    if (response.ok) return Object(await response.json());
    if (attempt === ATTEMPTS || (response.status !== 429 && response.status < 500))
      throw new AgentError("generic", `The API answered ${response.status} for ${path}.`);

    await ctx.sleep(500 * attempt);
  }
}

export async function request(ctx: Session, path: string, body?: object): Promise<Record<string, unknown>> {
  const { token } = await send(ctx, "login", { method: "POST", body: JSON.stringify({ key: ctx.params.key }) });
  const headers = { authorization: `Bearer ${token}` };
  return await send(ctx, path, { headers, ...(body && { method: "POST", body: JSON.stringify(body) }) });
}

/** Sends a command, and waits for its task. */
export async function command(ctx: Session, path: string, body: object): Promise<void> {
  const { task } = await request(ctx, path, body);
  await pollUntil(ctx, { interval: 2_000 }, async () => (await request(ctx, `tasks/${task}`))["isDone"] === true);
}

export async function holderOf(ctx: Session, address: string): Promise<string | null> {
  const { holder } = await request(ctx, `ips/${address}`);
  if (holder === null || typeof holder === "string") return holder;
  throw new AgentError("generic", `The API names no holder of ${address}.`);
}
