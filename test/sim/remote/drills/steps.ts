// The routine steps on a member that remote nodes must not notice, and that must not delay their failover.

import { element } from "../../../../runtime/kernel/cib/element.ts";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { CONSTRAINTS } from "../../../../runtime/model/cib/sections.ts";
import { plan } from "../../../../runtime/model/edits/plan.ts";
import type { Random } from "../../../../runtime/sim/random.ts";
import { membersMissing } from "../../checkers/whole.ts";
import type { Computer } from "../../computer.ts";
import { property, standbyPath } from "../../edits.ts";
import { setAttribute, setMaintenance } from "../../operations/maintenance.ts";
import { addMember, changeKey, command } from "../../operations/members.ts";
import { change, request, type Script, stopNode, until } from "../../operations/script.ts";
import type { World } from "../../world.ts";
import type { RemoteComputer } from "../computer.ts";
import { detectionMsOf, providerOf } from "../dials.ts";

export interface Scene {
  readonly world: World;
  readonly random: Random;
  /** The target of the step. */
  readonly member: Computer;
  /** The remote or guest node that is killed. */
  readonly victim: RemoteComputer;
}

type Action = (scene: Scene) => Script;

export interface Step {
  readonly prepare?: Action;
  readonly act: Action;
  readonly undo?: Action;
  /** What happens to a guest's machine on that member. While it is unmanaged, the guest cannot be fenced. */
  readonly machine?: "moves" | "is-unmanaged" | "was-unmanaged";
  /** Nothing has to fail over before the step has ended. */
  readonly suspendsFailover?: true;
  readonly needsDatagrams?: true;
}

export function sequence(...actions: readonly Action[]): Action {
  return function* (scene) {
    for (const action of actions) if (!(yield* action(scene))) return false;
    return true;
  };
}

export function* pause(): Script {
  yield 1_000;
  return true;
}

function edit(world: World, why: string, content: CibEdit): Script {
  return change(world, why, () => plan([content], why));
}

function maintenance(isOn: boolean): Action {
  return ({ world, member }) => setMaintenance(world, isOn, member.name);
}

function clusterMaintenance(isOn: boolean): Action {
  return ({ world }) => setMaintenance(world, isOn);
}

function standby(value: "on" | "off"): Action {
  return ({ world, member }) => edit(world, `standby ${value}`, property(standbyPath(member.id), "standby", value));
}

const LOCATION = "cli-location";

function locate(score: string): Action {
  return ({ world, member, victim }) => {
    const location = element("rsc_location", { id: LOCATION, rsc: providerOf(victim.name), node: member.name, score });
    const why = `${victim.name} on ${member.name}: ${score}`;
    return edit(world, why, { edit: "put", parent: CONSTRAINTS, element: location });
  };
}

export const move = locate("INFINITY");
export const clear: Action = ({ world }) =>
  edit(world, "clear", { edit: "delete", path: [...CONSTRAINTS, { name: "rsc_location", id: LOCATION }] });

const stop: Action = ({ world, member }) => stopNode(world, member);
const add: Action = ({ world, random }) => addMember(world, random);
const remove: Action = ({ world, random, member }) => command(world, random, { command: "remove", node: member.name });

function* keepServices({ world, member }: Scene): Script {
  return (yield* setAttribute(world, member, "maintenance", "true")) && (yield* stopNode(world, member));
}

function start({ world, member }: Scene): Script {
  member.settings.isLastRelease = false;
  member.resume();
  return until(world, () => membersMissing(world) === undefined);
}

function boot(scene: Scene): Script {
  scene.member.reboot("by an operator");
  return start(scene);
}

function cleanup({ world, member }: Scene): Script {
  return request(world, member, (id) => ({ id, request: "cleanup", who: "operator" }));
}

/** Only this member loses its path to the node, for several detection times. */
function* cutLink({ world, member, victim }: Scene): Script {
  const repair = world.network.partition([[member.id], [victim.id]]);
  yield 3 * detectionMsOf(world.dials.remotes, victim.name);
  repair();
  return true;
}

/** No member reaches the node for half of the shortest detection time. */
function* breakLinks({ world, victim }: Scene): Script {
  const repair = world.network.partition([world.nodes.map(({ id }) => id), [victim.id]]);
  yield 2_000;
  repair();
  yield detectionMsOf(world.dials.remotes, victim.name);
  return true;
}

const upgrade = sequence(keepServices, pause, start);

export const STEPS: Readonly<Record<string, Step>> = {
  nothing: { act: pause },
  "maintenance-on": { act: maintenance(true), undo: maintenance(false), machine: "is-unmanaged" },
  "maintenance-off": { prepare: maintenance(true), act: maintenance(false), machine: "was-unmanaged" },
  "stop-in-maintenance": {
    prepare: maintenance(true),
    act: stop,
    undo: sequence(start, maintenance(false)),
    machine: "is-unmanaged",
  },
  "cluster-maintenance": {
    act: sequence(clusterMaintenance(true), stop, start, clusterMaintenance(false)),
    suspendsFailover: true,
  },
  "standby-on": { act: standby("on"), undo: standby("off"), machine: "moves" },
  "standby-off": { prepare: standby("on"), act: standby("off"), machine: "moves" },
  stop: { act: stop, undo: start, machine: "moves" },
  start: { prepare: stop, act: start, machine: "moves" },
  restart: { act: sequence(stop, start), machine: "moves" },
  reboot: { act: sequence(stop, boot), machine: "moves" },
  "keep-services": { act: keepServices, undo: start, machine: "is-unmanaged" },
  upgrade: { act: upgrade, machine: "was-unmanaged" },
  add: { act: add, undo: sequence(stop, remove), machine: "moves", needsDatagrams: true },
  remove: { prepare: add, act: sequence(stop, remove), machine: "moves", needsDatagrams: true },
  key: { act: ({ world, random }) => changeKey(world, random, 0), needsDatagrams: true },
  move: { act: move, undo: clear },
  ban: { act: locate("-INFINITY"), undo: clear, machine: "moves" },
  cleanup: { act: cleanup },
  "cut-link": { act: cutLink },
  "short-break": { act: breakLinks },
};

function upgradeOthers(count: number): Action {
  return function* (scene) {
    const others = scene.world.members.filter((member) => member !== scene.member);
    for (const member of others.slice(0, count))
      if (!(yield* sequence(upgrade, pause)({ ...scene, member }))) return false;
    return true;
  };
}

/** For three members of the last release. */
export const UPGRADE_STEPS: Readonly<Record<string, Step>> = Object.fromEntries(
  ["first", "second", "last"].flatMap((place, upgraded): [string, Step][] => {
    const prepare = upgradeOthers(upgraded);
    return [
      [`keep-services-${place}`, { prepare, act: keepServices, undo: start }],
      [`upgrade-${place}`, { prepare, act: upgrade }],
    ];
  }),
);
