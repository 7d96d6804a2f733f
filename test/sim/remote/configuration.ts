// What remote nodes add to the configuration of a simulated cluster.

import { type Element, element } from "../../../runtime/kernel/cib/element.ts";
import type { Random } from "../../../runtime/sim/random.ts";
import { operation, pairs } from "../elements.ts";
import {
  ANCHOR,
  GUEST,
  GUEST_MACHINE,
  nodesWithResidents,
  type RemoteDials,
  remoteAndGuestNames,
  remoteNames,
  residentOf,
} from "./dials.ts";

const DUMMY = { class: "ocf", provider: "systole", type: "dummy" } as const;

export interface RemoteSections {
  readonly nodes: readonly Element[];
  readonly resources: readonly Element[];
  readonly constraints: readonly Element[];
}

export function connection(name: string, dials: RemoteDials): Element {
  const { silenceSeconds, reconnectSeconds, allowsMigration, hasDrills } = dials;
  const meta = {
    ...(!allowsMigration && { "allow-migrate": "false" }),
    ...(hasDrills && { "resource-stickiness": "1" }),
  };
  const parameters = { server: name, ...(reconnectSeconds > 0 && { reconnect_interval: `${reconnectSeconds}s` }) };

  return element("primitive", { id: name, class: "ocf", provider: "pacemaker", type: "remote" }, [
    ...(Object.keys(meta).length === 0 ? [] : [pairs("meta_attributes", `${name}-meta`, meta)]),
    pairs("instance_attributes", `${name}-parameters`, parameters),
    element("operations", {}, [
      operation(name, "monitor", 5, `${silenceSeconds}s`),
      operation(name, "start", 0, "15s"),
      operation(name, "stop", 0, "15s"),
      operation(name, "migrate_to", 0, "15s"),
      operation(name, "migrate_from", 0, "15s"),
    ]),
  ]);
}

export function dummy(id: string, more: readonly Element[] = []): Element {
  const operations = [
    operation(id, "monitor", 10, "5s"),
    operation(id, "start", 0, "10s"),
    operation(id, "stop", 0, "10s"),
  ];
  return element("primitive", { id, ...DUMMY }, [...more, element("operations", {}, operations)]);
}

function location(rsc: string, node: string, score: string, role?: string): Element {
  return element("rsc_location", { id: `${rsc}-on-${node}`, rsc, node, score, role });
}

/** `drawn`: the resources that a remote node may attract. */
export function remoteSections(
  dials: RemoteDials,
  members: readonly string[],
  drawn: { readonly plain: readonly string[]; readonly promotable: string },
  random: Random,
): RemoteSections {
  const names = remoteAndGuestNames(dials);
  const [first = "", ...others] = names;
  const guestMeta = { "remote-node": GUEST, "remote-connect-timeout": "20s", "resource-stickiness": "1000" };

  return {
    nodes: names.map((name) => element("node", { id: name, uname: name, type: "remote" })),
    resources: [
      ...remoteNames(dials).map((name) => connection(name, dials)),
      ...(dials.hasGuest ? [dummy(GUEST_MACHINE, [pairs("meta_attributes", `${GUEST_MACHINE}-meta`, guestMeta)])] : []),
      dummy(ANCHOR),
      ...nodesWithResidents(dials).map((name) => dummy(residentOf(name))),
    ],
    constraints: [
      location(ANCHOR, first, "INFINITY"),
      ...nodesWithResidents(dials).map((name) => location(residentOf(name), name, "1000")),
      ...[...members, ...others].map((name) => location(ANCHOR, name, "-INFINITY")),
      ...(dials.hasGuest ? remoteNames(dials).map((name) => location(GUEST_MACHINE, name, "-INFINITY")) : []),
      ...drawn.plain.filter(() => random.chance(0.6)).map((id) => location(id, random.pick(names), "300")),
      ...names.map((name) => location(drawn.promotable, name, `${random.integer(1, 200)}`, "Promoted")),
    ],
  };
}
