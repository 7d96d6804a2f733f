// Marks: the entries of the availability record, from which the outages of services are computed (record.ts). Each mark
// states one observation and never changes, so two copies of the record merge by union. See
// docs/internals/replicated-state.md.

import type { Static } from "typebox";
import * as Type from "typebox";

export const MAX_MARK_TEXT = 1_000;
export const MAX_ADDRESSES = 64;
export const MAX_PREREQUISITES = 16;

const time = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
const name = Type.String({ maxLength: 1_024 });
const text = Type.String({ maxLength: MAX_MARK_TEXT });
const flag = Type.Optional(Type.Literal(true));

/** When the observed event happened: between `earliestEpochMs` and `epochMs`. */
const moment = { epochMs: time, earliestEpochMs: time };
/** `isPromotable`: the service is up only while an instance is promoted. */
const instance = { resource: name, node: name, isPromotable: flag };

/**
 * Why an instance went down. `requested` and `disabled` are planned. `rule`: the scheduler stopped it, and no operator
 * had asked. `restarted`: it was gone when its node came back.
 */
export const DOWN_CAUSES = ["requested", "disabled", "failed", "blocked", "rule", "no-quorum", "restarted"] as const;

export const markSchema = Type.Union([
  /** An instance serves. `isFound`: it was found serving, without a start or promotion. */
  Type.Object({ kind: Type.Literal("up"), ...moment, ...instance, isFound: flag }),
  /** An instance no longer serves, or an operation of one has failed. */
  Type.Object({
    kind: Type.Literal("down"),
    ...moment,
    ...instance,
    cause: Type.Enum(DOWN_CAUSES),
    text,
    /** The operation that failed. */
    operation: Type.Optional(name),
    /** Of a stop: when the change happened that led to it, if one is known. */
    triggerEpochMs: Type.Optional(time),
    /** Of a stop by a rule: the other node whose attribute has improved, as before a failback. */
    improvedNode: Type.Optional(name),
    /** Of a failure or a stop: the nearest resources that this one depends on. */
    prerequisites: Type.Optional(Type.Immutable(Type.Array(name, { maxItems: MAX_PREREQUISITES }))),
    /** Of a disabled member of a group: the group goes on without it. */
    isLeftOut: flag,
    /** A blockage that began as planned has lasted too long, or something has failed meanwhile. */
    isOverdue: flag,
    /** A fence device fails like a resource, but is no service. */
    isDevice: flag,
    /** The guest node that the failed resource ran. Its services have ended too. */
    guest: Type.Optional(name),
    /**
     * The virtual IPs on that node through which clients reached this instance of a clone. They serve nobody without
     * it.
     */
    addresses: Type.Optional(Type.Immutable(Type.Array(name, { maxItems: MAX_ADDRESSES }))),
  }),
  /** A service that was down is no longer wanted. */
  Type.Object({ kind: Type.Literal("disabled"), ...moment, resource: name, isLeftOut: flag }),
  /**
   * `by` has lost `node`, which it last heard at the earliest time. `overdueEpochMs`: by then a monitor there has been
   * missed.
   */
  Type.Object({
    kind: Type.Literal("lost"),
    ...moment,
    node: name,
    by: name,
    overdueEpochMs: time,
    isQuorate: flag,
    text,
  }),
  /** `by` sees `node` as a member again. */
  Type.Object({ kind: Type.Literal("joined"), ...moment, node: name, by: name }),
  /** A fence has ended. It began at the earliest time. */
  Type.Object({
    kind: Type.Literal("fence"),
    ...moment,
    node: name,
    cause: Type.Enum(["lost", "operator", "failure"]),
    isFailed: flag,
    text,
  }),
  /**
   * A node has started. It last ran at the earliest time. `isReboot`: so has its machine, which has ended all services.
   */
  Type.Object({ kind: Type.Literal("started"), ...moment, node: name, boot: name, isReboot: flag }),
]);

export type Mark = Static<typeof markSchema>;
export type MarkOf<Kind extends Mark["kind"]> = Extract<Mark, { kind: Kind }>;

/** Identifies an instance. Names have no line breaks. */
export function instanceKey(resource: string, node: string): string {
  return `${resource}\n${node}`;
}
