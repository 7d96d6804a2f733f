// Opens the network once the node has its cluster address. That may come after the node's start, from DHCP, a bond or a
// VPN, or it may have changed.

import { backoff } from "../../kernel/backoff.ts";
import { endpointsOf } from "../../model/node-list.ts";
import { errorText, hasCode } from "../../os/errors.ts";
import type { Log } from "../../os/log.ts";
import type { ServiceManager } from "../../os/sd-notify.ts";
import { reloadAddresses, writeAddresses } from "../config/addresses.ts";
import type { NodeConfig } from "../config/config.ts";
import { type NetworkLink, startNetworkThread } from "./worker-link.ts";
import type { NetworkStart } from "./worker-protocol.ts";

const FIRST_RETRY_MS = 250;
/** Each attempt starts a thread. */
const MAX_RETRY_MS = 3_000;

/** Tries again for as long as the address is missing. The addresses in `config` are updated in place. */
export async function openNetwork(
  config: NodeConfig,
  { log, manager }: { readonly log: Pick<Log, "write">; readonly manager: ServiceManager | undefined },
  start: () => NetworkStart,
): Promise<NetworkLink> {
  let lastText = "";
  const warn = (text: string): void => {
    if (text !== lastText) log.write("warn", text, { code: "address-missing" });
    lastText = text;
  };

  for (let retry = 0; ; retry += 1) {
    try {
      return await startNetworkThread(start());
    } catch (error) {
      if (!hasCode(error, "address-missing")) throw error;
      if (retry === 0) {
        const how = `If the address has changed, run "systole member address ${config.self.name} ADDRESS" on a node with quorum. If there is none, run it on every node with "--file ${config.file}".`;
        warn(`The node is waiting for its address, and starts as soon as it has one. ${errorText(error)} ${how}`);
        void manager?.notify(["STATUS=waiting for its cluster address"]);
      }
    }

    const { searchAddress } = await import("./address-search.ts");
    const links = await searchAddress(start(), config.self.links, backoff(retry, FIRST_RETRY_MS, MAX_RETRY_MS));
    try {
      if (links !== undefined) {
        writeAddresses(config.file, [{ name: config.self.name, links }]);
        warn(`The other nodes reach this one at ${endpointsOf({ links }).join(", ")}, so ${config.file} says so now.`);
      }
      reloadAddresses(config);
    } catch (error) {
      warn(`The node cannot take a new address. ${errorText(error)}`);
    }
  }
}
