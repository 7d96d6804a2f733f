// Faults and operator actions. Each changes the world and says what it did, or returns undefined if the cluster gives
// it no occasion.

import {
  editBelow,
  editChild,
  findNodeState,
  NODE_UP,
  withMembership,
  withMerged,
  withPair,
  withTicket,
} from "../../../runtime/formats/simulate/status-edit.ts";
import {
  childNamed,
  type Element,
  element,
  withAttributes,
  withChildren,
} from "../../../runtime/kernel/cib/element.ts";
import { type Blueprint, TICKET } from "./clusters.ts";
import type { Dice } from "./dice.ts";
import { type Call, fail, pruned, setAttribute, type World } from "./world.ts";

interface Scene extends Blueprint {
  readonly dice: Dice;
  readonly world: World;
  readonly online: readonly string[];
  /** An online node and a service, picked at random. */
  readonly node: string;
  readonly service: string;
}

type Fault = (scene: Scene) => string | undefined;

const RESOURCES = /^(primitive|group|clone|bundle)$/;

export function strike(dice: Dice, blueprint: Blueprint, world: World): string {
  const online = blueprint.nodes.filter((node) => findNodeState(world.cib, node)?.attributes["in_ccm"] === "true");
  if (online.length === 0) return "no node is left";

  for (;;) {
    const scene = {
      ...blueprint,
      dice,
      world,
      online,
      node: dice.pick(online),
      service: dice.pick(blueprint.services),
    };
    const story = dice.pick(FAULTS)(scene);
    if (story !== undefined) return story;
  }
}

/** Another node takes over from a coordinator that is gone. */
export function elect(world: World, nodes: readonly string[]): void {
  const isUp = (node = "") => findNodeState(world.cib, node)?.attributes["in_ccm"] === "true";
  if (!isUp(world.cib.attributes["dc-uuid"])) world.cib = withAttributes(world.cib, { "dc-uuid": nodes.find(isUp) });
}

function lose({ world, online, nodes }: Scene, lost: readonly string[]): string | undefined {
  if (lost.length >= online.length) return undefined;
  for (const node of lost) world.cib = withMembership(world.cib, node, { in_ccm: "false", crmd: "offline" });
  const quorate = nodes.length === 2 || 2 * (online.length - lost.length) > nodes.length;
  world.cib = withAttributes(world.cib, { "have-quorum": quorate ? "1" : "0" });
  return `lost ${lost.join(" ")}${quorate ? "" : " and quorum"}`;
}

const lostNode: Fault = (scene) => lose(scene, [scene.node]);
const lostCoordinator: Fault = (scene) => lose(scene, [scene.world.cib.attributes["dc-uuid"] ?? scene.node]);
const lostQuorum: Fault = (scene) => lose(scene, scene.online.slice(Math.floor(scene.nodes.length / 2)));

const returningNode: Fault = ({ world, nodes, online }) => {
  const node = nodes.find((name) => findNodeState(world.cib, name)?.attributes["expected"] === "down");
  if (node === undefined) return undefined;
  world.cib = withMembership(world.cib, node, NODE_UP);
  if (2 * (online.length + 1) > nodes.length) world.cib = withAttributes(world.cib, { "have-quorum": "1" });
  return `${node} returns`;
};

function pickMonitor({ dice, world }: Scene): Call | undefined {
  const monitors = [...world.monitors.values()];
  return monitors.length === 0 ? undefined : dice.pick(monitors);
}

const failedMonitor: Fault = (scene) => {
  const monitor = pickMonitor(scene);
  if (monitor === undefined) return undefined;
  const result = scene.dice.pick([7, 7, 7, 7, 1, 1, 1, monitor.target === 8 ? 9 : 5]);
  fail(scene.world, monitor, result);
  return `the monitor of ${monitor.resource} on ${monitor.node} returns ${result}`;
};

const failedOperation: Fault = (scene) => {
  const cause = scene.dice.pick([failedMonitor, failedMonitor, standby, lostNode])(scene);
  if (cause === undefined) return undefined;
  scene.world.failing = scene.dice.pick(["start", "start", "stop", "stop", "promote", "migrate_to", "migrate_from"]);
  return `${cause}, and the next ${scene.world.failing} fails`;
};

function configure(world: World, section: string, edit: (section: Element) => Element): void {
  world.cib = editBelow(world.cib, [element("configuration"), element(section)], edit);
}

/** Sets an option of the node or resource with that id. */
function setOption(world: World, id: string, block: string, name: string, value: string): string {
  const fresh = element(block, { id: `${id}-${block}` });
  const edit = (part: Element): Element =>
    part.attributes["id"] === id
      ? editChild(
          part,
          (child) => child.name === block,
          fresh,
          (set) => withPair(set, name, value),
        )
      : withChildren(part, part.children.map(edit));
  for (const section of ["nodes", "resources", "crm_config"]) configure(world, section, edit);
  return `${id} gets ${name}=${value}`;
}

