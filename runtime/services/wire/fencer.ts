// Schemas of the calls of fence devices, and of the messages between fencers.

import * as Type from "typebox";
import { MESSAGE_LIMITS } from "../../kernel/limits.ts";
import { closed } from "../../model/values/schema.ts";
import { cibName, count, incarnation, literals, message, milliseconds, onlyTrue, parameters, text } from "./fields.ts";

export const deviceCallSchema = closed({
  id: count,
  /** `type` is `systole:NAME` or the name of a fence agent. */
  device: closed({ id: cibName, type: cibName, parameters }),
  /**
   * `power` reads and `setPower` switches. `check` tests the device (its start and monitor), and `identity` names the
   * machine that it controls.
   */
  verb: literals("power", "setPower", "check", "identity"),
  want: Type.Optional(literals("on", "off")),
  /** The target's node name; absent for `check`. */
  target: Type.Optional(cibName),
  timeoutMs: milliseconds,
  /** A readiness check, which yields to a fence like `check` and `identity`. Never sent to another node. */
  isMonitor: onlyTrue,
});

export const offTimingSchema = closed({
  /** The machine may keep running for this long. */
  settleMs: milliseconds,
  /** Minimum off time in a reboot. */
  minOffMs: milliseconds,
});

export const deviceOutcomeSchema = Type.Union([
  closed({ outcome: Type.Literal("identity"), uuid: Type.Optional(text), hostName: Type.Optional(text) }),
  /** `timing` accompanies "off". */
  closed({
    outcome: Type.Literal("power"),
    power: literals("on", "off", "unknown"),
    timing: Type.Optional(offTimingSchema),
  }),
  closed({ outcome: Type.Literal("done") }),
  closed({
    outcome: Type.Literal("error"),
    reason: text,
    /** A retry is useless. */
    isPermanent: onlyTrue,
    /** A reading was skipped for other calls, so the device has not failed. */
    isBusy: onlyTrue,
  }),
  /** Timed out or aborted; the effect is unknown. */
  closed({ outcome: Type.Literal("timeout"), reason: text }),
]);

const causeSchema = closed({ code: Type.String(), text: Type.String() });

export const fenceRecordSchema = closed({
  target: Type.String(),
  action: literals("off", "on", "reboot"),
  state: literals("pending", "done", "failed"),
  /** The devices of the level that succeeded or was tried last. */
  device: Type.Optional(Type.String()),
  /** The node that called the device. */
  by: Type.Optional(Type.String()),
  epochMs: milliseconds,
  durationMs: Type.Optional(milliseconds),
  /** The cause, or the reason for the failure. */
  text: Type.Optional(Type.String()),
  cause: Type.Optional(causeSchema),
});

export const fencesUnderWaySchema = closed({
  /**
   * Why each node is being fenced. `life` is the target's incarnation, and `requested` the action of an operator, if
   * any.
   */
  causes: Type.Array(
    closed({
      target: cibName,
      life: incarnation,
      cause: causeSchema,
      requested: Type.Optional(literals("off", "reboot")),
    }),
  ),
  /** Devices that are switching a node, for `forMs` at most. */
  uses: Type.Array(closed({ target: cibName, device: cibName, forMs: milliseconds })),
  /** `epochMs` is when the fence began, and `waitMs` the remaining minimum off time. */
  powerOns: Type.Array(
    closed({ target: cibName, device: cibName, epochMs: milliseconds, waitMs: milliseconds, timeoutMs: milliseconds }),
  ),
});

export const fencerMessageSchemas = [
  /** From the coordinator: new records, or all of them in a new view. To it: a member's confirmations. */
  message("fence-records", { records: Type.Array(fenceRecordSchema, { maxItems: MESSAGE_LIMITS.fenceRecords }) }),
  /** Replaces the previous report. */
  message("fences-under-way", fencesUnderWaySchema.properties),
  /** The sender exits without stopping its services, and must be fenced. */
  message("node-failing", { cause: causeSchema }),
  /** Aborts the `device-call` with this id. */
  message("device-abort", { id: count, why: text }),
] as const;
