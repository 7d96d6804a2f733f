// Three nodes with power fencing, a bystander, and the stack disk, db, app, which prefers n3. The controller, scheduler,
// executor and dispatcher are the product's; the machines and agents are scripted.

import assert from "node:assert/strict";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { given } from "../../../runtime/kernel/objects.ts";
import { ticketEdits } from "../../../runtime/model/edits/ticket.ts";
import { clusterStatus } from "../../../runtime/model/status.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { schedule } from "../../../runtime/services/scheduler/mod.ts";
import { Cluster, EPOCH_MS } from "../../unit/services/cluster.ts";
import { Machine } from "../../unit/services/start-records/machine.ts";

export const TIMEOUT_MS = 8_000;
export const MONITOR_MS = 4_000;

export interface Settings {
  agent: "script" | "plugin";
  /** Without it, app is missing too. */
  hasDb?: boolean;
  isDisabled?: boolean;
  isStandby?: boolean;
  /** That of db on n3. */
  score?: string;
  /** The node that the stack prefers. */
  home?: string;
  size?: string;
  onFail?: string | undefined;
  unknownTimeout?: string;
}

function pairs(element: string, id: string, values: object): string {
  const all = Object.entries(values).map(
    ([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`,
  );
  return `<${element} id="${id}">${all.join("")}</${element}>`;
}

function configuration({
  agent,
  hasDb,
  isDisabled,
  isStandby = false,
  score = "0",
  home = "n3",
  size = "1",
  onFail,
  unknownTimeout,
}: Settings) {
  const plain = (id: string) => `<primitive id="${id}" class="ocf" provider="lab" type="${id}"/>`;
  const db = `<primitive id="db" class="ocf" provider="${agent === "plugin" ? "systole" : "lab"}" type="db">
    ${pairs("instance_attributes", "db-a", { port: 1, size })}
    ${pairs("meta_attributes", "db-m", given({ "target-role": isDisabled ? "Stopped" : undefined, "unknown-timeout": unknownTimeout }))}
    <operations><op id="db-monitor" name="monitor" interval="${MONITOR_MS}ms"/>
    <op id="db-stop" name="stop" interval="0" ${onFail ? `on-fail="${onFail}"` : ""}/></operations></primitive>`;
  const constraints = `<rsc_location id="db-n3" rsc="db" node="n3" score="${score}"/>
    <rsc_ticket id="db-ticket" rsc="db" ticket="site"/>`;

  return `<crm_config/><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/>
    <node id="3" uname="n3">${pairs("instance_attributes", "n3", { standby: isStandby })}</node></nodes>
    <resources><primitive id="power" class="stonith" type="systole:dummy"/>${plain("bystander")}
    <group id="stack">${plain("disk")}${hasDb ? db + plain("app") : ""}</group></resources>
    <constraints><rsc_location id="home" rsc="stack" node="${home}" score="10"/>
    <rsc_location id="apart" rsc="bystander" node="n1" score="10"/>
    <rsc_ticket id="disk-ticket" rsc="disk" ticket="site"/>${hasDb ? constraints : ""}</constraints>
    <op_defaults>${pairs("meta_attributes", "defaults", { timeout: `${TIMEOUT_MS}ms` })}</op_defaults>`;
}

export class Site extends Cluster {
  readonly machines = [new Machine(), new Machine(), new Machine()] as const;
  /** `stop db n3`, for the calls that have reached their agent. */
  readonly done: string[] = [];
  readonly fenced: number[] = [];
  fencedAtMs: number | undefined;
  /** The calls that never return. */
  hangs = (_node: number, _call): boolean => false;
  #settings: Settings;
  #members = [1, 2, 3];

  constructor(settings: Settings) {
    super(3, configuration(settings));
    this.#settings = settings;
    this.recordedOn = (id) => this.machines[id - 1].records.resources();
    this.onAgentCall = (name, call) => this.#call(Number(name.slice(1)), call);

    this.start(1, 2, 3);
    this.view(this.#members);
    this.run(1_000);
    this.ticket("grant");
    this.run(1_000);
    this.done.length = 0;
  }

  #call(id: number, call) {
    const machine = this.machines[id - 1];
    const before = machine.invoked.length;
    const outcome = machine.call(call);
    const isInvoked = machine.invoked.length > before;

    if (isInvoked && call.verb !== "monitor") this.done.push(`${call.verb} ${call.resource.id} n${id}`);
    assert.ok(this.hosts("db").length <= 1, "db runs twice");
    return isInvoked && this.hangs(id, call) ? "hang" : outcome;
  }

  hosts(service: string): number[] {
    return [1, 2, 3].filter((id) => [...this.machines[id - 1].services].some((name) => name.startsWith(`${service}:`)));
  }

  get status() {
    return clusterStatus(this.node(this.#members[0]).machine.cib);
  }

  demandsFence(id: number): boolean {
    const { machine, name } = this.node(id);
    const { graph } = schedule(machine.cib, { nowEpochSeconds: (EPOCH_MS + this.nowMs) / 1000, md5Hex });
    return graph.synapses.some(({ action }) => action.operation === "stonith" && action.node === name);
  }

  /** The fence device calls it. */
  override kill(id: number): void {
    if (!this.node(id).up) return;

    this.fenced.push(id);
    this.fencedAtMs ??= this.nowMs;
    this.powerOff(id);
  }

  powerOff(id: number): void {
    super.kill(id);
    this.machines[id - 1].reboot();
    this.#members = this.#members.filter((member) => member !== id);
    this.after(100, () => this.view(this.#members));
  }

  powerOn(): void {
    for (const { id, up } of this.nodes) if (!up) this.boot(id);
    this.#members = [1, 2, 3];
    this.view(this.#members);
    this.run(1_000);
  }

  configure(changes: Partial<Settings>): void {
    this.#settings = { ...this.#settings, ...changes };
    const element = parseXml(`<configuration>${configuration(this.#settings)}</configuration>`);
    this.#change([{ edit: "replace-configuration", element }]);
  }

  ticket(action: "grant" | "revoke"): void {
    const { edits } = ticketEdits(this.node(1).machine.cib, "site", action, 1_700_000_000);
    if (edits.length > 0) this.#change(edits);
  }

  #change(edits): void {
    const id = `change ${this.answers.size}`;
    this.input(1, { type: "change", request: { id, who: "test", why: "", edits } });
    this.run(1_000, () => this.answers.has(id));
    assert.equal(this.answers.get(id)?.outcome, "done");
  }

  cleanUp(more = {}): void {
    this.input(1, {
      type: "request",
      request: { id: `cleanup ${this.nowMs}`, request: "cleanup", who: "test", ...more },
    });
  }

  /** Long enough for several timeouts in a row. */
  settle(): void {
    this.run(6 * TIMEOUT_MS);
  }
}
