// Standby, maintenance and attributes of nodes.

import {
  maintenanceEdits,
  modeEdits,
  nodeAttributeEdits,
  nodePairs,
  onlineEdits,
  standbyEdits,
} from "../../model/edits/cluster.ts";
import { findAnyNode, findNodeAmong } from "../../model/edits/plan.ts";
import type { Mode } from "../../model/records/lifetimes.ts";
import type { NodeStatus } from "../../model/status/schema.ts";
import { orThrow, SystoleError } from "../../os/errors.ts";
import type { Binder } from "../binding/binder.ts";
import { Change, type ChangeSpec } from "../change/change.ts";
import type { Connection } from "../connection.ts";
import { endOfLifetime } from "../lifetime.ts";
import { readStatus } from "../read-status.ts";
import { queryCib, type Session, sendRequest } from "../session.ts";

export interface ModeOptions {
  /** When the mode ends by itself: `30min`, `PT1H`. Default: never, even if it had a lifetime. */
  readonly lifetime?: string | undefined;
}

/** Moves all resources off the node, by default the connected one. */
export function standby(session: Session, node = session.hello.node, options: ModeOptions = {}): Change {
  return new Change(session, { ...vacating(node, beginMode("standby", node, options)), rechecksTargets: true });
}

/** Like `standby` for the connected node, but keeps the lifetime of a standby that is in force. */
export function drainNode(session: Session): Change {
  const { node } = session.hello;
  return new Change(
    session,
    vacating(node, (cib) => standbyEdits(cib, node)),
  );
}

function vacating(node: string, edit: ChangeSpec["edit"]): ChangeSpec {
  return { edit, goal: (cib) => ({ kind: "vacated", node: orThrow(findAnyNode(cib, node)).name }) };
}

function beginMode(mode: Mode, node: string | undefined, { lifetime }: ModeOptions): ChangeSpec["edit"] {
  if (lifetime === undefined) return (cib) => modeEdits(cib, mode, node);

  const until = endOfLifetime(lifetime);
  return (cib) => modeEdits(cib, mode, node, until);
}

export function online(session: Session, node = session.hello.node): Change {
  return new Change(session, { edit: (cib) => onlineEdits(cib, node) });
}

/** Without `node`, applies to the whole cluster. */
export function setMaintenance(session: Session, enabled: boolean, node?: string, options: ModeOptions = {}): Change {
  if (enabled) return new Change(session, { edit: beginMode("maintenance", node, options) });
  if (options.lifetime !== undefined)
    throw new SystoleError("usage", 'Only "maintenance on" takes a lifetime, so nothing was changed.');
  return new Change(session, { edit: (cib) => maintenanceEdits(cib, false, node) });
}

/** The status of one node, with its permanent and transient attributes. */
export async function getNode(connection: Connection, nameOrId: string): Promise<NodeStatus> {
  const { nodes } = await readStatus(connection);
  return orThrow(findNodeAmong(nodes, nameOrId));
}

export async function getUtilization(connection: Connection, node: string): Promise<Readonly<Record<string, string>>> {
  return nodePairs(orThrow(findAnyNode((await queryCib(connection)).cib, node)), "capacity");
}

/** An undefined value deletes the attribute. */
export function setAttribute(session: Session, node: string, name: string, value: string | undefined): Change {
  return new Change(session, { edit: (cib) => nodeAttributeEdits(cib, node, name, value, "attribute") });
}

/** An undefined value deletes the capacity. */
export function setUtilization(session: Session, node: string, name: string, value: string | undefined): Change {
  return new Change(session, { edit: (cib) => nodeAttributeEdits(cib, node, name, value, "capacity") });
}

/** A transient attribute is deleted when its node leaves. Resolves with a summary. */
export async function setTransientAttribute(
  session: Session,
  nodeName: string,
  name: string,
  value: string | undefined,
  { dampeningMs = 0, signal }: { readonly dampeningMs?: number; readonly signal?: AbortSignal } = {},
): Promise<string> {
  const node = orThrow(findAnyNode((await queryCib(session)).cib, nodeName)).name;
  return sendRequest(session, { request: "attribute", node, name, value: value ?? null, dampeningMs }, signal);
}

export const nodeOperations = ({
  bind,
  checked,
  optional,
  text,
  textOrUndefined,
  number,
  flag,
  signal,
  options,
  strict,
}: Binder) => ({
  get: bind(getNode),
  standby: checked(standby, "standby(node, options)", optional(text), optional(strict({ lifetime: text }))),
  online: checked(online, "online(node)", optional(text)),
  setMaintenance: checked(
    setMaintenance,
    "setMaintenance(enabled, node, options)",
    flag,
    optional(text),
    optional(strict({ lifetime: text })),
  ),
  setAttribute: checked(setAttribute, "setAttribute(node, name, value)", text, text, textOrUndefined),
  setTransientAttribute: checked(
    setTransientAttribute,
    "setTransientAttribute(node, name, value, options)",
    text,
    text,
    textOrUndefined,
    options({ dampeningMs: number, signal }),
  ),
  getUtilization: bind(getUtilization),
  setUtilization: checked(setUtilization, "setUtilization(node, name, value)", text, text, textOrUndefined),
});
