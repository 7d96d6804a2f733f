// Serves the checks of `systole drill`, which test from a member whether a service answers. A check can reach only the
// virtual IPs of the configuration.

import { isIP } from "node:net";
import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { bindingOf, virtualIpsOf } from "../../model/cib/virtual-ips.ts";
import { nowMs } from "../../os/clock.ts";
import { refused } from "../../os/errors.ts";
import { openFilesOf } from "../../os/processes/inspect.ts";
import { portsAt } from "../../os/processes/listeners.ts";
import { allPids, procText } from "../../os/processes/proc.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { ApiParams } from "../../protocol/control/schema.ts";
import type { RpcParams } from "../../protocol/peer/rpc.ts";
import { type Answer, CHECK_TIMEOUT_MS, type PortListener } from "../../protocol/peer/service-check.ts";
import type { PeerRpc } from "./peer-rpc.ts";
import { requestAnswer } from "./service-protocols.ts";

const MAX_LISTENERS = 256;
const NOT_CONFIGURED: Answer = { state: "silent", text: "not a virtual IP of this cluster" };

export async function relayCheck(rpc: PeerRpc, { nodeId, ...request }: ApiParams<"service-check">) {
  const result = rpc.members.includes(nodeId) ? await rpc.call(nodeId, "serviceCheck", request) : undefined;
  if (result === undefined) throw refused("not-member", `Node ${nodeId} did not respond to the request for a check.`);
  return result;
}

export async function checkFromHere(cib: Element, { checks, listenersAt }: RpcParams<"serviceCheck">) {
  const configuration = configurationAt(cib, momentNow());
  const addresses = virtualIpsOf(configuration).flatMap((resource) => bindingOf(resource, configuration).addresses);
  const isAllowed = (address: string) => isIP(address) !== 0 && addresses.includes(address);

  const answers = checks.map((check) => (isAllowed(check.address) ? requestAnswer(check) : NOT_CONFIGURED));
  return {
    answers: await Promise.all(answers),
    listeners: listenersAt !== undefined && isAllowed(listenersAt) ? await listenersOf(listenersAt) : [],
  };
}

/**
 * The TCP ports that listen at the address, with their programs. `program` is empty if the process is not found in
 * time.
 */
async function listenersOf(address: string): Promise<PortListener[]> {
  const ports = (await portsAt(address)).slice(0, MAX_LISTENERS);
  const sockets = new Set(ports.map(({ socket }) => socket));
  const owners = new Map<string, number>();
  const endMs = nowMs() + CHECK_TIMEOUT_MS;

  // Highest pid first, so that the service manager comes last: it also holds the sockets of other programs.
  for (const pid of allPids().reverse()) {
    if (sockets.size === 0 || nowMs() > endMs) break;
    for (const { link } of await openFilesOf(pid)) if (sockets.delete(link)) owners.set(link, pid);
  }

  return ports.map(({ socket, ...port }) => {
    const read = (file: string) => (owners.has(socket) && procText(`${owners.get(socket)}/${file}`)?.trim()) || "";
    return { ...port, program: read("comm"), cgroup: read("cgroup") };
  });
}
