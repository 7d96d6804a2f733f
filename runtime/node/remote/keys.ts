// The keys of remote nodes, as a member has them. Each is the pre-shared key of one node's TLS link, and is replicated
// like the cluster's secrets, under a name that no client and no resource parameter can use. It is independent of the
// cluster key.

import type { Element } from "../../kernel/cib/element.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import {
  isValidSecretName,
  remoteKeyName,
  remoteKeyRecords,
  secretRecordEdit,
} from "../../model/records/cluster-secrets.ts";
import { SystoleError } from "../../os/errors.ts";
import { newKey } from "../config/key.ts";
import type { SecretOperations } from "../secrets/operations.ts";
import type { SecretReplica } from "../secrets/replica.ts";

/** After `replaced` and `revoked`, an open link must end. */
export type KeyChange = "created" | "replaced" | "revoked";
type KeyListener = (node: string, change: KeyChange) => void;

/**
 * Returns further edits to commit in the same change. It may throw to refuse the change, and is called again if the
 * configuration has changed.
 */
type Alongside = (cib: Element) => readonly CibEdit[];

export interface RemoteKeysDeps {
  readonly host: { readonly cib: Element };
  readonly replica: Pick<SecretReplica, "value">;
  readonly operations: Pick<SecretOperations, "commit" | "store">;
}

/** @throws SystoleError `usage` */
function requireRemoteName(node: string): void {
  if (isValidSecretName(node)) return;
  const text = `"${node}" cannot be the name of a remote node. Use at most 200 ASCII letters, digits, "_", "." and "-".`;
  throw new SystoleError("usage", text);
}

export class RemoteKeys {
  readonly #deps: RemoteKeysDeps;
  readonly #listeners = new Set<KeyListener>();
  #records: ReturnType<typeof remoteKeyRecords>;

  constructor(deps: RemoteKeysDeps) {
    this.#deps = deps;
    this.#records = remoteKeyRecords(deps.host.cib);
  }

  /** The current key. Needs no quorum. Undefined if the node has none, or no member has its value. */
  async get(node: string): Promise<Uint8Array | undefined> {
    const value = await this.#deps.replica.value(remoteKeyName(node));
    return value === undefined ? undefined : Buffer.from(value, "hex");
  }

  /**
   * The current key, or a new one if there is none or its value is lost. Concurrent callers get the same, also on
   * different members. @throws SystoleError as `set`, `not-found`
   */
  async ensure(node: string, who: string): Promise<Uint8Array> {
    const revisionIn = (cib: Element) => remoteKeyRecords(cib).get(node)?.revision;
    const revision = revisionIn(this.#deps.host.cib);
    const current = await this.get(node);
    if (current !== undefined) return current;

    await this.#deps.operations.commit(who, `The remote node ${node} has a key.`, async (cib) =>
      revisionIn(cib) === revision ? [await this.#store(cib, node, newKey())] : [],
    );

    const key = await this.get(node);
    if (key === undefined) throw new SystoleError("not-found", `No member has the key of the remote node ${node}.`);
    return key;
  }

  /**
   * Resolves once every member has the key on its disk.
   * @throws SystoleError as `SecretOperations.commit`, and `usage`, `secret-unstored`
   */
  async set(node: string, key: Uint8Array, who: string, alongside: Alongside = () => []): Promise<void> {
    await this.#deps.operations.commit(who, `The remote node ${node} has a new key.`, async (cib) => [
      ...alongside(cib),
      await this.#store(cib, node, key),
    ]);
  }

  /**
   * Deletes the key. Only for a node that is known to run nothing (model/records/remote-access.ts).
   * @throws SystoleError as `commit`
   */
  revoke(node: string, who: string, alongside: Alongside = () => []): Promise<void> {
    return this.commit(who, `The key of the remote node ${node} is revoked.`, (cib) => [
      ...alongside(cib),
      ...(remoteKeyRecords(cib).has(node) ? [secretRecordEdit(cib, remoteKeyName(node), undefined)] : []),
    ]);
  }

  /**
   * Commits edits in the same queue as the changes of keys.
   * @throws SystoleError as `SecretOperations.commit`
   */
  async commit(who: string, why: string, edits: Alongside): Promise<void> {
    await this.#deps.operations.commit(who, why, async (cib) => edits(cib));
  }

  /** Returns a function that ends the subscription. */
  onChange(listener: KeyListener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Call after each change of the CIB. */
  changed(): void {
    const before = this.#records;
    const after = remoteKeyRecords(this.#deps.host.cib);
    if (before === after) return;
    this.#records = after;

    for (const node of before.keys()) if (!after.has(node)) this.#notify(node, "revoked");
    for (const [node, { revision }] of after)
      if (before.get(node)?.revision !== revision) this.#notify(node, before.has(node) ? "replaced" : "created");
  }

  #notify(node: string, change: KeyChange): void {
    for (const listener of this.#listeners) listener(node, change);
  }

  #store(cib: Element, node: string, key: Uint8Array): Promise<CibEdit> {
    requireRemoteName(node);
    return this.#deps.operations.store(cib, remoteKeyName(node), Buffer.from(key).toString("hex"));
  }
}
