// Records the agent, parameters and permissions with which each resource was started on this node. A stop needs them even after the resource was reconfigured
// or deleted, or the node was restarted.

import type { Static } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/compile";
import type { Permissions } from "../../../sdk/permissions.ts";
import { bootId } from "../../os/processes/proc.ts";
import { type AgentCall, DELETED_PROBE } from "../../services/calls.ts";
import type { InstanceState, StateStore } from "../capabilities/state.ts";

/** State key for the start time. Releases before `host:started-as` know only this. */
const SINCE_KEY = "host:started";
const RECORD_KEY = "host:started-as";
/** The boot id of the machine when the record was written. Earlier releases do not write it. */
const BOOT_KEY = "host:started-boot";

const recordSchema = Type.Object({
  /** The agent's name. */
  type: Type.String(),
  parameters: Type.Record(Type.String(), Type.String()),
  permissions: Type.Record(Type.String(), Type.Union([Type.Array(Type.String()), Type.Literal(true)])),
  /** `found`: it was already running at the first probe. */
  by: Type.Enum(["start", "found"]),
  /** The last reload, if it failed: its parameters and error. */
  failedReload: Type.Optional(
    Type.Object({ parameters: Type.Record(Type.String(), Type.String()), reason: Type.String() }),
  ),
});
const record = Compile(recordSchema);

export interface StartRecord {
  readonly type: string;
  readonly parameters: Readonly<Record<string, string>>;
  readonly permissions: Permissions;
  readonly by: Static<typeof recordSchema>["by"];
  readonly failedReload?: NonNullable<Static<typeof recordSchema>["failedReload"]>;
}

/** The start record of one resource. */
export interface StartedResource {
  /** Undefined if it was not started, or by a release that kept no record. */
  readonly as: StartRecord | undefined;
  readonly mayRun: boolean;
  /** Like `mayRun`, but false after a reboot. */
  mayRunInThisBoot(): boolean;
  /** Must be called before the start, and prevents it if the record cannot be written. Throws AgentError `generic`. */
  begin(as: StartRecord): void;
  /** Records a resource that is already running. A write error is ignored: it is no failure of the resource. */
  found(as: StartRecord): void;
  end(): void;
}

/** Verbs that activate a resource. They use the current configuration. */
export const STARTING_VERBS: ReadonlySet<string> = new Set<AgentCall["verb"]>(["start", "migrateFrom"]);
/** Verbs that must work even if the parameters have become invalid. */
export const STOPPING_VERBS: ReadonlySet<string> = new Set<AgentCall["verb"]>(["stop", "demote", "migrateTo"]);

/** `ocf:heartbeat:IPaddr2`. Start records have this name for built-in classes, and the bare name, which has no colon, for plugins. */
export function agentName({ class: agentClass, provider, type }: AgentCall["resource"]): string {
  return [agentClass, provider, type].filter((part) => part !== undefined).join(":");
}

function read(state: InstanceState): StartRecord | undefined {
  const written = state.get(RECORD_KEY);
  if (written === undefined) return undefined;
  const parsed: unknown = JSON.parse(written);
  return record.Check(parsed) ? parsed : undefined;
}

/** The probe of a deleted resource gets the parameters of its start. Any other call stays as it is. */
export function withStartParameters(call: AgentCall, started: StartedResources): AgentCall {
  if (!(DELETED_PROBE in call.meta)) return call;
  return { ...call, parameters: started.of(call.resource.id).as?.parameters ?? call.parameters };
}

export class StartedResources {
  readonly #states: StateStore;
  /** Cached, because every monitor reads it. */
  readonly #cache = new Map<string, StartRecord | undefined>();

  constructor(states: StateStore) {
    this.#states = states;
  }

  of(resource: string): StartedResource {
    const state = this.#states.of(resource);
    if (!this.#cache.has(resource)) this.#cache.set(resource, read(state));
    const as = this.#cache.get(resource);
    const mayRun = as !== undefined || state.get(SINCE_KEY) !== undefined;
    const boot = bootId() ?? "";
    const write = (next: StartRecord, more?: Readonly<Record<string, string>>): void => {
      state.set(RECORD_KEY, JSON.stringify(next), { ...more, [BOOT_KEY]: boot });
      this.#cache.set(resource, next);
    };
    return {
      as,
      mayRun,
      mayRunInThisBoot() {
        if (!mayRun) return false;
        try {
          // The record of an earlier release counts for this boot, but not for the next: that would fence the node again and again.
          if (state.get(BOOT_KEY) === undefined) state.set(BOOT_KEY, boot);
        } catch {
          return true;
        }
        return state.get(BOOT_KEY) === boot;
      },
      begin: (next) => write(next, { [SINCE_KEY]: new Date().toISOString() }),
      found: (next) => {
        this.#cache.set(resource, next);
        try {
          write(next);
        } catch {
          // The cache has it until the node restarts.
        }
      },
      end: () => {
        state.remove(SINCE_KEY, RECORD_KEY, BOOT_KEY);
        this.#cache.set(resource, undefined);
      },
    };
  }
}
