// Sends gratuitous ARP requests and probes with `arping` of iputils.
//
// arping sends at once, and then waits a second before it exits. SIGINT ends that wait, with exit code 0. If the signal
// comes before arping is ready to send, it kills the process instead, and the next attempt gets more time.

import { type ByteReader, isAgentError } from "systole/sdk";
import type { Address } from "./addresses.ts";
import { startProblem } from "./interface.ts";
import type { Ctx } from "./manifest.ts";

/**
 * The time of each attempt before SIGINT. An idle machine needs about 2 ms. The sum is well below the recommended
 * timeout of a monitor.
 */
const ATTEMPTS_MS = [5, 20, 80, 320, 1_280];
/** The most arping processes at a time: half of the programs that a resource may run at once. */
export const MAX_PROCESSES = 8;
/**
 * Short, because a stop waits for the monitor that probes. A host in the same network answers within a few
 * milliseconds.
 */
const PROBE_MS = 50;
const SENT = /^Sent [1-9]/m;

async function readText(reader: ByteReader): Promise<string> {
  const bytes = await reader.read();
  return bytes === undefined ? "" : new TextDecoder().decode(bytes) + (await readText(reader));
}

/** Resolves with the reason if the request was not sent. */
async function sendRequest(
  { params, sleep, spawn }: Ctx,
  { local }: Address,
  awaitsExit: boolean,
): Promise<string | undefined> {
  for (const attemptMs of ATTEMPTS_MS) {
    const arping = await spawn("arping", ["-U", "-c", "1", "-I", params.device, local]);
    await Promise.all([arping.stdin.end(), sleep(attemptMs)]);
    const [, output] = await Promise.all([arping.kill("SIGINT"), readText(arping.stdout)]);
    // Avoid waiting for the exit, which comes much later: the kernel waits for all CPUs before it releases a packet
    // socket.
    if (!awaitsExit && SENT.test(output)) return undefined;

    const { code, signal } = await arping.wait();
    if (code === 0) return undefined;
    if (signal === "SIGINT") continue;
    return `arping failed: ${(await readText(arping.stderr)).trim() || (signal ?? `exit code ${code}`)}`;
  }
  return "arping did not respond in time";
}

/**
 * Asks who has the address. Resolves with arping's output if a host has answered. An arping that cannot run is ignored
 * here, because the announcements report that.
 */
export async function probe({ params, sleep, spawn }: Ctx, { local }: Address): Promise<string | undefined> {
  const arping = await spawn("arping", ["-D", "-c", "1", "-I", params.device, local]).catch((error: unknown) => {
    if (!isAgentError(error)) throw error;
  });
  if (arping === undefined) return undefined;

  await Promise.all([arping.stdin.end(), sleep(PROBE_MS)]);
  const [, output, { code }] = await Promise.all([arping.kill("SIGINT"), readText(arping.stdout), arping.wait()]);
  return code === 1 ? output : undefined;
}

/**
 * Sends `count` requests per address, spread over `withinMs`. Resolves when all are out, or with the reason why one
 * is not.
 */
export async function announceVersion4(
  ctx: Ctx,
  addresses: readonly Address[],
  count: number,
  withinMs: number,
): Promise<string | undefined> {
  const requests = Array.from({ length: count }).flatMap((_, round) =>
    addresses.map((address) => ({ address, delayMs: (round * withinMs) / count })),
  );
  // A program counts towards the limit until it has exited.
  const awaitsExit = requests.length > MAX_PROCESSES / 2;

  const sent: Promise<string | undefined>[] = [];
  for (const { address, delayMs } of requests) {
    // Each request waits for the one MAX_PROCESSES places before it, and for its own delay.
    const turn = Promise.all([sent.at(-MAX_PROCESSES), delayMs > 0 && ctx.sleep(delayMs)]);
    sent.push(turn.then(() => sendRequest(ctx, address, awaitsExit)).catch((error) => startProblem("arping", error)));
  }
  const problem = (await Promise.all(sent)).find((one) => one !== undefined);
  return (
    problem && `${problem}. Announcements need the arping of iputils (Debian: iputils-arping), with permission to send`
  );
}
