// Keeps this node's values of the cluster's secrets in step with the records in the CIB: fetches the current revisions,
// and erases those that were replaced or deleted. docs/internals/replicated-state.md has the protocol.
//
// Each value has a random revision, and the record of a secret names the current one. A revision's `base` is the
// version of the configuration at which it was staged. Only the very next change can commit it.

import type { Element } from "../../kernel/cib/element.ts";
import { compareVersions, versionOf } from "../../kernel/cib/version.ts";
import type { Timers } from "../../kernel/driver.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { CibVersion, QuorumState } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { lastWritten } from "../../model/cib/moment.ts";
import { baseId, fenceDevicesOf } from "../../model/cib/resources.ts";
import {
  isValidSecretName,
  remoteKeyName,
  remoteKeyRecords,
  secretRecords,
  secretReference,
  secretUsers,
  setCommand,
  storedRecords,
} from "../../model/records/cluster-secrets.ts";
import { poll } from "../../os/poll.ts";
import type { PluginHost, SecretLookup } from "../../plugin-host/contracts.ts";
import type { MachineResult } from "../../protocol/peer/health-check.ts";
import type { RpcResult } from "../../protocol/peer/rpc.ts";
import { SECRETS_PER_RESPONSE, type Secret } from "../../protocol/peer/secrets.ts";
import type { PeerRpc } from "../rpc/peer-rpc.ts";
import type { SecretFiles } from "./files.ts";

/**
 * The interval of synchronization while a value is missing, is not on the disk, or cannot be erased before a service
 * stops.
 */
const RETRY_MS = 2_000;
/** A member learns of a commit within milliseconds of the node that asks. */
const CATCH_UP_TIMEOUT_MS = 2_000;
const MAX_FINDINGS = 100;

export interface ReplicaDeps {
  readonly host: {
    readonly cib: Element;
    readonly standing: QuorumState | undefined;
    readonly rpc: Pick<PeerRpc, "self" | "serve" | "call">;
    bug(error: unknown): void;
  };
  readonly files: SecretFiles;
  readonly plugins: Pick<PluginHost, "startedParameters" | "neededSecrets">;
  readonly timers: Pick<Timers, "after">;
  /** A call for `owner` did not get the current value. */
  readonly onMiss: (name: string, owner: string) => void;
  /** A missing value has been fetched. */
  readonly onArrival: () => void;
}

/** The version of the CIB without the counter of status changes. */
export function configurationVersion(cib: Element): CibVersion {
  return { ...versionOf(cib), numUpdates: 0 };
}

export class SecretReplica {
  readonly #deps: ReplicaDeps;
  #seen: readonly unknown[] = [];
  #cancelRetry: (() => void) | undefined;
  #isClosed = false;

