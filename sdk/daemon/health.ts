// Runs the health check of a daemon within a time limit. The check is a URL, an exchange of bytes on a socket, or a
// function.

import { isAgentError } from "../errors.ts";
import type { ListenAddress } from "../processes/types.ts";
import { quotedOutput } from "../quoted-output.ts";
import { addressesOf, fillUrl, formatAddress } from "./declarations.ts";
import { type Finding, type HealthCheck, type HealthProblem, problemOf } from "./findings.ts";
import { urlProblem } from "./http.ts";
import type { AnyDaemonSpec, DaemonContext, DaemonExchange, DaemonHealth } from "./spec.ts";

export interface Connector extends Pick<DaemonContext, "unix"> {
  readonly tcp: Pick<DaemonContext["tcp"], "connect">;
}

/** Sends `script.send`, and checks that the reply begins with `script.expect`. */
async function exchange(
  ctx: Connector,
  address: ListenAddress,
  script: DaemonExchange,
): Promise<"running" | HealthProblem> {
  const { send = "", expect } = script;
  const connection =
    address.protocol === "unix"
      ? await ctx.unix.connect(address.path)
      : await ctx.tcp.connect({ host: address.host, port: address.port });

  let reply = "";
  try {
    if (send !== "") await connection.write(Uint8Array.from(send, (character) => character.charCodeAt(0)));
    while (reply.length < expect.length && expect.startsWith(reply)) {
      const bytes = await connection.read();
      if (bytes === undefined) break;
      for (const byte of bytes) reply += String.fromCharCode(byte);
    }
  } finally {
    await connection.close();
  }

  if (reply.startsWith(expect)) return "running";
  if (reply === "") return { reason: `${formatAddress(address)} closed the connection.`, symptom: "dropped" };
  return { reason: `${formatAddress(address)} gave an unexpected reply${quotedOutput(reply)}`, symptom: "busy" };
}

function findingOf(health: DaemonHealth): Finding {
  return typeof health === "object" && "busy" in health ? { reason: health.busy, symptom: "busy" } : health;
}

/**
 * Whether the error is the agent's own, such as a missing tool, a denial or a bug. Such an error says nothing about the
 * daemon, and waiting does not cure it.
 */
function isFaultOfAgent(error: unknown): boolean {
  if (isAgentError(error)) return error.code !== "generic" || error.denied === true;
  return error instanceof ReferenceError || (error instanceof TypeError && error.cause === undefined);
}

/**
 * Runs a check, and turns its timeout or error into a problem. A late check is not cancelled: its connections are
 * closed when the call ends.
 */
async function within<Found>(timeoutMs: number, check: () => Promise<Found>): Promise<Found | HealthProblem> {
  const timeout = AbortSignal.timeout(timeoutMs);
  const late = new Promise<HealthProblem>((resolve) => {
    timeout.onabort = () => resolve({ reason: `It did not answer within ${timeoutMs} ms.`, symptom: "silent" });
  });

  try {
    return await Promise.race([check(), late]);
  } catch (error) {
    if (isFaultOfAgent(error)) throw error;
    return problemOf(error);
  } finally {
    timeout.onabort = null;
  }
}

export function urlCheck(ctx: Pick<DaemonContext, "fetch">, url: string): HealthCheck<"running"> {
  return { subject: url, run: async (timeoutMs) => (await urlProblem(ctx.fetch, url, { timeoutMs })) ?? "running" };
}

/** The check by an exchange at the first TCP address or Unix socket; undefined if there is no such address. */
export function exchangeCheck(
  ctx: Connector,
  addresses: readonly ListenAddress[],
  script: DaemonExchange,
): HealthCheck<"running"> | undefined {
  const address = addresses.find(({ protocol }) => protocol !== "udp");
  if (address === undefined) return undefined;

  return {
    subject: formatAddress(address),
    run: (timeoutMs) => within(timeoutMs, () => exchange(ctx, address, script)),
  };
}

/**
 * The daemon's health check; undefined if none is declared, or if its URL or address needs a parameter that is unset.
 */
export function healthCheckOf(spec: AnyDaemonSpec, ctx: DaemonContext): HealthCheck | undefined {
  const { health } = spec;
  if (health === undefined) return undefined;
  if (typeof health === "function")
    return { subject: "the service", run: (timeoutMs) => within(timeoutMs, async () => findingOf(await health(ctx))) };

  if (typeof health !== "string") return exchangeCheck(ctx, addressesOf(spec, ctx), health);

  const url = fillUrl(ctx, health);
  return url === undefined ? undefined : urlCheck(ctx, url);
}
