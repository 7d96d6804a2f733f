// What the options of a guest's machine do to the plan for its connection.

import { refusalOf } from "../../../runtime/api/remote/write-policy.ts";
import { runTransition } from "../../../runtime/formats/simulate/run-transition.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { standbyEdits } from "../../../runtime/model/edits/cluster.ts";
import { orThrow } from "../../../runtime/os/errors.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { schedule } from "../../../runtime/services/scheduler/schedule.ts";
import { member, pairs, power, remoteCib, resource } from "../model/status/remote-cibs.ts";
import type { Values } from "./configuration.ts";
import type { Scenario, Scenarios } from "./scenario.ts";

const OPTIONS = { nowEpochSeconds: 1, md5Hex, failures: [], startFailureFatal: true };

function cibWith(meta: Values): Element {
  const resources = [power("n1 n2 n3"), resource("vm", pairs("meta_attributes", "vm-meta", meta))];
  const constraints = '<rsc_location id="vm-on-n1" rsc="vm" node="n1" score="100"/>';
  return remoteCib({ resources, constraints, states: [member(1), member(2), member(3)] });
}

function connectionActions(cib: Element) {
  const actions = schedule(cib, OPTIONS).graph.synapses.map(({ action }) => action);
  return actions.filter(({ kind, primitive }) => kind === "resource" && primitive?.type === "remote");
}

function startAttribute(name: string): Scenario["run"] {
  return (meta) => {
    const start = connectionActions(cibWith({ "remote-node": "g1", ...meta })).find((one) => one.operation === "start");
    return start?.attributes[name] ?? "none";
  };
}

/** Whether the connection migrates with its machine. */
function migration(meta: Values): string {
  const step = (cib: Element) => runTransition(cib, schedule(cib, OPTIONS).graph, OPTIONS).cib;
  const running = step(step(cibWith({ "remote-node": "g1", "allow-migrate": "true", ...meta })));
  const edited = applyEdits(running, orThrow(standbyEdits(running, "n1")).edits);
  return edited.ok && connectionActions(edited.cib).some((one) => one.operation === "migrate_to")
    ? "migrates"
    : "restarts";
}

/** Where a bundle's resource is promoted, if only n2 has a score for it. */
function promotion(meta: Values): string {
  const inside = resource("db", pairs("meta_attributes", "db-meta", meta));
  const bundle = `<bundle id="box"><podman image="app" replicas="3" promoted-max="1"/><network control-port="3121"/>${inside}</bundle>`;
  const score = `<transient_attributes id="2">${pairs("instance_attributes", "status-2", { "master-db": "5" })}</transient_attributes>`;
  const states = [member(1), member(2).replace("</node_state>", `${score}$&`), member(3)];
  const cib = remoteCib({ resources: [power("n1 n2 n3"), bundle], constraints: "", states });

  const promote = schedule(cib, OPTIONS).graph.synapses.find(
    ({ action }) => action.kind === "resource" && action.operation === "promote",
  );
  return promote?.action.attributes["CRM_meta_physical_host"] ?? "none";
}

function propertyWrite(meta: Values): string {
  const refusal = refusalOf(
    cibWith(meta),
    { node: "r1", instance: "vm" },
    { node: undefined, name: "leader", value: "r1" },
  );
  return refusal === undefined ? "allowed" : "refused";
}

export const GUEST_SCENARIOS: Scenarios = {
  "container-attribute-target": { run: promotion, unset: "none", values: { host: "n2" } },
  "remote-node": {
    run: (meta) => connectionActions(cibWith(meta))[0]?.primitive?.id ?? "none",
    unset: "none",
    values: { g1: "g1" },
  },
  "remote-grants": { run: propertyWrite, unset: "refused", values: { "property:leader": "allowed" } },
  "remote-addr": { run: startAttribute("addr"), unset: "none", values: { "192.0.2.9": "192.0.2.9" } },
  "remote-port": { run: startAttribute("port"), unset: "none", values: { "4000": "4000" } },
  "remote-connect-timeout": { run: startAttribute("CRM_meta_timeout"), unset: "60000", values: { "5s": "5000" } },
  "remote-allow-migrate": { run: migration, unset: "restarts", values: { true: "migrates", false: "restarts" } },
};
