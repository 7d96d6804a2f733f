// Runs a guard (guard.ts) for this member, and one for each remote node whose connection it holds. A guard removes a
// stray virtual IP: one that appears on its node while another node, the holder, runs the resource.

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { given } from "../../kernel/objects.ts";
import { runsServices } from "../../kernel/quorum/unfenced.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import type { NodeName } from "../../model/cib/placement.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import type { Log } from "../../os/log.ts";
import { announceAddresses } from "../../os/neighbours.ts";
import { momentNow } from "../../os/time-zone.ts";
import { realTimers } from "../../os/timers.ts";
import { watchNetwork } from "../../os/watch/network.ts";
import type { Cancel } from "../../os/watch/source.ts";
import { RPC_METHODS } from "../../protocol/peer/rpc.ts";
import { ADDRESS_WAIT_MS } from "../../protocol/remote/methods.ts";
import { DEFAULT_OPERATION_TIMEOUT_MS } from "../../services/executor/run.ts";
import { ownerOf } from "../../services/remote/node-state.ts";
import { identityIn } from "../../services/start-records/reported.ts";
import { ANNOUNCE_AFTER_MS } from "../address-announcer.ts";
import type { NodeHost } from "../node-host.ts";
import type { RemoteLinks } from "../remote/links.ts";
import { CONFIRM_MS, StrayGuard } from "./guard.ts";

/** The pause between polls of a remote node while its link is broken, or its daemon is too old to list addresses. */
const RETRY_MS = 2_000;
/** Bounds the cost of a remote node whose addresses keep changing. Well below CONFIRM_MS. */
const POLL_PAUSE_MS = 50;

export interface StrayDeps {
  readonly self: { readonly id: number; readonly name: string };
  readonly host: NodeHost;
  readonly remotes: Pick<RemoteLinks, "request">;
  readonly log: Log;
}

export class StrayAddresses {
  readonly #deps: StrayDeps;
  readonly #local: StrayGuard;
  readonly #remotes = new Map<string, StrayGuard>();
  readonly #cancels: readonly Cancel[];
  #cancelTimer: Cancel | undefined;

  constructor(deps: StrayDeps) {
    const { self, host, remotes } = deps;
    const changed = (): void => {
      this.#cancelTimer ??= realTimers.after(CONFIRM_MS, () => this.#refresh());
    };

    this.#deps = deps;
    this.#local = this.#guardOf({ id: `${self.id}`, name: self.name });
    this.#cancels = [
      watchNetwork(({ addresses }) => this.#local.observe(addresses)),
      host.events.listen({ changed }),
      host.rpc.serve("announce", async ({ addresses, remote }) => {
        if (remote === undefined) return announceAddresses(addresses);
        const { timeoutMs } = RPC_METHODS.announce;
        return await remotes.request(remote, "announce", { addresses }, timeoutMs).catch(() => undefined);
      }),
    ];
    this.#refresh();
  }

  close(): void {
    for (const cancel of [...this.#cancels, this.#cancelTimer]) cancel?.();
    for (const guard of [this.#local, ...this.#remotes.values()]) guard.close();
    this.#remotes.clear();
  }

  #refresh(): void {
    const { host, self } = this.#deps;
    const owned = [...remoteNodes(host.cib).values()]
      .filter(({ kind, name }) => kind !== "bundle" && ownerOf(host.cib, name)?.member === self.id)
      .map(({ name }) => name);
    this.#cancelTimer = undefined;

    for (const [name, guard] of this.#remotes) {
      if (owned.includes(name)) continue;
      guard.close();
      this.#remotes.delete(name);
    }
    for (const name of owned) if (!this.#remotes.has(name)) this.#follow(name).catch((error) => host.bug(error));
    for (const guard of [this.#local, ...this.#remotes.values()]) guard.check();
  }

  /** A long poll: the daemon answers when its addresses differ from those that it has sent last. */
  async #follow(name: string): Promise<void> {
    const { remotes } = this.#deps;
    const guard = this.#guardOf({ id: name, name }, name);
    const isOwned = (): boolean => this.#remotes.get(name) === guard;
    this.#remotes.set(name, guard);

    let digest = "";
    while (isOwned()) {
      const result = await remotes.request(name, "addresses", { digest }, 2 * ADDRESS_WAIT_MS).catch(() => undefined);
      if (result?.addresses !== undefined && isOwned()) guard.observe(result.addresses);
      digest = result?.digest ?? digest;
      await sleep(result === undefined ? RETRY_MS : POLL_PAUSE_MS, undefined, { ref: false });
    }
  }

  #guardOf(node: NodeName, remote?: string): StrayGuard {
    const { host } = this.#deps;
    const onBug = (error: unknown): void => host.bug(error);
    const request = { verb: "stop", meta: {}, timeoutMs: DEFAULT_OPERATION_TIMEOUT_MS, ...given({ remote }) } as const;
    return new StrayGuard({
      node,
      onBug,
      timers: realTimers,
      cib: () => host.cib,
      configuration: () => configurationAt(host.cib, momentNow()),
      isOnline: (holder) => runsServices(host.standing) && this.#memberFor(holder) !== undefined,
      stop: ({ id, config }) =>
        host.agents.request({ ...request, id: randomUUID(), resource: id, stray: identityIn(config) }),
      announce: (holder, addresses) => void this.#announce(holder, addresses).catch(onBug),
      warn: (resource, text) =>
        host.emit({ kind: "operation", code: "stray-address", severity: "warning", node: node.name, resource, text }),
    });
  }

  /** The node itself, or the owner of a remote node, if that is in the view. */
  #memberFor({ id }: NodeName): number | undefined {
    const { cib, rpc } = this.#deps.host;
    const member = ownerOf(cib, id)?.member ?? Number(id);
    return rpc.members.includes(member) ? member : undefined;
  }

  async #announce(holder: NodeName, addresses: readonly string[]): Promise<void> {
    const { host, log } = this.#deps;
    const params = { addresses, ...(remoteNodes(host.cib).has(holder.id) && { remote: holder.id }) };
    const send = async (afterMs: number) => {
      await sleep(afterMs, undefined, { ref: false });
      const member = this.#memberFor(holder);
      return member === undefined || host.stopping ? undefined : await host.rpc.call(member, "announce", params);
    };

    const results = await Promise.all(ANNOUNCE_AFTER_MS.map(send));
    if (results.some((result) => result?.isSent)) return;
    const text = `Node ${holder.name} has not confirmed that it announced ${addresses.join(", ")}. Neighbours may still send to another node.`;
    log.write("warn", text, { code: "not-announced" });
  }
}
