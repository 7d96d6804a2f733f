// Start records: the agent, parameters, permissions and secrets with which each resource runs on this node. They
// outlive the configuration and the node's process, but not the boot of the machine. README.md has the terms and the
// rules.

import type { Static } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import { given } from "../../kernel/objects.ts";
import { tryParseJson } from "../../model/values/text.ts";
import type { ResourceIdentity } from "../calls.ts";
import { type AgentCall, DELETED_PROBE } from "../calls.ts";
import { isNative } from "../executor/ocf.ts";
import { sameParameters } from "../operation.ts";

/** The storage key that is present while the resource may run. The first release wrote only this key. */
export const STARTED_KEY = "host:started";
const RECORD_KEY = "host:started-as";
/** The boot id of the machine when the record was written. Earlier releases do not write it. */
const BOOT_KEY = "host:started-boot";

export const UNFINISHED_VERBS = ["start", "stop", "promote", "demote", "migrateTo", "migrateFrom"] as const;

const parametersSchema = Type.Record(Type.String(), Type.String());
const permissionsSchema = Type.Record(
  Type.String(),
  Type.Union([Type.Immutable(Type.Array(Type.String())), Type.Literal(true)]),
);

const recordSchema = Type.Object({
  /** The agent: `ocf:heartbeat:IPaddr2`, or the bare name of a plugin, which has no colon. */
  type: Type.String(),
  /** As in the CIB, with secret references unresolved. */
  parameters: parametersSchema,
  permissions: permissionsSchema,
  /**
   * The version of the plugin that served the resource last, with its grants. Absent for the plugins of the release.
   */
  code: Type.Optional(
    Type.Object({ sha512: Type.String(), permissions: permissionsSchema, hasFullTrust: Type.Boolean() }),
  ),
  /** The pins. By `secretKey`, the revision with which the service was last seen running, or else started. */
  secrets: Type.Optional(parametersSchema),
  /** A pin has moved since the start. */
  isRotated: Type.Optional(Type.Boolean()),
  /** The start has failed with an error, and the agent has not seen the service running since. */
  isUnproven: Type.Optional(Type.Boolean()),
  /**
   * The defaults that a plugin's schema gave to the parameters that were not set, under each of their names. Earlier
   * releases do not write it.
   */
  defaults: Type.Optional(Type.Record(Type.String(), Type.Unknown())),
  /** The meta attributes of the resource's clone, if it has one. Earlier releases do not write it. */
  cloneMeta: Type.Optional(parametersSchema),
  /** How the record came about: by a start, or because a monitor found the service running. */
  by: Type.Enum(["start", "found"]),
  /**
   * The last known state, which is assumed when the agent cannot be called or cannot tell. Absent for a healthy service
   * without roles. Earlier releases do not write it.
   */
  state: Type.Optional(Type.Enum(["promoted", "unpromoted", "failed"])),
  /** The operation that has begun, and whose success is not confirmed. Releases up to 0.3.0 do not write it. */
  unfinished: Type.Optional(Type.Enum(UNFINISHED_VERBS)),
  /** The last reload, if it failed: its parameters and error. */
  failedReload: Type.Optional(Type.Object({ parameters: parametersSchema, reason: Type.String() })),
});
const validator = Compile(recordSchema);

export type StartRecord = Readonly<Static<typeof recordSchema>>;

/** Text values by resource and key. A write is visible to the node's next process when it returns. */
export interface RecordStorage {
  /** The resources that may have values. */
  instances(): readonly string[];
  of(resource: string): {
    get(key: string): string | undefined;
    /** Writes `more` in the same step. Throws if nothing was written. */
    set(key: string, value: string, more?: Readonly<Record<string, string>>): void;
    /** Never throws. */
    remove(...keys: readonly string[]): void;
  };
}

/** The agent's full name, such as `ocf:heartbeat:IPaddr2`. */
export function agentName({ class: agentClass, provider, type }: ResourceIdentity): string {
  return [agentClass, provider, type].filter((part) => part !== undefined).join(":");
}

/** The `type` of a record for this agent. */
export function recordedType(resource: ResourceIdentity): string {
  return isNative(resource) ? resource.type : agentName(resource);
}

/** The inverse of `recordedType`. */
export function identityOf(id: string, recorded: string): ResourceIdentity {
  if (!recorded.includes(":")) return { id, class: "ocf", provider: "systole", type: recorded };

  const [agentClass = "", ...rest] = recorded.split(":");
  // The name of a unit may have colons.
  const provider = agentClass === "ocf" && rest.length > 1 ? rest.shift() : undefined;
  return { id, class: agentClass, ...given({ provider }), type: rest.join(":") };
}

/**
 * The key of a secret among the pins. It includes the reference, because a single operation may have another reference
 * in the same parameter.
 */
export function secretKey(parameter: string, reference: string): string {
  return `${parameter}=${reference}`;
}

/** The configured agent and parameters of a call, in the form of a record. */
export function configuredAs(call: AgentCall): StartRecord {
  const { resource, parameters } = call;
  const clone = given({ cloneMeta: cloneMetaOf(call) });
  return { type: recordedType(resource), parameters, permissions: {}, ...clone, by: "start" };
}

