// The keys of the replicas of bundles. A key is made when its container first starts, which precedes its connection,
// and is revoked when its replica is gone.
//
// A replica is one container of a bundle. It joins the cluster as a remote node, and its key secures that link.

import type { Element } from "../../kernel/cib/element.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { remoteKeyRecords } from "../../model/records/cluster-secrets.ts";
import { SystoleError } from "../../os/errors.ts";
import { poll } from "../../os/poll.ts";
import { activeResources } from "../../services/controller/status/history.ts";
import { isConnected, remoteState } from "../../services/remote/node-state.ts";
import type { RemoteKeys } from "./keys.ts";
import type { ReplicaAccess } from "./replica-containers.ts";

/**
 * How long the creation of a key is retried. This outlasts a view change, which therefore fails no start. It is half of
 * the default timeout of a start.
 */
const KEY_TIMEOUT_MS = 10_000;
const RETRY_MS = 200;
const AUTHOR = "the cluster";

export interface ReplicaKeysDeps {
  readonly self: number;
  readonly host: { readonly cib: Element; readonly standing: QuorumState | undefined; bug(error: unknown): void };
  readonly keys: Pick<RemoteKeys, "ensure" | "revoke">;
}

export class ReplicaKeys {
  readonly #deps: ReplicaKeysDeps;
  #nodes: ReturnType<typeof remoteNodes>;
  /**
   * The replicas that have left the configuration, and may still have a key. Every member knows them, because the
   * coordinator may change.
   */
  readonly #removed = new Set<string>();
  readonly #revoking = new Set<string>();

  constructor(deps: ReplicaKeysDeps) {
    this.#deps = deps;
    this.#nodes = remoteNodes(deps.host.cib);
  }

  /** Undefined if this resource is not the container of a replica. @throws SystoleError as `RemoteKeys.ensure` */
  async accessOf(container: string): Promise<ReplicaAccess | undefined> {
    const { host, keys } = this.#deps;
    const replica = [...remoteNodes(host.cib).values()].find((one) => one.kind === "bundle" && one.host === container);
    if (replica === undefined) return undefined;

    const { name: node, port } = replica;
    const ensure = () => keys.ensure(node, AUTHOR);
    const timing = { intervalMs: RETRY_MS, timeoutMs: KEY_TIMEOUT_MS };
    const key = (await poll(() => ensure().catch(ignoreRefusal), timing)) ?? (await ensure());
    return { node, port, key: Buffer.from(key).toString("hex") };
  }

  /** Call after each change of the CIB or the view. */
  changed(): void {
    const { self, host } = this.#deps;
    const { cib, standing } = host;
    const before = this.#nodes;
    const nodes = remoteNodes(cib);
    this.#nodes = nodes;
    if (before !== nodes)
      for (const { name, kind } of before.values()) if (kind === "bundle" && !nodes.has(name)) this.#removed.add(name);

    for (const name of this.#removed) {
      if (nodes.has(name) || !remoteKeyRecords(cib).has(name)) this.#removed.delete(name);
      else if (standing?.primary === true && standing.coordinator === self && isGone(cib, name)) this.#revoke(name);
    }
  }

  /** After a refusal, the next change brings the next attempt. */
  #revoke(name: string): void {
    if (this.#revoking.has(name)) return;
    this.#revoking.add(name);

    const requireGone = (cib: Element) => {
      if (isGone(cib, name)) return [];
      throw new SystoleError("needed", `The replica ${name} is in use again.`);
    };
    const { host, keys } = this.#deps;
    keys
      .revoke(name, AUTHOR, requireGone)
      .catch(ignoreRefusal)
      .catch((error: unknown) => host.bug(error))
      .finally(() => this.#revoking.delete(name));
  }
}

function isGone(cib: Element, name: string): boolean {
  return !remoteNodes(cib).has(name) && !isConnected(remoteState(cib, name)) && activeResources(cib, name).length === 0;
}

function ignoreRefusal(error: unknown): undefined {
  if (error instanceof SystoleError) return undefined;
  throw error;
}
