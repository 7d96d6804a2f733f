// The cluster as the plugin host of a remote node sees it. Some facts are sent by the owner, the member that holds the
// node's connection. The others are requested from it.

import { randomUUID } from "node:crypto";
import { type Element, element } from "../kernel/cib/element.ts";
import { given } from "../kernel/objects.ts";
import type { OwnedFile } from "../model/files/parameters.ts";
import { createdEpochMs } from "../model/records/creations.ts";
import { UnansweredError } from "../node/remote/link.ts";
import { nowMs } from "../os/clock.ts";
import { errorText } from "../os/errors.ts";
import type { ClusterReader, SecretLookup } from "../plugin-host/contracts.ts";
import type { ViewMessage } from "../protocol/remote/messages.ts";
import type { LinkParams, LinkResult } from "../protocol/remote/methods.ts";
import type { RemoteAttribute } from "../services/remote/contract.ts";
import type { Owner } from "./owner.ts";

/** An attribute write that the CIB does not show after this time was refused or overwritten. */
const PENDING_MS = 30_000;
/**
 * After waiting this long for the owner, a call uses the last known value of a secret. A stop must not time out because
 * the owner is changing.
 */
const SECRET_TIMEOUT_MS = 2_000;

type Pairs = readonly { readonly name: string; readonly value: string }[];

/** A CIB that has nothing but these entries of the plugin lock. */
export function lockCib(lock: Pairs): Element {
  const pairs = lock.map(({ name, value }) => element("nvpair", { id: name, name, value }));
  const properties = element("crm_config", {}, [element("cluster_property_set", { id: "lock" }, pairs)]);
  return element("cib", {}, [element("configuration", {}, [properties])]);
}

export class RemoteCluster implements ClusterReader {
  readonly #node: string;
  readonly #owner: Pick<Owner, "request">;
  #attributes = new Map<string, string>();
  #records = lockCib([]);
  /**
   * True until a new link has delivered the attributes. That first list precedes the writes that the daemon sends
   * again, so its differences are no changes.
   */
  #isFirstView = true;
  readonly #pending = new Map<string, { readonly value: string | null; readonly untilMs: number }>();
  readonly #operationParameters = new Map<string, ReadonlySet<string>>();
  /** The last known values of secrets, by resource and name. They are never written to the disk. */
  readonly #secrets = new Map<string, Map<string, string>>();

  constructor(node: string, owner: Pick<Owner, "request">) {
    this.#node = node;
    this.#owner = owner;
  }

  /** Takes the properties of the message "plugins". */
  useRecords(records: Pairs): void {
    this.#records = lockCib(records);
  }

  createdEpochMs(resource: string): number | undefined {
    return createdEpochMs(this.#records, resource);
  }

  ownerChanged(): void {
    this.#isFirstView = true;
    this.#operationParameters.clear();
  }

  /** Returns the attributes that have changed, apart from those with a pending write. */
  update(message: Exclude<ViewMessage, { type: "plugins" }>): Omit<RemoteAttribute, "dampeningMs">[] {
    if (message.type === "operation-parameters") {
      this.#operationParameters.set(message.resource, new Set(message.names));
      return [];
    }

    const before = this.#attributes;
    this.#attributes = new Map(message.attributes.map(({ name, value }) => [name, value]));
    for (const [name, { value }] of this.#pending)
      if ((this.#attributes.get(name) ?? null) === value) this.#pending.delete(name);

    const names = new Set(this.#isFirstView ? [] : [...before.keys(), ...this.#attributes.keys()]);
    this.#isFirstView = false;
    for (const { name } of this.pendingWrites()) names.delete(name);
    return [...names]
      .filter((name) => before.get(name) !== this.#attributes.get(name))
      .map((name) => ({ name, value: this.#attributes.get(name) ?? null }));
  }

  noteWrite({ name, value, dampeningMs }: RemoteAttribute): void {
    this.#pending.set(name, { value, untilMs: nowMs() + dampeningMs + PENDING_MS });
  }

  /** The writes that the CIB may not show yet. */
  pendingWrites(): { readonly name: string; readonly value: string | null }[] {
    for (const [name, { untilMs }] of this.#pending) if (untilMs <= nowMs()) this.#pending.delete(name);
    return [...this.#pending].map(([name, { value }]) => ({ name, value }));
  }

  /** This node's attributes as the CIB has them, without the pending writes. */
  get attributes(): ReadonlyMap<string, string> {
    return this.#attributes;
  }

  async nodes(resource: string) {
    return (await this.#owner.request("nodes", { resource })).nodes;
  }

  async instances(resource: string) {
    return (await this.#owner.request("instances", { resource })).instances;
  }

  attribute(node: string, name: string) {
    if (node === this.#node) return this.#attributes.get(name);
    return this.#owner.request("attribute", { node, name }).then(({ value }) => value);
  }

  async record(resource: string) {
    return (await this.#owner.request("record", { resource })).value;
  }

  operationParameters(resource: string): ReadonlySet<string> {
    return this.#operationParameters.get(resource) ?? new Set();
  }

  async replaceRecord(resource: string, expected: string | undefined, value: string): Promise<boolean> {
    const result = await this.#replaceOnce({ resource, value, ...given({ expected }) }).catch((error: unknown) => {
      if (!(error instanceof UnansweredError)) throw error;
      throw new Error(`The shared record of ${resource} may not have been written. ${error.message}`);
    });
    if (result.problem !== undefined) throw new Error(result.problem);
    return result.isReplaced;
  }

  /**
   * Sends the write. If it gets no answer, it repeats the write once with the same token, so that it takes effect at
   * most once.
   */
  async #replaceOnce(
    params: Omit<LinkParams<"replace-record-once">, "token">,
  ): Promise<LinkResult<"replace-record-once">> {
    const write = { ...params, token: randomUUID() };
    try {
      return await this.#owner.request("replace-record-once", write, { isUnrepeatable: true });
    } catch (error) {
      if (!(error instanceof UnansweredError)) throw error;

      return await this.#owner.request("replace-record-once", { ...write, isRepeated: true }).catch(() => {
        throw error;
      });
    }
  }

  async readSecret(name: string, resource: string): Promise<SecretLookup> {
    const last = this.#secrets.get(resource)?.get(name);
    const options = last === undefined ? {} : { timeoutMs: SECRET_TIMEOUT_MS };
    try {
      const { secret } = await this.#owner.request("secret", { name, resource }, options);
      this.#secrets.set(resource, (this.#secrets.get(resource) ?? new Map<string, string>()).set(name, secret));
      return { secret };
    } catch (error) {
      return error instanceof UnansweredError && last !== undefined ? { secret: last } : { problem: errorText(error) };
    }
  }

  async readContents(files: readonly OwnedFile[], resource: string): Promise<(Uint8Array | undefined)[]> {
    const contents: (Uint8Array | undefined)[] = [];
    for (const { digest } of files) contents.push((await this.#owner.request("content", { resource, digest })).content);
    return contents;
  }

  /** Erases the secrets of a resource, unless it may still run. */
  forgetSecrets(resource: string, mayRun: () => boolean): void {
    if (this.#secrets.has(resource) && !mayRun()) this.#secrets.delete(resource);
  }
}
