// Listeners that act on what a node learns. Unlike observers (observers.ts), they have no fault boundary: an exception
// in a listener ends the node. Each function here returns a function that stops listening.

import type { Incarnation } from "../kernel/membership/view.ts";
import { runsServices } from "../kernel/quorum/unfenced.ts";
import { configurationAt } from "../model/cib/configuration.ts";
import { virtualIpsOf } from "../model/cib/virtual-ips.ts";
import type { NodeLosses } from "../model/status/losses.ts";
import { epochMs, nowMs } from "../os/clock.ts";
import { EXIT } from "../os/errors.ts";
import { announcementProblem } from "../os/neighbours.ts";
import { momentNow } from "../os/time-zone.ts";
import { realTimers } from "../os/timers.ts";
import { watchNetwork } from "../os/watch/network.ts";
import { RPC_METHODS } from "../protocol/peer/rpc.ts";
import { AddressAnnouncer, type AnnouncerDeps } from "./address-announcer.ts";
import { Carriers } from "./carriers.ts";
import { refuseOutdatedPeers, watchIncarnation } from "./network/outdated-incarnation.ts";
import type { NetworkLink } from "./network/worker-link.ts";
import type { NodeHost } from "./node-host.ts";
import type { StrayAddresses, StrayDeps } from "./stray-addresses/service.ts";

/** Restarts the node if its peers ignore it because a wrong clock has numbered its incarnation. */
export function endIfOutdated(
  { incarnation, startedMs }: { readonly incarnation: Incarnation; readonly startedMs: number },
  host: NodeHost,
  network: NetworkLink,
): () => void {
  const text =
    "The clock was wrong when this node started, so the other nodes ignore it. It restarts with the time that is set now.";
  const { changed, stop } = watchIncarnation({
    incarnation,
    startByClock: () => epochMs() - (nowMs() - startedMs),
    isAdmitted: () => host.standing !== undefined && (host.standing.primary || host.standing.view.members.length > 1),
    report: () => network.report(),
    timers: realTimers,
    onOutdated: () =>
      host.stopping || host.abandon({ code: EXIT.system, text, withServices: false, restartCode: "clock-set" }),
  });
  host.events.listen({ changed });
  return stop;
}

/** Notes the loss of peers, and tells the network thread which of their incarnations to refuse. */
export function watchPeers(host: NodeHost, network: NetworkLink, losses: NodeLosses): () => void {
  return host.events.listen({ event: (event) => losses.note(event), changed: refuseOutdatedPeers(host, network) });
}

/**
 * Restarts a node that hears a peer of an unsupported older release only after its first view, because it may be about
 * to fence that peer. After the restart it waits (node/network/older-peers.ts). A node that has run services or had a
 * peer in its view goes on.
 */
export function restartForOlderPeers(host: NodeHost): () => void {
  const text = "This node has not joined a cluster yet, and hears a node of an older release. It restarts, and waits.";
  let wasMember = false;

  const changed = (): void => {
    wasMember ||= runsServices(host.standing) || (host.standing?.view.members.length ?? 0) > 1;
  };
  const restart = (): void => {
    if (wasMember || host.stopping) return;
    host.abandon({ code: EXIT.system, text, withServices: false, restartCode: "node-too-old" });
  };
  return host.events.listen({
    changed,
    event: ({ code }) => {
      if (code === "node-too-old" && host.standing !== undefined) realTimers.soon(restart);
    },
  });
}

/**
 * Ends a node that a peer has found to be a copy (node/network/copies.ts). If it was told too late and may have started
 * services, it stops those first.
 */
export function endIfCopy(host: NodeHost): () => void {
  let mayHaveServices = false;

  const changed = (): void => {
    mayHaveServices ||= runsServices(host.standing);
  };
  const end = (text: string): void => {
    if (host.stopping) return;
    if (mayHaveServices) host.shutdown();
    else host.abandon({ code: EXIT.config, text, withServices: false });
  };
  return host.events.listen({
    changed,
    event: ({ code, text }) => {
      if (code === "copy-refused") realTimers.soon(() => end(text));
    },
  });
}

/** Publishes the state of the links that virtual IPs need, and announces these addresses when a node returns. */
export function followVirtualIps({ self, host, remotes, log }: StrayDeps): () => void {
  const deps = { self, host, timers: realTimers, moment: momentNow };
  const announce: AnnouncerDeps["announce"] = (addresses, remote, isLast) => {
    // If a remote node cannot announce, its monitors report that.
    if (remote !== undefined)
      return void remotes
        .request(remote, "announce", { addresses }, RPC_METHODS.announce.timeoutMs)
        .catch(() => undefined);

    const problem = announcementProblem(addresses);
    const text = `${addresses.join(", ")} could not be announced (${problem}). Neighbours may still send to another node.`;
    if (problem !== undefined && isLast) log.write("warn", text, { code: "not-announced" });
  };
  const followers = [new Carriers({ ...deps, network: watchNetwork }), new AddressAnnouncer({ ...deps, announce })];
  const stops = followers.map((follower) => host.events.listen({ changed: () => follower.changed() }));
  return () => {
    for (const stop of stops) stop();
    for (const follower of followers) follower.close();
  };
}

/** Removes stray copies of virtual IPs (stray-addresses/). That code is loaded only once a virtual IP is configured. */
export function guardVirtualIps(deps: StrayDeps): () => Promise<void> {
  const { host } = deps;
  let service: Promise<StrayAddresses> | undefined;
  const changed = (): void => {
    if (service !== undefined || virtualIpsOf(configurationAt(host.cib, momentNow())).length === 0) return;
    service = import("./stray-addresses/service.ts").then(({ StrayAddresses }) => new StrayAddresses(deps));
    service.catch((error: unknown) => host.bug(error));
  };

  const stopListening = host.events.listen({ changed });
  return async () => {
    stopListening();
    (await service)?.close();
  };
}
