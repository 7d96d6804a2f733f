// A node of the scripted cluster: its state, its quorum settings, and its disk with the first CIB.

import { createHash } from "node:crypto";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { DurableLog } from "../../../runtime/kernel/cib/log.ts";
import { applyPatchset } from "../../../runtime/kernel/cib/patchset.ts";
import { emptyCib } from "../../../runtime/kernel/cib/version.ts";
import type { NodeId, View } from "../../../runtime/kernel/membership/view.ts";
import type { StoreRecord } from "../../../runtime/kernel/messages.ts";
import { isUnfenced } from "../../../runtime/model/cib/unfenced-mode.ts";
import type { NodeMachine } from "../../../runtime/services/node.ts";
import type { StartRecord } from "../../../runtime/services/start-records/records.ts";

const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");

type State = "running" | "promoted" | "stopped" | "failed";

export interface FakeNode {
  readonly id: NodeId;
  readonly name: string;
  log: DurableLog;
  incarnation: number;
  machine: NodeMachine;
  up: boolean;
  view: View | undefined;
  /** Resources that run on the machine; they die with it, not with the process. */
  readonly services: Map<string, State>;
  exit: { readonly code: number; readonly text: string } | undefined;
}

export function unstartedNode(id: NodeId, document: Element): Omit<FakeNode, "machine"> {
  const position = {
    primaryNumber: 0,
    index: 0,
    adoptedPrimary: 0,
    promisedPrimary: 0,
    promisedMembers: [],
    intact: true,
    empty: false,
  };
  const log = new DurableLog({ cib: document, position, recentRequests: [], entries: [], history: [] });
  return {
    id,
    name: `n${id}`,
    log,
    incarnation: 0,
    up: false,
    view: undefined,
    services: new Map(),
    exit: undefined,
  };
}

export function startRecordsOf({ services }: FakeNode): [string, StartRecord][] {
  const record: StartRecord = { type: "dummy", parameters: {}, permissions: {}, by: "start" };
  return [...services].map(([id, state]) => [id, state === "promoted" ? { ...record, state } : record]);
}

/** The part of a machine's configuration that all nodes share. */
export function membersConfig(count: number) {
  const nodes = Array.from({ length: count }, (_, at) => ({ id: at + 1, name: `n${at + 1}`, votes: 1 }));
  const quorum = {
    nodes,
    mode: count === 2 ? ("fence" as const) : ("majority" as const),
    fencing: true,
    acceptLoss: false,
  };
  const kernel = {
    quorum: (cib: Element) => ({ ...quorum, ...(isUnfenced(cib) && { unfenced: true }) }),
    hash: sha256,
    validateConfiguration: () => [],
  };
  return { nodes, kernel };
}

export function write(log: DurableLog, records: readonly StoreRecord[]): void {
  for (const record of records) {
    if (record.record !== "entry") {
      log.advance({ record });
      continue;
    }
    const patched = applyPatchset(log.document, record.entry.patchset);
    if (!patched.ok) throw new Error(patched.reason);
    log.advance({ record, after: patched.cib });
  }
}

export function withConfiguration(configuration: string, count: number): Element {
  const nodes = Array.from({ length: count }, (_, at) => `<node id="${at + 1}" uname="n${at + 1}"/>`).join("");
  const xml = `<configuration>${configuration.replace("<nodes/>", `<nodes>${nodes}</nodes>`)}</configuration>`;
  const edited = applyEdits(emptyCib(), [{ edit: "replace-configuration", element: parseXml(xml) }]);
  if (!edited.ok) throw new Error(edited.reason);
  return edited.cib;
}
