// The requests and responses below /api/action/.

import * as Type from "typebox";
import type { RedactedDiff } from "../../client/change/redacted-diff.ts";
import { ConstraintSchema } from "../../client/forms/constraint.ts";
import { closed } from "../../model/values/schema.ts";

const optional = Type.Optional;
/** The name of one object. It can be neither a pattern that selects several, nor a flag on the command line. */
const name = Type.String({ pattern: "^[^\\s*-][^\\s*]*$", maxLength: 256 });
/** In an update, an empty value deletes the name. */
const pairs = Type.Record(Type.String({ pattern: "^[^\\s=-][^\\s=]*$" }), Type.String(), {
  additionalProperties: false,
});
/**
 * By operation, as `--op` names it: `stop`, `monitor interval=10s role=Promoted`. An empty value restores the default.
 */
const timeouts = Type.Record(
  Type.String({ pattern: "^[a-z_-]+( (interval|role)=[^\\s,]+)*$" }),
  Type.String({ pattern: "^[^\\s,]*$" }),
  { additionalProperties: false },
);
const kind = Type.Enum(["resource-agent", "fence-device"]);

function action<Name extends string, Members extends Type.TProperties>(action: Name, members: Members) {
  return closed({ action: Type.Literal(action), ...members });
}

const ActionSchema = Type.Union([
  action("start", { resource: name }),
  action("stop", { resource: name }),
  action("restart", { resource: name }),
  action("move", {
    resource: name,
    to: optional(name),
    from: optional(name),
    promoted: optional(Type.Boolean()),
    lifetime: optional(name),
  }),
  action("clear", { resource: name }),
  action("cleanup", { resource: name }),
  action("standby", { node: name }),
  action("online", { node: name }),
  action("maintenance", { enabled: Type.Boolean(), node: optional(name) }),
  action("fence", { node: name, power: Type.Enum(["off", "reboot"]) }),
  action("confirm-fence", { node: name }),
  action("properties", { values: pairs }),
  action("create", {
    kind,
    resource: name,
    agent: name,
    parameters: pairs,
    meta: pairs,
    monitor: optional(name),
    group: optional(name),
    clone: optional(Type.Enum(["clone", "promotable"])),
    disabled: optional(Type.Boolean()),
  }),
  action("update", {
    kind,
    resource: name,
    parameters: pairs,
    meta: pairs,
    monitor: optional(Type.Union([name, Type.Literal(false)])),
    timeouts: optional(timeouts),
  }),
  action("delete", { kind, resource: name, force: optional(Type.Boolean()) }),
  action("add-constraint", { constraint: ConstraintSchema, id: optional(name) }),
  action("remove-constraint", { id: name }),
  action("undo", { number: Type.Integer({ minimum: 1 }) }),
]);
export type Action = Type.Static<typeof ActionSchema>;
export type ActionOf<Name extends Action["action"]> = Extract<Action, { action: Name }>;

export const PreviewRequestSchema = closed({
  action: ActionSchema,
  /** The configuration that an edit form was filled from. */
  base: optional(closed({ adminEpoch: Type.Integer(), epoch: Type.Integer() })),
});
export type PreviewRequest = Type.Static<typeof PreviewRequestSchema>;

export const ApplyRequestSchema = closed({
  id: Type.String(),
  reason: optional(Type.String({ minLength: 1, maxLength: 400 })),
  /** What the operator has typed, if the preview asks for a `confirmation`. */
  confirmation: optional(Type.String()),
});
export type ApplyRequest = Type.Static<typeof ApplyRequestSchema>;

export const OutcomeRequestSchema = closed({ id: Type.String() });

/** One thing that the cluster will do. */
export interface Step {
  readonly verb: string;
  readonly subject: string;
  readonly detail: string;
  /** Users of the service notice it. */
  readonly interrupts: boolean;
  /** Absent if the service stays stopped, or has no recorded durations. */
  readonly downtimeMs?: number;
}

/** What an action would do. All texts are redacted. */
export interface ActionPreview {
  readonly command: string;
  /** Set if there is nothing to do: why. */
  readonly unchanged?: string;
  /** Absent for an action that is no change of the configuration. */
  readonly diff?: RedactedDiff;
  readonly steps: readonly Step[];
  /** ACLs hide a part of the cluster, so no step can be predicted. */
  readonly isUnknown?: true;
  readonly risks: readonly { readonly code: string; readonly text: string }[];
  readonly warnings: readonly string[];
  readonly notes: readonly string[];
  /** An agent refuses the change. */
  readonly veto?: string;
  /** The text that the operator has to type. */
  readonly confirmation?: string;
}

/** `id` stands for exactly this preview in the other requests. */
export type PreviewResponse = ActionPreview & { readonly id: string };

/** `stale` and `refused`: not applied. `failed`: applied, without the intended result. */
export interface Outcome {
  readonly state: "running" | "done" | "stale" | "refused" | "failed" | "unknown";
  readonly code?: string;
  readonly text: string;
  readonly details: readonly string[];
}
