// Holds the values of secrets for the calls of agents, in memory only. The dispatcher (services/start-records/) sees
// only revisions, which name values. A start record "pins" the revisions with which its service was started.
//
// On a member, a secret of the cluster has its own revisions. Any other value is named by an HMAC whose key is on no
// disk. So the node's next process can tell whether the value has changed, but a start record does not help to guess
// it.

import { createHmac, randomUUID } from "node:crypto";
import { given } from "../../kernel/objects.ts";
import { referencedSecret } from "../../model/records/cluster-secrets.ts";
import {
  type Invocation,
  OMITTED,
  type SecretQuery,
  type SecretReading,
} from "../../services/start-records/invocation.ts";
import { type StartRecords, secretKey } from "../../services/start-records/records.ts";
import { formatMissing, lookUpSecrets, type ResolvedParameters, withSecrets } from "../catalogue/secret-references.ts";
import type { InstanceDeps } from "./instance.ts";

/** Values of secrets, by revision. */
export type Values = Map<string, string>;

interface Memory {
  readonly pinned: Values;
  /** The values that were pinned before, which the service may still print. */
  readonly former: readonly string[];
}

const MAX_FORMER_VALUES = 8;

export class SecretValues {
  readonly #records: StartRecords;
  readonly #deps: InstanceDeps;
  readonly #memories = new Map<string, Memory>();
  /** What each running call has read, and may yet pin. */
  readonly #inUse = new Set<Values>();
  /** The missing secret that was last reported as an event, by resource. */
  readonly #warnings = new Map<string, string>();
  #key: string | undefined;

  constructor(records: StartRecords, deps: InstanceDeps) {
    this.#records = records;
    this.#deps = deps;
  }

  /** The revisions that must not be erased: those that a start record pins, or a running call has read. */
  needed(): Set<string> {
    const pinned = this.#records.all().flatMap(([, { secrets = {} }]) => Object.values(secrets));
    return new Set([...pinned, ...[...this.#inUse].flatMap((values) => [...values.keys()])]);
  }

  /** Runs `work` with a map for the values that it reads. Afterwards, only the values that the record pins are kept. */
  async during<Result>(resource: string, work: (values: Values) => Promise<Result>): Promise<Result> {
    const values: Values = new Map();
    this.#inUse.add(values);
    try {
      return await work(values);
    } finally {
      this.#retain(resource);
      this.#inUse.delete(values);
    }
  }

  /** Reads the current and the pinned value of each secret parameter into `values`, and returns their revisions. */
  async read(resource: string, { parameters, pins }: SecretQuery, values: Values): Promise<SecretReading[]> {
    const lookups = await lookUpSecrets(parameters, resource, this.#deps.readSecret);
    const readings = lookups.map(([name, found]): SecretReading => {
      const reference = parameters[name] ?? "";
      const key = secretKey(name, reference);
      const stored = this.#deps.storedSecrets?.(referencedSecret(reference) ?? "") ?? [];
      const hold = (value: string): string => {
        const revision = stored.find((secret) => secret.value === value)?.revision ?? this.#revisionOf(value);
        values.set(revision, value);
        return revision;
      };

      const value = "secret" in found ? found.secret : found.former;
      const problem = "problem" in found ? formatMissing(name, found.problem) : undefined;
      const reading = { key, ...given({ problem, current: value === undefined ? undefined : hold(value) }) };
      const pin = pins?.[key];
      if (pin === undefined || pin === OMITTED) return { ...reading, ...given({ pinned: pin }) };

      const pinned = this.#valueOf(resource, pin) ?? stored.find(({ revision }) => revision === pin)?.value;
      if (pinned !== undefined) return { ...reading, pinned: hold(pinned) };
      // The pinned value is gone. That proves a change, unless the pin is an HMAC with another key, which cannot be
      // compared. Only an HMAC has a dot, and its first part identifies the key (`#revisionOf`).
      return { ...reading, isPinLost: !pin.includes(".") || pin.startsWith(this.#hmac("")) };
    });

    if (pins !== undefined) this.#warn(resource, readings.find(({ problem }) => problem)?.problem);
    return readings;
  }

  /**
   * The parameters with the chosen revisions filled in. All known values, also former ones, are listed for redaction.
   */
  resolve({ call: { resource, parameters }, secrets }: Invocation, values: Values): ResolvedParameters<string> {
    const chosen = Object.entries(parameters).flatMap(([name, reference]) => {
      const revision = secrets[secretKey(name, reference)];
      return revision === undefined ? [] : [[name, values.get(revision)] as const];
    });
    const resolved = withSecrets(parameters, new Map(chosen));

    const others = [...values.values(), ...(this.#memories.get(resource.id)?.former ?? [])].filter(Boolean);
    return { ...resolved, secrets: [...new Set([...resolved.secrets, ...others])] };
  }

  /**
   * The value of a revision. Running calls are searched too, because a hanging start has pinned its values, but not
   * ended.
   */
  #valueOf(resource: string, revision: string): string | undefined {
    const kept = this.#memories.get(resource)?.pinned.get(revision);
    return kept ?? [...this.#inUse].find((values) => values.has(revision))?.get(revision);
  }

  /** Keeps the values that the resource's record pins, and the last few that it pinned before. */
  #retain(resource: string): void {
    const pinned: Values = new Map();
    for (const revision of Object.values(this.#records.of(resource)?.secrets ?? {})) {
      const value = this.#valueOf(resource, revision);
      if (value !== undefined) pinned.set(revision, value);
    }

    const before = this.#memories.get(resource);
    const replaced = [...(before?.pinned ?? [])].flatMap(([revision, value]) => (pinned.has(revision) ? [] : value));
    const former = [...replaced, ...(before?.former ?? [])].slice(0, MAX_FORMER_VALUES);
    if (pinned.size > 0) this.#memories.set(resource, { pinned, former });
    else this.#memories.delete(resource);
    if (!this.#records.mayRun(resource)) this.#warnings.delete(resource);
  }

  /** The revision of a value that has none. Its first part identifies the HMAC key, and its second part the value. */
  #revisionOf(value: string): string {
    return `${this.#hmac("")}.${this.#hmac(`=${value}`)}`;
  }

  #hmac(text: string): string {
    this.#key ??= this.#deps.bootMemory?.key() ?? randomUUID();
    return createHmac("sha256", this.#key).update(text).digest("hex").slice(0, 24);
  }

  #warn(resource: string, missing: string | undefined): void {
    if (missing === undefined) this.#warnings.delete(resource);
    if (missing === undefined || this.#warnings.get(resource) === missing) return;

    this.#warnings.set(resource, missing);
    const text = `${resource} on ${this.#deps.nodeName}: ${missing}`;
    this.#deps.onEvent({ kind: "plugin", code: "secret-missing", text, severity: "warning", resource });
  }
}