  constructor(deps: ReplicaDeps) {
    this.#deps = deps;
    const { files, host } = deps;
    host.rpc.serve("stage", async ({ secret }) => given({ problem: await files.add(secret) }));
    host.rpc.serve("secrets", async ({ revisions }) => ({
      secrets: revisions.flatMap((revision) => files.get(revision) ?? []).slice(0, SECRETS_PER_RESPONSE),
    }));
    host.rpc.serve("holdings", ({ version }) => this.#holdings(version));
  }

  /** Call after each change of the CIB or the view. */
  changed(): void {
    const { cib, standing } = this.#deps.host;
    const seen = [storedRecords(cib), versionOf(cib).epoch, standing];
    if (seen.every((part, index) => part === this.#seen[index])) return;

    this.#seen = seen;
    this.#synchronizeInBackground();
  }

  /** Whether this node can use the current value. */
  has(name: string): boolean {
    return this.#current(name) !== undefined;
  }

  /** The current value. Needs no quorum, and asks the members only if it is missing. */
  async value(name: string): Promise<string | undefined> {
    const record = storedRecords(this.#deps.host.cib).get(name);
    if (record !== undefined && !this.has(name)) await this.#fetch([record.revision]);
    return this.#current(name);
  }

  /** Those of the revisions that this node or another member has. */
  async values(revisions: readonly string[]): Promise<Secret[]> {
    await this.#fetch(revisions);
    return revisions.flatMap((revision) => this.#deps.files.get(revision) ?? []);
  }

  /** The value for a call of the resource, device or alert `owner`. */
  async read(name: string, owner: string): Promise<SecretLookup> {
    if (!isValidSecretName(name)) return { problem: `${secretReference(name)} is not the name of a secret.` };

    const secret = await this.value(name);
    if (secret !== undefined) return { secret };

    this.#deps.onMiss(name, owner);
    const problem = `${this.#describeMissing(name)} Run "${setCommand(name)}".`;
    return { problem, ...given({ former: this.#former(name, owner) }) };
  }

  /** What this node has of a secret, the current revision first. */
  revisions(name: string): Secret[] {
    const { host, files } = this.#deps;
    const current = files.get(storedRecords(host.cib).get(name)?.revision ?? "");
    const others = files.all.filter((secret) => secret.name === name && secret !== current);
    return current === undefined ? others : [current, ...others];
  }

  /** For the health check. */
  get findings(): MachineResult[] {
    const { cib } = this.#deps.host;
    const missing = [...secretUsers(cib).keys()].filter((name) => !this.#isStored(name));
    const secrets = missing.map((name): MachineResult => {
      const text = this.has(name)
        ? `${secretReference(name)} is not on this node's disk.`
        : this.#describeMissing(name);
      return { code: "secret-missing", topic: "cluster", text, command: setCommand(name) };
    });

    const keyless = [...remoteKeyRecords(cib).keys()].filter((node) => !this.#isStored(remoteKeyName(node)));
    const keys = keyless.map((node): MachineResult => {
      const text = `The key of the remote node ${node} is not on this node's disk.`;
      return { code: "secret-missing", topic: "cluster", text, command: `systole remote invite ${node}` };
    });
    return [...secrets, ...keys].slice(0, MAX_FINDINGS);
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelRetry?.();
  }

  #current(name: string): string | undefined {
    const { host, files } = this.#deps;
    return files.get(storedRecords(host.cib).get(name)?.revision ?? "")?.value;
  }

  #isStored(name: string): boolean {
    const { host, files } = this.#deps;
    return files.isDurable(storedRecords(host.cib).get(name)?.revision ?? "");
  }

  #describeMissing(name: string): string {
    const isSet = secretRecords(this.#deps.host.cib).has(name);
    const state = isSet ? "has no current value on this node, and no member has sent one" : "is not set";
    return `${secretReference(name)} ${state}.`;
  }

  /**
   * The latest outdated value that this node has, if `owner` may use it. That is better than none in two cases: to stop
   * what may be running, and to fence.
   */
  #former(name: string, owner: string): string | undefined {
    const { host, files } = this.#deps;
    const devices = fenceDevicesOf(configurationAt(host.cib, lastWritten(host.cib)));
    const mayFence = secretRecords(host.cib).has(name) && devices.some(({ id }) => id === baseId(owner));
    if (!mayFence && !this.#startedWith(name).includes(owner)) return undefined;

    const held = files.all.filter((secret) => secret.name === name);
    return held.sort((a, b) => compareVersions(a.base, b.base)).at(-1)?.value;
  }

  /** The resources that may be running here with this secret, whatever the configuration says by now. */
  #startedWith(name: string): string[] {
    const started = [...this.#deps.plugins.startedParameters()];
    return started.flatMap(([id, parameters]) => (Object.values(parameters).includes(secretReference(name)) ? id : []));
  }

  async #holdings(version: CibVersion): Promise<RpcResult<"holdings"> | undefined> {
    const { host, files } = this.#deps;
    const hasCaughtUp = () => compareVersions(configurationVersion(host.cib), version) >= 0;
    if ((await poll(hasCaughtUp, { intervalMs: 10, timeoutMs: CATCH_UP_TIMEOUT_MS })) === undefined) return undefined;

    await this.#synchronize();
    const names = [...new Set(files.all.map(({ name }) => name))];
    return {
      current: names.filter((name) => this.#isStored(name)),
      outdated: names.filter((name) => !this.#isStored(name)),
    };
  }

  #synchronizeInBackground(): void {
    this.#synchronize().catch((error: unknown) => this.#deps.host.bug(error));
  }

  async #synchronize(): Promise<void> {
    const { host, files, timers } = this.#deps;
    if (this.#isClosed) return;

    const revisions = [...storedRecords(host.cib).values()].map(({ revision }) => revision);
    await this.#fetch(revisions);
    if (this.#isClosed) return;

    const unwritten = revisions.flatMap((revision) => (files.isDurable(revision) ? [] : (files.get(revision) ?? [])));
    await Promise.all(unwritten.map((secret) => files.add(secret)));
    const isErased = await this.#eraseDead();

    if (this.#isClosed || (isErased && revisions.every((revision) => files.isDurable(revision)))) return;
    this.#cancelRetry ??= timers.after(RETRY_MS, () => {
      this.#cancelRetry = undefined;
      this.#synchronizeInBackground();
    });
  }

  /**
   * Fetches the missing revisions from all members at once. Resolves when all have arrived, or every member has been
   * asked. So a dying member does not delay a value that another member has.
   */
  #fetch(revisions: readonly string[]): Promise<void> {
    const { host, files } = this.#deps;
    const missing = () => revisions.filter((revision) => files.get(revision) === undefined);
    const peers = (host.standing?.view.members ?? []).filter(({ id }) => id !== host.rpc.self);

    return new Promise((resolve, reject) => {
      const asked = peers.map(async ({ id }) => {
        await this.#fetchFrom(id, missing);
        if (missing().length === 0) resolve();
      });
      Promise.all(asked).then(() => resolve(), reject);
    });
  }

  async #fetchFrom(peer: NodeId, missing: () => string[]): Promise<void> {
    const { host, files, onArrival } = this.#deps;
    for (let revisions = missing(); revisions.length > 0; revisions = missing()) {
      const response = await host.rpc.call(peer, "secrets", { revisions });
      const secrets = response?.secrets.filter(({ revision }) => revisions.includes(revision)) ?? [];
      if (secrets.length === 0 || this.#isClosed) return;

      for (const secret of secrets) void files.add(secret);
      onArrival();
    }
  }

  /**
   * Erases the revisions that are not current and can no longer become so. Resolves with false if some have to wait.
   */
  async #eraseDead(): Promise<boolean> {
    const { host, files } = this.#deps;
    // Erase only in an established primary view. Outside it, the latest changes may still be discarded.
    if (this.#isClosed || host.standing?.primary !== true || !host.standing.established) return true;

    const records = storedRecords(host.cib);
    const version = configurationVersion(host.cib);
    const dead = files.all.filter(
      ({ name, revision, base }) => records.get(name)?.revision !== revision && compareVersions(base, version) < 0,
    );
    if (dead.length === 0) return true;

    // Keep the revisions that a start record or a running call needs.
    const pinned = this.#deps.plugins.neededSecrets();
    const unpinned = dead.filter(({ revision }) => !pinned.has(revision));
    // A replaced value stays until its successor is on the disk, and a deleted value while a service may run with it.
    const unneeded = unpinned.filter(({ name }) =>
      records.has(name) ? this.#isStored(name) : this.#startedWith(name).length === 0,
    );

    await Promise.all(unneeded.map((secret) => files.remove(secret)));
    return dead.every(({ revision }) => files.get(revision) === undefined);
  }
}
