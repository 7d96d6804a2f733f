// Runs operations at random times, and overlapping. In a run without faults they run one at a time, and only in a
// converged cluster.

import { childNamed, childrenNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { maintenanceEdits } from "../../../runtime/model/edits/cluster.ts";
import { releaseEdits } from "../../../runtime/model/edits/cluster-stop.ts";
import { attributeEdit } from "../../../runtime/services/attributes/edits.ts";
import type { Random } from "../../../runtime/sim/random.ts";
import { membersMissing } from "../checkers/whole.ts";
import { NO_OPERATIONS, type OperationKind } from "../dials.ts";
import type { World } from "../world.ts";
import { countAttribute } from "./attributes.ts";
import { clusterStop } from "./cluster-stop.ts";
import { keepServices, maintenance, nodeMaintenance, restartInMaintenance } from "./maintenance.ts";
import {
  addMember,
  addMemberAgain,
  changeAddress,
  changeKey,
  confirmRetired,
  copyKeyAgain,
  editMembers,
  installNewMembers,
  removeMember,
  replaceMember,
} from "./members.ts";
import { changeMode } from "./modes.ts";
import { applyOld, restore, undo } from "./restores.ts";
import type { Operation, Script } from "./script.ts";
import { changeAgent, changeParameters, deleteAndCreate, loseSecret, rename } from "./services.ts";
import { grantAndRevoke } from "./tickets.ts";

const SCRIPTS: Readonly<Record<OperationKind, Operation>> = {
  maintenance,
  "node-maintenance": nodeMaintenance,
  "restart-in-maintenance": restartInMaintenance,
  "keep-services": keepServices,
  "cluster-stop": clusterStop,
  "apply-old": applyOld,
  undo,
  restore,
  "member-add": addMember,
  "member-add-again": addMemberAgain,
  "member-remove": removeMember,
  "member-edit": editMembers,
  "member-address": changeAddress,
  "member-replace": replaceMember,
  "key-change": changeKey,
  ticket: grantAndRevoke,
  "count-attribute": countAttribute,
  rename,
  "change-agent": changeAgent,
  "change-parameters": changeParameters,
  delete: deleteAndCreate,
  "secret-missing": loseSecret,
  "mode-change": changeMode,
};

/** One operator looks after the files of the nodes, so these never overlap. */
const ON_FILES: readonly OperationKind[] = [
  "member-add",
  "member-remove",
  "member-edit",
  "member-address",
  "member-replace",
  "restore",
];
/** After the end, operators check at this interval for pending work on the files. */
const FOLLOW_UP_MS = 4_000;

export class Operations {
  readonly #world: World;
  readonly #random: Random;
  readonly #running = new Set<OperationKind>();
  readonly completed = { ...NO_OPERATIONS };
  #isActive = false;
  #begun = 0;

  constructor(world: World, random: Random) {
    this.#world = world;
    this.#random = random;
  }

  begin(): void {
    this.#isActive = true;
    this.#later();
  }

  /** Scripts stop wherever they are, and nodes that they have stopped start again. */
  end(): void {
    this.#isActive = false;
    for (const node of this.#world.nodes) if (node.staysStopped) node.resume();
    this.#followUp();
  }

  /**
   * New members get their files, retired ones are confirmed off, and nodes whose file was edited restart, one at a
   * time.
   */
  #followUp(): void {
    installNewMembers(this.#world);
    copyKeyAgain(this.#world);
    confirmRetired(this.#world);
    this.#world.nodes
      .find(({ life, settings }) => life !== undefined && settings.isEdited)
      ?.life?.input({ type: "shutdown" });
    this.#world.queue.after(FOLLOW_UP_MS, () => this.#followUp());
  }

  #later(): void {
    const world = this.#world;
    const { operationIntervalMs, operationWeights, calm } = world.dials;
    world.queue.after(this.#random.between(0.2, 1.8) * operationIntervalMs, () => {
      if (!this.#isActive) return;
      this.#later();
      const kind = this.#random.weighted(operationWeights);
      if (kind === undefined || this.#running.has(kind)) return;
      if (ON_FILES.includes(kind) && ON_FILES.some((other) => this.#running.has(other))) return;
      if (calm && (this.#running.size > 0 || membersMissing(world) !== undefined)) return;
      world.note("op", `operation ${kind} begins`);
      this.#running.add(kind);
      this.#begun += 1;
      this.#step(kind, SCRIPTS[kind](world, this.#random.fork(`${this.#begun}`)));
    });
  }

  #step(kind: OperationKind, script: Script): void {
    if (!this.#isActive) return;
    const step = script.next();
    if (step.done !== true) {
      this.#world.queue.after(step.value, () => this.#step(kind, script));
      return;
    }
    this.#running.delete(kind);
    if (step.value) this.completed[kind] += 1;
    this.#world.note("op", `operation ${kind} ${step.value ? "is done" : "is given up"}`);
  }
}

/** The edits that undo what interrupted operations have left in effect. */
export function endOfOperations(cib: Element): CibEdit[] {
  const nodes = childrenNamed(childNamed(childNamed(cib, "configuration"), "nodes"), "node");
  const results = [
    releaseEdits(cib),
    maintenanceEdits(cib, false),
    ...nodes.map(({ attributes }) => maintenanceEdits(cib, false, attributes["uname"])),
  ];
  return [
    ...results.flatMap((result) => ("refused" in result ? [] : result.edits)),
    ...nodes.flatMap(({ attributes }) => attributeEdit(cib, attributes["id"] ?? "", "maintenance", null) ?? []),
  ];
}
