// Sets, deletes and lists the cluster's secrets. A value is on the disk of every member before its record is committed.
//
// The record in the CIB names only the current revision of the value. See "Secrets" in
// docs/internals/replicated-state.md.

import { randomBytes, randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { Element } from "../../kernel/cib/element.ts";
import type { ChangeOutcome, ChangeRequest, CibEdit, CibVersion, QuorumState } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { didYouMean } from "../../model/nearest.ts";
import {
  MAX_SECRET_BYTES,
  MAX_SECRETS,
  SECRET_REQUEST,
  secretRecordEdit,
  secretRecords,
  secretUsers,
  storedRecords,
} from "../../model/records/cluster-secrets.ts";
import { nodeName } from "../../model/values/wording.ts";
import { epochMs } from "../../os/clock.ts";
import { concurrencyLimit } from "../../os/concurrency.ts";
import { SystoleError } from "../../os/errors.ts";
import type { ApiParams, ApiResult } from "../../protocol/control/schema.ts";
import type { RpcResult } from "../../protocol/peer/rpc.ts";
import type { Secret } from "../../protocol/peer/secrets.ts";
import type { PeerRpc } from "../rpc/peer-rpc.ts";
import { configurationVersion } from "./replica.ts";

/** A commit is tried this often, because any concurrent change of the configuration makes an attempt stale. */
const MAX_ATTEMPTS = 20;
const PAUSE_MS_PER_ATTEMPT = 20;

export interface OperationsDeps {
  readonly host: {
    readonly cib: Element;
    readonly standing: QuorumState | undefined;
    readonly rpc: Pick<PeerRpc, "self" | "call">;
    change(request: ChangeRequest): Promise<ChangeOutcome>;
  };
  readonly config: { readonly nodes: readonly { readonly id: number; readonly name: string }[] };
}

/** Which secrets a node has in a current or an outdated revision. Undefined for a node that is absent or silent. */
type Holdings = RpcResult<"holdings"> | undefined;
type NodeHoldings = readonly { readonly node: string; readonly holdings: Holdings }[];

function nodesWhere(all: NodeHoldings, matches: (holdings: Holdings) => boolean): string[] {
  return all.filter(({ holdings }) => matches(holdings)).map(({ node }) => node);
}

function confirmations(all: NodeHoldings, confirms: (holdings: NonNullable<Holdings>) => boolean) {
  const confirmed = nodesWhere(all, (holdings) => holdings !== undefined && confirms(holdings));
  return { confirmed, unconfirmed: all.map(({ node }) => node).filter((node) => !confirmed.includes(node)) };
}

export class SecretOperations {
  readonly #deps: OperationsDeps;
  /** Concurrent changes would only make each other stale. */
  readonly #inTurn = concurrencyLimit(1);

  constructor(deps: OperationsDeps) {
    this.#deps = deps;
  }

  /** @throws SystoleError as `commit`, and `too-large`, `secret-unstored` */
  async set({ who, name, value }: ApiParams<"secret-set">): Promise<ApiResult<"secret-set">> {
    if (Buffer.byteLength(value) > MAX_SECRET_BYTES)
      throw new SystoleError("too-large", `The value has more than ${MAX_SECRET_BYTES} bytes. Nothing was changed.`);

    const version = await this.commit(who, `The secret ${name} has a new value.`, async (cib) => [
      await this.store(cib, name, value),
    ]);

    return confirmations(await this.#collectHoldings(version), ({ current }) => current.includes(name));
  }

  /** @throws SystoleError as `commit`, and `not-found`, `needed` */
  async delete({ who, name, force }: ApiParams<"secret-delete">): Promise<ApiResult<"secret-delete">> {
    const version = await this.commit(who, `The secret ${name} is deleted.`, async (cib) => {
      const records = secretRecords(cib);
      if (!records.has(name))
        throw new SystoleError("not-found", `There is no secret ${name}.${didYouMean(name, [...records.keys()])}`);

      const users = secretUsers(cib).get(name) ?? [];
      if (users.length > 0 && force !== true) {
        const text = `The secret ${name} was not deleted, because it is used by ${users.join(", ")}. Change the configuration first.`;
        throw new SystoleError("needed", text);
      }
      return [secretRecordEdit(cib, name, undefined)];
    });

    const all = await this.#collectHoldings(version);
    return confirmations(all, ({ current, outdated }) => !current.includes(name) && !outdated.includes(name));
  }

  async list(): Promise<ApiResult<"secret-list">> {
    const { cib, standing } = this.#deps.host;
    const all = await this.#collectHoldings(configurationVersion(cib));

    const secrets = [...secretUsers(cib)].map(([name, usedBy]) => ({
      name,
      ...given({ changedEpochMs: secretRecords(cib).get(name)?.changedEpochMs }),
      usedBy,
      storedOn: nodesWhere(all, (holdings) => holdings?.current.includes(name) === true),
      missingOn: nodesWhere(all, (holdings) => holdings?.current.includes(name) === false),
      unknownOn: nodesWhere(all, (holdings) => holdings === undefined),
    }));
    return { secrets, hasQuorum: standing?.primary === true };
  }

  /**
   * Writes the value to the disk of every member, and returns the edit that makes it current. Call only from the
   * `prepare` of a `commit`.
   */
  async store(cib: Element, name: string, value: string): Promise<CibEdit> {
    const records = storedRecords(cib);
    if (records.size >= MAX_SECRETS && !records.has(name)) {
      const text = `The cluster has ${MAX_SECRETS} secrets and keys of remote nodes, which is the limit. Delete one.`;
      throw new SystoleError("too-large", text);
    }

    const revision = randomBytes(16).toString("hex");
    await this.#stage({ name, revision, base: configurationVersion(cib), value });
    return secretRecordEdit(cib, name, { revision, changedEpochMs: Math.round(epochMs()) });
  }

  /**
   * Commits the edits that `prepare` returns. They apply to exactly the configuration that it has seen: if that has
   * changed, `prepare` is called again.
   * @throws SystoleError `no-coordinator`, `no-quorum`, `stale`, `unknown`
   */
  commit(who: string, why: string, prepare: (cib: Element) => Promise<readonly CibEdit[]>): Promise<CibVersion> {
    const { host } = this.#deps;
    return this.#inTurn(async () => {
      for (let attempt = 1; ; attempt += 1) {
        this.#requireMembers();
        const { cib } = host;
        const edits = await prepare(cib);
        if (edits.length === 0) return configurationVersion(cib);

        const id = `${SECRET_REQUEST}${randomUUID()}`;
        const outcome = await host.change({ id, edits, base: configurationVersion(cib), who, why });
        if (outcome.outcome === "done") return outcome.version;
        if (outcome.outcome === "unknown")
          throw new SystoleError("unknown", `The change may or may not have been made. Repeat it. ${outcome.reason}`);
        if (outcome.code !== "stale" || attempt === MAX_ATTEMPTS)
          throw new SystoleError({ relayed: outcome.code }, `Nothing was changed. ${outcome.reason}`);

        await sleep(Math.random() * attempt * PAUSE_MS_PER_ATTEMPT);
      }
    });
  }

  /** The members of the view, which must be primary. */
  #requireMembers(): readonly number[] {
    const { standing } = this.#deps.host;
    if (standing?.established !== true)
      throw new SystoleError(
        "no-coordinator",
        "Nothing was changed: the membership is changing. Try again in a moment.",
      );
    if (!standing.primary)
      throw new SystoleError(
        "no-quorum",
        `Secrets and keys cannot be changed without quorum. ${standing.reason}`.trim(),
      );

    return standing.view.members.map(({ id }) => id);
  }

  async #stage(secret: Secret): Promise<void> {
    const { rpc } = this.#deps.host;
    const staging = this.#requireMembers().map(async (id) => {
      const { problem } = (await rpc.call(id, "stage", { secret })) ?? { problem: "It did not respond." };
      return problem === undefined
        ? []
        : [`${nodeName(this.#deps.config.nodes, id)} has not stored the value. ${problem}`];
    });

    const problems = (await Promise.all(staging)).flat();
    if (problems.length > 0)
      throw new SystoleError(
        "secret-unstored",
        `Nothing was changed. ${problems.join(" ")} Repair that, and try again.`,
      );
  }

  /** What each node has, once its configuration has reached that version. */
  #collectHoldings(version: CibVersion): Promise<NodeHoldings> {
    const { host, config } = this.#deps;
    const members = host.standing?.view.members ?? [];
    const responds = (node: number) => node === host.rpc.self || members.some(({ id }) => id === node);

    const params = { version: { ...version, numUpdates: 0 } };
    return Promise.all(
      config.nodes.map(async ({ id, name }) => ({
        node: name,
        holdings: responds(id) ? await host.rpc.call(id, "holdings", params) : undefined,
      })),
    );
  }
}
