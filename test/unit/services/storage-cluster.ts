// A scripted cluster with storage fencing, whose services run on n2.

import assert from "node:assert/strict";
import { parseXml } from "../../../runtime/formats/xml.ts";
import type { NodeId } from "../../../runtime/kernel/membership/view.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { CUT_OFF, nodeRecord } from "../../../runtime/model/records/node-records.ts";
import type { DeviceCall } from "../../../runtime/services/calls.ts";
import { Cluster } from "./cluster.ts";

export const SETTLE_MS = 3_000;
export const ALL = [1, 2, 3];

type Values = Readonly<Record<string, string>>;

function pairs(id: string, values: Values): string {
  return Object.entries(values)
    .map(([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`)
    .join("");
}

function primitive(id: string): string {
  return `<primitive id="${id}" class="ocf" provider="systole" type="dummy"/>`;
}

function device(parameters: Values): string {
  const meta = `<meta_attributes id="scsi-m">${pairs("scsi-m", { provides: "unfencing" })}</meta_attributes>`;
  const values = `<instance_attributes id="scsi-i">${pairs("scsi-i", parameters)}</instance_attributes>`;
  return `<primitive id="scsi" class="stonith" type="fence_scsi">${meta}${values}</primitive>`;
}

interface Setup {
  readonly properties?: Values;
  /** Of the group `stack`. */
  readonly members?: readonly string[];
}

export class StorageCluster extends Cluster {
  /** The commands and readings of n2 about itself. */
  readonly ownCalls: DeviceCall[] = [];
  #changes = 0;

  constructor({ properties = {}, members = ["web"] }: Setup = {}) {
    const options = pairs("o", { "stonith-enabled": "true", ...properties });
    const resources = `${device({ devices: "/dev/sda" })}<group id="stack">${members.map(primitive).join("")}</group>`;
    const location = `<rsc_location id="l" rsc="stack" node="n2" score="50"/>`;
    super(
      ALL.length,
      `<crm_config><cluster_property_set id="o">${options}</cluster_property_set></crm_config><nodes/><resources>${resources}</resources><constraints>${location}</constraints>`,
    );

    this.beforeEffect = (id, effect) => {
      const isOwn = id === 2 && effect.type === "plugin-call" && effect.kind === "fence-device";
      if (isOwn && effect.call.target === "n2") this.ownCalls.push(effect.call);
      return false;
    };
    this.devices.set("scsi", "cuts");
    this.start(...ALL);
    this.settle(ALL);
    for (const member of members) assert.deepEqual(this.where(member), ["n2"]);
    this.ownCalls.length = 0;
  }

  settle(ids: readonly NodeId[]): void {
    this.view(ids, this.whenDone({ action: "leave" }, this.nowMs - SETTLE_MS) === undefined ? "silent" : "left");
    this.run(SETTLE_MS);
  }

  /** The process of n2 crashes, and the others recover its services. */
  cutOff(): void {
    this.silence(2);
    this.settle([1, 3]);
    assert.ok(!this.letIn.has("n2"));
  }

  /** All processes crash and start again, so none remembers a fence, and none is fenced for its restart. */
  restartAll(): void {
    for (const id of ALL) this.silence(id);
    this.start(...ALL);
    this.settle(ALL);
  }

  change(...edits: CibEdit[]): void {
    this.#changes += 1;
    this.input(1, { type: "change", request: { id: `c${this.#changes}`, edits, who: "root", why: "" } });
    this.run(SETTLE_MS);
  }

  changeDevice(parameters: Values): void {
    const parent = [{ name: "configuration" }, { name: "resources" }];
    this.change({ edit: "put", parent, element: parseXml(device(parameters)) });
  }

  confirm(): void {
    this.input(1, {
      type: "request",
      request: { id: `f${this.nowMs}`, request: "fence-confirm", node: "n2", who: "root" },
    });
    this.run(SETTLE_MS);
  }

  get isMarked(): boolean {
    return nodeRecord(this.node(3).machine.cib, "2", CUT_OFF) !== undefined;
  }

  /** What n2 has done to its services. */
  doneOnN2(sinceMs: number): string[] {
    return this.actions
      .filter(({ atMs, node, resource }) => atMs >= sinceMs && node === "n2" && resource !== undefined)
      .map(({ action, resource }) => `${action} ${resource}`);
  }
}

export function deletion(section: string, name: string, id: string): CibEdit {
  return { edit: "delete", path: [{ name: "configuration" }, { name: section }, { name, id }] };
}
