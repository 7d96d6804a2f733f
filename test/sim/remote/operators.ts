// What operators do with remote nodes and their connections, at any moment.

import { type Element, element } from "../../../runtime/kernel/cib/element.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { CONSTRAINTS, RESOURCES } from "../../../runtime/model/cib/sections.ts";
import { maintenanceEdits } from "../../../runtime/model/edits/cluster.ts";
import type { Random } from "../../../runtime/sim/random.ts";
import { primitiveNames } from "../configuration.ts";
import { moveEdit, property, standbyPath } from "../edits.ts";
import { newestCib } from "../operations/script.ts";
import type { World } from "../world.ts";
import { GUEST, providerOf, type RemoteDials, remoteAndGuestNames } from "./dials.ts";
import { play, randomDrills } from "./drills/drill.ts";

const HARMLESS = { "move-connection": 10, "clear-connection": 1, "move-service": 6 } as const;
const DISTURBING = {
  standby: 1.5,
  online: 3,
  stop: 1,
  start: 3,
  maintenance: 1,
  manage: 3,
  cleanup: 1,
  fence: 0.5,
} as const;

type Action = keyof typeof HARMLESS | keyof typeof DISTURBING;

export class RemoteOperators {
  readonly #world: World;
  readonly #dials: RemoteDials;
  readonly #random: Random;
  #isActive = false;

  constructor(world: World, dials: RemoteDials, random: Random) {
    this.#world = world;
    this.#dials = dials;
    this.#random = random;
  }

  /** Where no fence is excused, a connection is enabled only once its daemon runs, as by `remote join`. */
  get awaitsDaemons(): boolean {
    const { dials, remotes } = this.#world;
    return (dials.calm || this.#dials.isOwnersOnly) && remotes.some(({ name, life }) => name !== GUEST && !life);
  }

  begin(): void {
    this.#isActive = true;
    if (this.#dials.hasDrills) play(this.#world, randomDrills(this.#world, this.#random), () => this.#isActive);
    else this.#later();
  }

  end(): void {
    this.#isActive = false;
  }

  /** Lets everything run again. */
  undoEdits(): CibEdit[] {
    return remoteAndGuestNames(this.#dials).flatMap((name) => [standbyEdit(name, "off"), roleEdit(name, "Started")]);
  }

  #later(): void {
    const { isOwnersOnly, changeIntervalMs } = this.#dials;
    this.#world.queue.after(this.#random.exponential(changeIntervalMs), () => {
      if (!this.#isActive) return;
      const action = this.#random.weighted(isOwnersOnly ? HARMLESS : { ...HARMLESS, ...DISTURBING });
      const cib = newestCib(this.#world.members);
      if (action !== undefined && cib !== undefined) this.#do(action, cib);
      this.#later();
    });
  }

  #do(action: Action, cib: Element): void {
    const { operators, remotes, members, dials } = this.#world;
    const node = this.#random.pick(remotes);
    const member = this.#random.pick(members);
    const { name } = node;

    if (action === "cleanup") {
      operators.request(member, (id) => ({ id, request: "cleanup", resource: providerOf(name), who: "operator" }));
    } else if (action !== "fence") {
      const edits = this.#editsOf(action, cib, name, member.name);
      if (edits.length > 0) operators.submit(`${action} ${name} (${member.name})`, edits);
    } else if (!dials.calm) {
      this.#world.observe({ seen: "fence-cause", node, why: "an operator asks for it" });
      operators.request(member, (id) => ({ id, request: "fence", node: name, action: "reboot", who: "operator" }));
    }
  }

  #editsOf(
    action: Exclude<Action, "cleanup" | "fence">,
    cib: Element,
    name: string,
    member: string,
  ): readonly CibEdit[] {
    const rsc = providerOf(name);
    const id = `cli-prefer-${rsc}`;
    switch (action) {
      case "move-connection": {
        const preference = element("rsc_location", { id, rsc, node: member, score: "INFINITY" });
        return [{ edit: "put", parent: CONSTRAINTS, element: preference }];
      }
      case "clear-connection":
        return [{ edit: "delete", path: [...CONSTRAINTS, { name: "rsc_location", id }] }];
      case "move-service": {
        const edit = moveEdit(cib, this.#random.pick(primitiveNames(this.#world.dials)), name);
        return edit === undefined ? [] : [edit];
      }
      case "standby":
      case "online":
        return [standbyEdit(name, action === "standby" ? "on" : "off")];
      case "stop":
      case "start":
        return [roleEdit(name, action === "stop" ? "Stopped" : "Started")];
      case "maintenance":
      case "manage": {
        const result = maintenanceEdits(cib, action === "maintenance", name);
        return "edits" in result ? result.edits : [];
      }
    }
  }
}

function standbyEdit(name: string, value: "on" | "off"): CibEdit {
  return property(standbyPath(name), "standby", value);
}

function roleEdit(name: string, role: "Started" | "Stopped"): CibEdit {
  const id = providerOf(name);
  const set = { name: "meta_attributes", id: `${id}-role` };
  const path = [...RESOURCES, { name: "primitive", id }, set, { name: "nvpair", id: `${id}-role-target-role` }];
  return property(path, "target-role", role);
}
