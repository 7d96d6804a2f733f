// The configuration of an unattended site. Every property, timeout and option has its default.

import { type Element, element } from "../../../../runtime/kernel/cib/element.ts";
import { INITIAL_STICKINESS } from "../../../../runtime/model/as-code/unmentioned.ts";
import { FAILURES_ONLY, PROBLEMS } from "../../../../runtime/model/edits/alert-kinds.ts";
import type { Random } from "../../../../runtime/sim/random.ts";
import {
  CLONE,
  CLONED,
  clusterManagedProperties,
  fenceDevice,
  GROUP,
  GROUP_MEMBERS,
  PROMOTABLE_CLONE,
} from "../../configuration.ts";
import { pairs } from "../../elements.ts";
import { ANCHOR } from "../../remote/dials.ts";
import { agentsFor, PROMOTABLE, parametersElement } from "../../resources/definitions.ts";
import type { World } from "../../world.ts";
import { FILE_SYSTEM, PRIMITIVES } from "./cases.ts";

const [DEPENDENT, PREREQUISITE, FRONT] = PRIMITIVES;
const [, GROUPED] = GROUP_MEMBERS;

/** The service that each service must run with. */
export const NEEDS: Readonly<Record<string, string>> = {
  [DEPENDENT]: PREREQUISITE,
  [FRONT]: CLONED,
  [FILE_SYSTEM]: PROMOTABLE,
  [GROUPED]: FILE_SYSTEM,
};

export function withPrerequisites(service: string): string[] {
  const needed = NEEDS[service];
  return [service, ...(needed === undefined ? [] : withPrerequisites(needed))];
}

function monitor(id: string, seconds: number, role?: string): Element {
  return element("op", { id: `${id}-monitor-${seconds}`, name: "monitor", interval: `${seconds}s`, role });
}

function primitive(id: string, random: Random, monitors = [monitor(id, 10)]): Element {
  const children = [element("operations", {}, monitors), parametersElement(id, 1)];
  return element("primitive", { id, ...random.pick(agentsFor(id)) }, children);
}

function native(id: string, type: string, parameters: Readonly<Record<string, string>>, provider = "systole"): Element {
  return element("primitive", { id, class: "ocf", provider, type }, [
    pairs("instance_attributes", `${id}-parameters`, parameters),
    element("operations", {}, [monitor(id, 10)]),
  ]);
}

function resources({ dials, remotes }: World, random: Random): Element[] {
  const roles = [monitor(PROMOTABLE, 10, "Promoted"), monitor(PROMOTABLE, 11, "Unpromoted")];
  const fileSystem = native(FILE_SYSTEM, "filesystem", { device: "/dev/shop", directory: "/srv/shop", type: "ext4" });
  return [
    fenceDevice(dials),
    ...PRIMITIVES.map((id) => primitive(id, random)),
    element("group", { id: GROUP }, [fileSystem, primitive(GROUPED, random)]),
    element("clone", { id: CLONE }, [primitive(CLONED, random)]),
    element("clone", { id: PROMOTABLE_CLONE }, [
      pairs("meta_attributes", `${PROMOTABLE_CLONE}-meta`, { promotable: "true" }),
      primitive(PROMOTABLE, random, roles),
    ]),
    ...remotes.flatMap(({ name }) => [
      native(name, "remote", { server: name }, "pacemaker"),
      primitive(ANCHOR, random),
    ]),
  ];
}

function order(first: string, then: string, action = "start"): Element {
  return element("rsc_order", {
    id: `${first}-before-${then}`,
    first,
    then,
    "first-action": action,
    "then-action": "start",
  });
}

function colocation(rsc: string, other: string, role?: string): Element {
  const id = `${rsc}-with-${other}`;
  return element("rsc_colocation", { id, rsc, "with-rsc": other, "with-rsc-role": role, score: "INFINITY" });
}

function constraints({ names, remotes }: World, random: Random): Element[] {
  const location = (rsc: string, node: string, score: string, role?: string) =>
    element("rsc_location", { id: `${rsc}-on-${node}`, rsc, node, score, role });
  return [
    colocation(DEPENDENT, PREREQUISITE),
    order(PREREQUISITE, DEPENDENT),
    colocation(FRONT, CLONE),
    colocation(GROUP, PROMOTABLE_CLONE, "Promoted"),
    order(PROMOTABLE_CLONE, GROUP, "promote"),
    ...(random.chance(0.3) ? [location(PREREQUISITE, random.pick(names).name, "50")] : []),
    // No simulated agent sets a promotion score, so the constraints do.
    ...names.map(({ name }) => location(PROMOTABLE_CLONE, name, "10", "Promoted")),
    ...(remotes.length > 0 ? names.map(({ name }) => location(ANCHOR, name, "-INFINITY")) : []),
  ];
}

/** `cib`: that of the new cluster. */
export function siteConfiguration(world: World, cib: Element, random: Random): Element {
  const members = world.names.map(({ id, name }) => element("node", { id: `${id}`, uname: name }));
  const remotes = world.remotes.map(({ name }) => element("node", { id: name, uname: name, type: "remote" }));
  const pager = element("alert", { id: "pager", path: "systole:webhook" }, [
    pairs("meta_attributes", "pager-meta", { [FAILURES_ONLY]: "true" }),
    element("recipient", { id: "pager-recipient", value: "http://192.0.2.1/alerts" }),
  ]);
  const desk = element("alert", { id: "desk", path: "systole:webhook" }, [
    pairs("meta_attributes", "desk-meta", { [PROBLEMS]: "true" }),
    element("recipient", { id: "desk-recipient", value: "http://192.0.2.1/problems" }),
  ]);
  const defaults = pairs("meta_attributes", "defaults", { [INITIAL_STICKINESS.name]: INITIAL_STICKINESS.value });

  return element("configuration", {}, [
    element("crm_config", {}, clusterManagedProperties(cib)),
    element("nodes", {}, [...members, ...remotes]),
    element("resources", {}, resources(world, random)),
    element("constraints", {}, constraints(world, random)),
    element("rsc_defaults", {}, [defaults]),
    element("alerts", {}, [pager, desk]),
  ]);
}
