// Waits for the node's cluster address, which may come after the node's start: from DHCP, a bond or a VPN.

import { setTimeout as sleep } from "node:timers/promises";
import { backoff } from "../../kernel/backoff.ts";
import { errorText, hasCode } from "../../os/errors.ts";

const FIRST_RETRY_MS = 250;
/** Each attempt starts a thread. */
const MAX_RETRY_MS = 3_000;

/** Repeats `open` for as long as it fails with `address-missing`. `onWait` is called once, with the reason. */
export async function waitForAddress<Opened>(
  open: () => Promise<Opened>,
  onWait: (text: string) => void,
): Promise<Opened> {
  for (let retry = 0; ; retry += 1) {
    try {
      return await open();
    } catch (error) {
      if (!hasCode(error, "address-missing")) throw error;
      if (retry === 0)
        onWait(`The node is waiting for its address, and starts as soon as it has one. ${errorText(error)}`);
    }
    await sleep(backoff(retry, FIRST_RETRY_MS, MAX_RETRY_MS));
  }
}
