// Joins the three places that a token can be in: the server's memory (a login link), the cluster, and a directory of
// this machine.

import { isRevoked } from "../../model/records/web-tokens.ts";
import { SystoleError } from "../../os/errors.ts";
import type { ClusterTokens } from "./cluster-tokens.ts";
import type { TokenRecord } from "./token.ts";

export class TokenStore {
  readonly #links = new Map<string, TokenRecord>();
  readonly #cluster: ClusterTokens | undefined;
  readonly #findLocal: ((id: string) => TokenRecord | undefined) | undefined;

  constructor(cluster: ClusterTokens | undefined, findLocal: ((id: string) => TokenRecord | undefined) | undefined) {
    this.#cluster = cluster;
    this.#findLocal = findLocal;
  }

  addLink(record: TokenRecord): void {
    this.#links.set(record.id, record);
  }

  /**
   * The user whose ACLs apply: the holder of the token. Undefined for a login link, which is for whoever has started
   * the server, and has the rights of the process.
   */
  aclUserOf(id: string, holder: string): string | undefined {
    return this.#links.has(id) ? undefined : holder;
  }

  /** Updates the copy of the cluster's tokens. Call it before `find`. */
  async refresh(isForced = false): Promise<void> {
    await this.#cluster?.refresh(isForced);
  }

  find(id: string): TokenRecord | undefined {
    const known = this.#links.get(id) ?? this.#inCluster(id);
    if (known !== undefined) return known;

    const local = this.#findLocal?.(id);
    return local === undefined || isRevoked(local, this.#cluster?.copy.revocations ?? []) ? undefined : local;
  }

  /**
   * Refuses a token of the cluster while the node has no quorum or does not respond: such a node may not know of a
   * revocation.
   * @throws SystoleError `no-quorum`
   */
  requireCurrent(id: string): void {
    if (this.#inCluster(id) === undefined || this.#cluster?.copy.hasQuorum) return;
    const text =
      "This node does not respond or has no quorum, so it cannot tell whether your token was revoked, and allows only read access. Use the console of another node, or the command line.";
    throw new SystoleError("no-quorum", text);
  }

  close(): void {
    this.#cluster?.close();
  }

  #inCluster(id: string): TokenRecord | undefined {
    return this.#cluster?.copy.tokens.find((token) => token.id === id);
  }
}