const standby: Fault = ({ world, node }) => setOption(world, node, "instance_attributes", "standby", "on");

const maintenance: Fault = ({ dice, world, node, service }) => {
  if (dice.chance(0.35)) return setOption(world, node, "instance_attributes", "maintenance", "true");
  if (dice.chance(0.3)) return setOption(world, service, "meta_attributes", "is-managed", "false");
  if (dice.chance(0.5)) return setOption(world, service, "meta_attributes", "maintenance", "true");
  configure(world, "crm_config", (section) =>
    editBelow(section, [element("cluster_property_set")], (set) => withPair(set, "maintenance-mode", "true")),
  );
  return "the cluster is in maintenance";
};

const shutdown: Fault = ({ world, node, online }) => {
  if (online.length === 1) return undefined;
  setAttribute(world, node, "shutdown", `${world.nowEpochSeconds}`);
  return `${node} shuts down`;
};

const disabled: Fault = ({ world, service }) => setOption(world, service, "meta_attributes", "target-role", "Stopped");

const banOrMove: Fault = ({ dice, world, node, service, lines }) => {
  if (!isConfigured(world, service)) return undefined;
  const score = dice.pick(["INFINITY", "-INFINITY"]);
  const isPromotable = lines.some((line) => line.startsWith(`clone ${service} `) && line.includes("promotable"));
  const role = isPromotable && dice.chance(0.7) ? "Promoted" : "Started";
  const location = element("rsc_location", { id: `cli-${service}`, rsc: service, role, node, score });
  configure(world, "constraints", (section) => withMerged(section, location));
  return `${service} (${role}) gets ${score} on ${node}`;
};

const changedParameter: Fault = (scene) => {
  const resource = pickMonitor(scene)?.resource ?? "";
  if (!isConfigured(scene.world, resource)) return undefined;
  return setOption(scene.world, resource, "instance_attributes", "options", "changed");
};

function resourceIds(parent: Element | undefined): string[] {
  const resources = parent?.children.filter(({ name }) => RESOURCES.test(name)) ?? [];
  return resources.flatMap((resource) => [resource.attributes["id"] ?? "", ...resourceIds(resource)]);
}

function configuredIds({ cib }: World): string[] {
  return resourceIds(childNamed(childNamed(cib, "configuration"), "resources"));
}

function isConfigured(world: World, id: string): boolean {
  return configuredIds(world).includes(id);
}

/** Removes a whole stack, with the constraints that name a part of it. */
const removedService: Fault = ({ world, service }) => {
  const [stack] = service.split("-");
  const belongs = (id: string) => id.split("-")[0] === stack;
  const names = ({ attributes, children }: Element): boolean =>
    Object.values(attributes).some(belongs) || children.some(names);
  configure(world, "resources", (section) => pruned(section, ({ attributes }) => belongs(attributes["id"] ?? "")));
  configure(world, "constraints", (section) => pruned(section, names));
  return `${stack} is removed`;
};

/** The new resource joins the service if that is a group. */
const addedResource: Fault = ({ world, service }) => {
  if (isConfigured(world, "added")) return undefined;
  const operations = element("operations", {}, [element("op", { id: "added-op", name: "monitor", interval: "10s" })]);
  const added = element("primitive", { id: "added", class: "systemd", type: "added" }, [operations]);
  configure(world, "resources", (section) => {
    const group = childNamed(section, "group", service);
    if (group === undefined) return withMerged(section, added);
    return editChild(
      section,
      (child) => child === group,
      group,
      () => withMerged(group, added),
    );
  });
  return "a resource is added";
};

const revokedTicket: Fault = ({ world, lines }) => {
  if (!lines.includes(`ticket ${TICKET} granted`)) return undefined;
  world.cib = withTicket(world.cib, TICKET, { granted: "false" });
  return "the ticket is revoked";
};

const lostGateway: Fault = ({ world, node }) => {
  if (!world.monitors.has(`ping ${node}`)) return undefined;
  setAttribute(world, node, "pingd", "0");
  return `${node} loses its gateway`;
};

const expiry: Fault = ({ world }) => {
  if (!JSON.stringify(world.cib).includes("fail-count-")) return undefined;
  world.nowEpochSeconds += 3600;
  return "an hour passes";
};

/** Those that are common, or that seldom have an occasion, are listed more than once. */
const FAULTS: readonly Fault[] = [
  ...[lostNode, lostNode, lostCoordinator, lostQuorum, failedMonitor, failedMonitor, failedMonitor],
  ...[failedOperation, failedOperation, failedOperation, standby, standby, maintenance, shutdown, disabled],
  ...[banOrMove, banOrMove, changedParameter, removedService, addedResource],
  ...[returningNode, revokedTicket, lostGateway, expiry].flatMap((fault) => Array.from({ length: 6 }, () => fault)),
];
