// The "kept state": the record of a node that has stopped cleanly, with the services that it left running. The
// controller writes and uses it: maintenance/returning.ts for members, and remote/clean-stops.ts for remote nodes.

import type { Static } from "typebox";
import * as Type from "typebox";
import { Check, Compile } from "typebox/schema";
import type { Element } from "../../kernel/cib/element.ts";
import { tryParseJson } from "../values/text.ts";
import { erasOf } from "./eras.ts";
import { KEPT_STATE, nodeRecord } from "./node-records.ts";
import { REMOTE_STOP, recordNamed } from "./safety-state.ts";

const keptAgentSchema = Type.Object({
  id: Type.String(),
  class: Type.String(),
  provider: Type.Optional(Type.String()),
  type: Type.String(),
});

// An open object: a later release may add members.
const keptStateSchema = Type.Object({
  /** The incarnation that stopped. */
  incarnation: Type.Integer(),
  /** MACHINE.BOOT; empty where it is not known. */
  boot: Type.String(),
  services: Type.Array(Type.String()),
  /** The agent of each service, so that one that is deleted meanwhile can still be probed. */
  agents: Type.Optional(Type.Array(keptAgentSchema)),
  /** The services that were promoted. Absent in a record of 0.2.0 or earlier. */
  promoted: Type.Optional(Type.Array(Type.String())),
  /** It had the transient attribute `maintenance`, as with `stop --keep-services`. */
  isInMaintenance: Type.Optional(Type.Boolean()),
  /** Transient attributes: name and value. */
  attributes: Type.Array(Type.Tuple([Type.String(), Type.String()])),
});

export type KeptState = Static<typeof keptStateSchema>;

const validator = Compile(keptStateSchema);

/** An unreadable record counts as absent. */
export function keptStateOf(cib: Element, nodeId: string): KeptState | undefined {
  const text = nodeRecord(cib, nodeId, KEPT_STATE);
  return text === undefined ? undefined : parseKeptState(text);
}

export function parseKeptState(text: string): KeptState | undefined {
  const value = tryParseJson(text);
  return validator.Check(value) ? value : undefined;
}

const remoteStopSchema = Type.Object({
  era: Type.String(),
  agents: Type.Array(keptAgentSchema),
  promoted: Type.Array(Type.String()),
  /** Its daemon has stopped too, so no member connects until it answers. */
  awaitsDaemon: Type.Boolean(),
});

export type RemoteStop = Static<typeof remoteStopSchema>;

/**
 * The record of a remote node's clean stop. A record from another era (eras.ts) counts as absent, because a recovery
 * may have lost the change that removed it.
 */
export function remoteStopOf(cib: Element, node: string): RemoteStop | undefined {
  const text = recordNamed(cib, REMOTE_STOP.name + node)?.pair.attributes["value"];
  const value = text && tryParseJson(text);
  return Check(remoteStopSchema, value) && value.era === (erasOf(cib).at(-1) ?? "") ? value : undefined;
}
