// With what each resource was started on this node: which agent, which parameters, which permissions. What stops a resource must be able to
// do what its start could, also when it was configured otherwise or deleted since, and in the node's next life.

import type { Static } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/compile";
import type { Permissions } from "../../../sdk/permissions.ts";
import { bootId } from "../../os/processes/proc.ts";
import { type AgentCall, DELETED_PROBE } from "../../services/calls.ts";
import type { InstanceState, StateStore } from "../capabilities/state.ts";

/** In an instance's state: since when it may run here. Releases before `host:started-as` know only this. */
const SINCE_KEY = "host:started";
const RECORD_KEY = "host:started-as";
/** The boot id of the machine when the record was written. Earlier releases do not write it. */
const BOOT_KEY = "host:started-boot";

const recordSchema = Type.Object({
  /** Name of its agent. */
  type: Type.String(),
  parameters: Type.Record(Type.String(), Type.String()),
  /** What the agent was granted then. */
  permissions: Type.Record(Type.String(), Type.Union([Type.Array(Type.String()), Type.Literal(true)])),
  /** By this node's Systole; or it ran already when it was first looked at. */
  by: Type.Enum(["start", "found"]),
  /** The last reload, if it failed: the parameters that it was to take, and the error. */
  failedReload: Type.Optional(
    Type.Object({ parameters: Type.Record(Type.String(), Type.String()), reason: Type.String() }),
  ),
});
const record = Compile(recordSchema);

/** What a resource runs as. */
export interface RunsAs {
  readonly type: string;
  readonly parameters: Readonly<Record<string, string>>;
  readonly permissions: Permissions;
  readonly by: Static<typeof recordSchema>["by"];
  readonly failedReload?: NonNullable<Static<typeof recordSchema>["failedReload"]>;
}

/** What may run here of one resource. */
export interface StartedResource {
  /** Undefined: nothing, or it was started by a release that did not write it down. */
  readonly as: RunsAs | undefined;
  /** Whether something may run here at all. */
  readonly mayRun: boolean;
  /** Whether it may run, and the machine has not been restarted since. */
  mayRunInThisBoot(): boolean;
  /** To be written down before anything is started: who cannot write cannot start. Throws AgentError `generic`. */
  begin(as: RunsAs): void;
  /** It runs already. That this cannot be written down is no reason to call it failed. */
  found(as: RunsAs): void;
  /** Nothing runs here any more. */
  end(): void;
}

function read(state: InstanceState): RunsAs | undefined {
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

/** What may run on this node. */
export class StartedResources {
  readonly #states: StateStore;
  /** Read once: each monitor asks. */
  readonly #known = new Map<string, RunsAs | undefined>();

  constructor(states: StateStore) {
    this.#states = states;
  }

  of(resource: string): StartedResource {
    const state = this.#states.of(resource);
    if (!this.#known.has(resource)) this.#known.set(resource, read(state));
    const as = this.#known.get(resource);
    const mayRun = as !== undefined || state.get(SINCE_KEY) !== undefined;
    const boot = bootId() ?? "";
    const write = (next: RunsAs, more?: Readonly<Record<string, string>>): void => {
      state.set(RECORD_KEY, JSON.stringify(next), { ...more, [BOOT_KEY]: boot });
      this.#known.set(resource, next);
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
        this.#known.set(resource, next);
        try {
          write(next);
        } catch {
          // This life of the node knows it.
        }
      },
      end: () => {
        state.remove(SINCE_KEY, RECORD_KEY, BOOT_KEY);
        this.#known.set(resource, undefined);
      },
    };
  }
}
