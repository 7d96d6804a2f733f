// Sends numbered records to the virtual IP. The service answers each with "RECORD NODE".

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "../../lab/client.ts";
import { Session } from "../../lab/session.ts";
import { SERVICE_ADDRESS } from "./configuration.ts";
import type { Lab } from "./lab.ts";

const RECORD_PAUSE_MS = 250;
const RECONNECT_PAUSE_MS = 2_000;
/** Idle timeout of a connection to an unresponsive machine. */
const SILENCE_MS = 20_000;

export function sendRecords(lab: Lab): Client {
  const prefix = randomUUID().slice(0, 8);
  const session = new Session([...lab.enter(), "socat", "-", `TCP:${SERVICE_ADDRESS},connect-timeout=5`], SILENCE_MS);
  const channel = session.channel(async (_, number) => {
    const answer = await session.ask(`${prefix}-${number}`, /./);
    if (answer === undefined) await sleep(RECONNECT_PAUSE_MS);
    return answer;
  });
  return new Client([channel], { pauseMs: RECORD_PAUSE_MS });
}
