// The state of a node that stopped and left its services running, stored as a node record. Written and used by
// services/controller/maintenance/returning.ts.

import type { Static } from "typebox";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import type { Element } from "../../kernel/cib/element.ts";
import { tryParseJson } from "../values/text.ts";
import { KEPT_STATE, nodeRecord } from "./node-records.ts";

// An open object: a later release may add members.
const keptStateSchema = Type.Object({
  /** The incarnation that stopped. */
  incarnation: Type.Integer(),
  /** MACHINE.BOOT; empty where it is not known. */
  boot: Type.String(),
  services: Type.Array(Type.String()),
  /** The agent of each service, so that one that is deleted meanwhile can still be probed. */
  agents: Type.Optional(
    Type.Array(
      Type.Object({
        id: Type.String(),
        class: Type.String(),
        provider: Type.Optional(Type.String()),
        type: Type.String(),
      }),
    ),
  ),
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
