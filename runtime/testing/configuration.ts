// Builds the CIB for the services of a test cluster.

import { type Element, element } from "../kernel/cib/element.ts";
import type { ClusterSetup, Service } from "./types.ts";

/** Id of the fence device. */
const POWER = "power";

/** Defaults for timeouts that the agent does not suggest. */
const TIMEOUTS = { monitor: "20s", start: "20s", stop: "20s", promote: "20s", demote: "20s" } as const;

/** The top-level resource of a service: a promotable one is inside a clone. */
export function topLevelId(id: string, { promotable }: Service): string {
  return promotable === true ? `${id}-clone` : id;
}

function pairs(tag: string, id: string, values: Readonly<Record<string, unknown>>): Element {
  const list = Object.entries(values).map(([name, value]) =>
    element("nvpair", { id: `${id}-${name}`, name, value: Array.isArray(value) ? value.join(" ") : String(value) }),
  );
  return element(tag, { id }, list);
}

function operations(id: string, { agent, promotable }: Service): Element {
  const timeouts = { ...TIMEOUTS, ...agent.spec.timeouts };
  const operation = (name: keyof typeof TIMEOUTS, interval: string, role?: string): Element => {
    const attributes = { id: `${id}-${name}-${interval}`, name, interval, timeout: timeouts[name] };
    return element("op", role === undefined ? attributes : { ...attributes, role });
  };
  const changes = (["start", "stop", "promote", "demote"] as const).map((name) => operation(name, "0s"));
  const monitors =
    promotable === true
      ? [operation("monitor", "10s", "Promoted"), operation("monitor", "11s", "Unpromoted")]
      : [operation("monitor", "10s")];
  return element("operations", {}, [...monitors, ...changes]);
}

function resource(id: string, service: Service): Element {
  const { agent, parameters = {}, promotable } = service;
  const primitive = element("primitive", { id, class: "ocf", provider: "systole", type: agent.spec.name }, [
    pairs("instance_attributes", `${id}-parameters`, parameters),
    operations(id, service),
  ]);
  if (promotable !== true) return primitive;
  const clone = topLevelId(id, service);
  return element("clone", { id: clone }, [
    pairs("meta_attributes", `${clone}-meta`, { promotable: "true", interleave: "true", ...agent.spec.cloneMeta }),
    primitive,
  ]);
}

function connection(id: string): Element {
  const monitor = element("op", { id: `${id}-monitor`, name: "monitor", interval: "10s", timeout: "10s" });
  return element("primitive", { id, class: "ocf", provider: "pacemaker", type: "remote" }, [
    element("operations", {}, [monitor]),
  ]);
}

function constraintsOf(id: string, service: Service, resources: Readonly<Record<string, Service>>): Element[] {
  const rsc = topLevelId(id, service);
  const list: Element[] = [];
  const { prefers, after } = service;
  if (prefers !== undefined) {
    const role = service.promotable === true ? { role: "Promoted" } : {};
    list.push(element("rsc_location", { id: `${id}-prefers`, rsc, node: prefers, score: "100", ...role }));
  }

  for (const [other, isColocated] of [
    [service.with, true],
    [after, false],
  ] as const) {
    const found = other === undefined ? undefined : resources[other];
    if (other === undefined) continue;
    if (found === undefined) throw new Error(`${id} names ${other}, which is none of the resources.`);

    const otherId = topLevelId(other, found);
    const isPromoted = found.promotable === true;
    if (isColocated) {
      const role = isPromoted ? { "with-rsc-role": "Promoted" } : {};
      const place = { id: `${id}-with-${other}`, rsc, "with-rsc": otherId, score: "INFINITY", ...role };
      list.push(element("rsc_colocation", place));
    }
    const action = isPromoted ? { "first-action": "promote", "then-action": "start" } : {};
    // biome-ignore lint/suspicious/noThenProperty: the attribute's name in Pacemaker
    list.push(element("rsc_order", { id: `${id}-after-${other}`, first: otherId, then: rsc, ...action }));
  }

  return list;
}

function alertsOf(alerts: NonNullable<ClusterSetup["alerts"]>): Element[] {
  const list = Object.entries(alerts).map(([id, { sink }]) =>
    element("alert", { id, path: `systole:${sink.spec.name}` }),
  );
  return list.length === 0 ? [] : [element("alerts", {}, list)];
}

/** The initial CIB. */
export function initialCib(
  { resources, fencing, alerts = {}, remoteNodes = [] }: ClusterSetup,
  nodes: readonly { id: number; name: string }[],
): Element {
  const options = pairs("cluster_property_set", "options", { "stonith-enabled": true, "stonith-action": "off" });
  const names = [...nodes.map(({ name }) => name), ...remoteNodes].join(" ");
  const type = fencing === "watchdog" ? "systole:watchdog" : `systole:${fencing?.device.spec.name ?? "power"}`;
  const device = element("primitive", { id: POWER, class: "stonith", type }, [
    pairs("instance_attributes", `${POWER}-parameters`, { pcmk_host_list: names }),
  ]);

  const services = Object.entries(resources);
  const configuration = element("configuration", {}, [
    element("crm_config", {}, [options]),
    nodesSection(nodes),
    element("resources", {}, [
      device,
      ...remoteNodes.map(connection),
      ...services.map(([id, service]) => resource(id, service)),
    ]),
    element(
      "constraints",
      {},
      services.flatMap(([id, service]) => constraintsOf(id, service, resources)),
    ),
    ...alertsOf(alerts),
  ]);

  return cibWith(configuration);
}

export function nodesSection(nodes: readonly { id: number; name: string }[]): Element {
  const list = nodes.map(({ id, name }) => element("node", { id: `${id}`, uname: name }));
  return element("nodes", {}, list);
}

export function cibWith(configuration: Element): Element {
  const version = { admin_epoch: "0", epoch: "1", num_updates: "0", "validate-with": "pacemaker-3.9" };
  return element("cib", version, [configuration, element("status")]);
}