export function isSame(record: StartRecord, other: StartRecord): boolean {
  return record.type === other.type && sameParameters(record.parameters, other.parameters);
}

interface Entry {
  readonly mayRun: boolean;
  readonly record?: StartRecord;
}

const STOPPED: Entry = { mayRun: false };

export class StartRecords {
  readonly #storage: RecordStorage;
  readonly #boot: string;
  /**
   * A cache, because every monitor reads its record. It holds only the resources that may run, because the others may
   * have been deleted.
   */
  readonly #entries = new Map<string, Entry>();
  /** By resource: the operation that was unfinished when this process first read the record. */
  readonly #interrupted = new Map<string, StartRecord["unfinished"]>();

  constructor(storage: RecordStorage, boot: string) {
    this.#storage = storage;
    this.#boot = boot;
  }

  /** The resource's record. Undefined if it was not started, or was started by a release that kept no record. */
  of(resource: string): StartRecord | undefined {
    return this.#entry(resource).record;
  }

  mayRun(resource: string): boolean {
    return this.#entry(resource).mayRun;
  }

  /**
   * Returns the operation that an earlier process has left unfinished, and forgets it. Like any other failure, it is
   * reported once.
   */
  takeInterrupted(resource: string): StartRecord["unfinished"] {
    const interrupted = this.mayRun(resource) ? this.#interrupted.get(resource) : undefined;
    this.#interrupted.delete(resource);
    return interrupted;
  }

  /** All records with their resources, including those that could not be written to the storage. */
  all(): [string, StartRecord][] {
    return [...new Set([...this.#storage.instances(), ...this.#entries.keys()])].flatMap((id) => {
      const record = this.of(id);
      return record === undefined ? [] : [[id, record]];
    });
  }

  /** The recorded resources, each with the agent that started it. */
  resources(): ResourceIdentity[] {
    return this.all().map(([id, { type }]) => identityOf(id, type));
  }

  /** Writes the record, just before a start. Throws if the storage does, which prevents the start. */
  begin(resource: string, record: StartRecord): void {
    this.#storage
      .of(resource)
      .set(RECORD_KEY, JSON.stringify(record), { [STARTED_KEY]: "true", [BOOT_KEY]: this.#boot });
    this.#entries.set(resource, { mayRun: true, record });
  }

  /**
   * Records a resource that runs already. A write error is no failure of the resource: the record then lasts until the
   * node restarts.
   */
  update(resource: string, record: StartRecord): void {
    try {
      this.begin(resource, record);
    } catch {
      this.#entries.set(resource, { mayRun: true, record });
    }
  }

  forget(resource: string): void {
    this.#storage.of(resource).remove(STARTED_KEY, RECORD_KEY, BOOT_KEY);
    this.#entries.delete(resource);
    this.#interrupted.delete(resource);
  }

  #entry(resource: string): Entry {
    const entry = this.#entries.get(resource) ?? this.#read(resource);
    if (entry !== STOPPED) this.#entries.set(resource, entry);
    return entry;
  }

  #read(resource: string): Entry {
    const values = this.#storage.of(resource);
    const text = values.get(RECORD_KEY);
    if (text === undefined && values.get(STARTED_KEY) === undefined) return STOPPED;

    // No service outlives a reboot, so a record of another boot has ended.
    const boot = values.get(BOOT_KEY);
    if (boot !== undefined && boot !== this.#boot) {
      this.forget(resource);
      return STOPPED;
    }

    try {
      // A record of an earlier release has no boot id. It counts for this boot, but must not count for the next, or it
      // could get the node fenced again and again.
      if (boot === undefined) values.set(BOOT_KEY, this.#boot);
    } catch {
      // The next process tries again.
    }

    const parsed = text === undefined ? undefined : tryParseJson(text);
    if (!validator.Check(parsed)) return { mayRun: true };

    this.#interrupted.set(resource, parsed.unfinished);
    return { mayRun: true, record: parsed };
  }
}

/**
 * The meta attributes that tell an agent of its clone. Agents such as DRBD's refuse to work without them, and after a
 * deletion only the start record has them.
 */
const CLONE_META = /^(clone|globally_unique|notify|(clone|promoted|master)(_node)?_max)$/;

/** Undefined unless the call is for an instance of a clone. */
export function cloneMetaOf({ meta }: AgentCall): StartRecord["cloneMeta"] {
  if (meta["clone_max"] === undefined) return undefined;
  return Object.fromEntries(Object.entries(meta).filter(([name]) => CLONE_META.test(name)));
}

/**
 * The meta attributes for a call. The demotion, stop or probe of a deleted clone's instance gets the recorded
 * attributes of that clone.
 */
export function metaFor({ verb, meta }: AgentCall, { cloneMeta }: StartRecord): AgentCall["meta"] {
  const isEnding = verb === "demote" || verb === "stop" || DELETED_PROBE in meta;
  return isEnding && meta["clone_max"] === undefined ? { ...cloneMeta, ...meta } : meta;
}
