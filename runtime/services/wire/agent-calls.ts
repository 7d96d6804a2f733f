// Schemas of the calls of resource agents, and of their outcomes.

import * as Type from "typebox";
import { DOUBTS } from "../../model/history/doubts.ts";
import { closed } from "../../model/values/schema.ts";
import { cibName, count, milliseconds, onlyTrue, parameters, text } from "./fields.ts";
import { resourceSchema } from "./operations.ts";

export const agentCallSchema = closed({
  /** Unique within this incarnation. */
  id: count,
  resource: resourceSchema,
  /** `release` forgets the start record, and runs no agent. For `action` and `veto`, see `RequestVerb`. */
  verb: Type.Enum([
    "monitor",
    "start",
    "stop",
    "promote",
    "demote",
    "notify",
    "reload",
    "migrateTo",
    "migrateFrom",
    "release",
    "action",
    "veto",
  ]),
  /** Raw instance parameters. The loader validates them against the agent's schema. */
  parameters,
  /** Without Pacemaker's CRM_meta_ prefix. */
  meta: parameters,
  /** Time left until the operation's deadline, when the agent's AbortSignal fires. */
  timeoutMs: Type.Number(),
  /** 0 except for a recurring monitor. */
  intervalMs: milliseconds,
  /** A monitor that precedes a start or reads it back. */
  isPartOfStart: onlyTrue,
});

const names = Type.Optional(Type.Array(cibName));

const outcomeNotes = {
  /** `restart` has the parameters that need a restart, and is absent if the agent cannot reload. */
  notes: Type.Optional(closed({ restart: names, secret: names })),
  outdated: Type.Optional(
    closed({
      /** As in the CIB, with secret references unresolved. */
      parameters,
      /** Only if the agent differs. */
      resource: Type.Optional(resourceSchema),
      /** The observed state, if the outcome is "failed" only because of the difference. */
      state: Type.Optional(Type.Enum(["running", "promoted"])),
    }),
  ),
  /** The agent that started the resource, if it has served the call instead of the configured one. */
  servedBy: Type.Optional(resourceSchema),
  /** Why the outcome does not show the state of the service. */
  doubt: Type.Optional(Type.Enum(DOUBTS)),
};

function outcome<const Name extends string, Members extends Type.TProperties>(name: Name, members: Members) {
  return closed({ outcome: Type.Literal(name), ...members, ...outcomeNotes });
}

export const agentOutcomeSchema = Type.Union([
  /** A script's exit code, recorded in the history as it is. */
  outcome("exit", { code: Type.Integer({ minimum: -1, maximum: 255 }), reason: text }),
  /** A monitor's result. For a stop, the host itself answers "stopped" if the resource never started here. */
  outcome("state", {
    state: Type.Enum(["running", "promoted", "stopped", "failed"]),
    reason: Type.Optional(text),
    /** The failure is permanent. */
    final: onlyTrue,
  }),
  outcome("done", { reason: Type.Optional(text) }),
  outcome("error", {
    /** The OCF exit codes 1 to 6, in this order. */
    code: Type.Enum(["generic", "arguments", "unimplemented", "privileges", "not-installed", "not-configured"]),
    reason: text,
  }),
  outcome("timeout", { reason: text }),
  outcome("timeout", { reason: text, isStarting: Type.Literal(true) }),
  /** The state is unknown, and never counts as stopped. The plugin crashed, broke the protocol, or cannot tell. */
  outcome("unknown", {
    reason: text,
    /** The monitor itself says that it cannot tell. */
    isAnswer: onlyTrue,
    /** With `isAnswer`: the last state that the start record has. */
    lastState: Type.Optional(Type.Enum(["running", "promoted", "failed"])),
  }),
]);
