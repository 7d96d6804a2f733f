// Reasons that lie in a node: why it is unavailable, and why it is fenced.

import { formatScore } from "../../../../model/values/score.ts";
import { compareNames } from "../../../../model/values/text.ts";
import type { Cluster } from "../../compile/cluster.ts";
import type { Distrust, Instance, Node } from "../../observe/state.ts";
import type { Unavailability } from "../../place/placement.ts";
import type { Reason } from "../../result.ts";
import { cause } from "./cause.ts";
import { nodeAttributeElement, withElement } from "./elements.ts";
import { asSubject, named, type Phrase, phrase } from "./phrase.ts";

export function unavailableReason(cluster: Cluster, node: Node, state: Unavailability): Reason {
  const is = asSubject(node, "is", "are");
  const reason = (code: string, text: Phrase): Reason => cause(code, text, { node });
  const byAttribute = (code: string, attribute: string): Reason =>
    withElement(reason(code, phrase`${is} in ${attribute}`), nodeAttributeElement(cluster, node, attribute));

  switch (state) {
    case "unclean":
      return reason(
        "node-unclean",
        phrase`${asSubject(node, "is unclean, and has", "are unclean, and have")} to be fenced`,
      );
    case "pending":
      return reason("node-pending", phrase`${is} still joining the cluster`);
    case "maintenance":
      return byAttribute("node-maintenance", "maintenance");
    case "standby":
      if (node.standby === "attribute") return byAttribute("node-standby", "standby");
      return reason("node-fail-standby", phrase`a failure with on-fail=standby put ${named(node)} in standby`);
    case "leaving":
      return node.kind === "member" ? reason("node-shutdown", phrase`${is} shutting down`) : unlinked(cluster, node);
    case "offline":
    case "host-stopped":
      return node.presence === "online" ? unlinked(cluster, node) : reason("node-offline", phrase`${is} offline`);
  }
}

function unlinked({ links }: Cluster, node: Node): Reason {
  const text = phrase`${asSubject(node, "is", "are")} unavailable, as its connection is to be stopped`;
  return cause("node-offline", text, { node, resource: links.get(node)?.connection.id });
}

/** Why the connection of a remote node is not started. */
export function leavingRemoteReason(node: Node): Reason {
  if (node.presence === "online") return cause("node-shutdown", `the node ${node.name} is shutting down`, { node });

  const state = node.fenced ? "was fenced" : "was shut down";
  return cause("node-offline", `the node ${node.name} ${state}, and its daemon has not answered since`, { node });
}

export function healthReason(cluster: Cluster, node: Node, score: number): Reason {
  const names = [...node.attributes.keys()].filter((name) => name.startsWith("#health")).sort(compareNames);
  const values = names.map((name) => `${name}=${node.attributes.get(name)}`);
  const strategy = `node-health-strategy ${cluster.definitions.properties.healthStrategy}`;
  const details = values.length === 0 ? strategy : `${strategy}: ${values.join(", ")}`;

  const element = names.map((name) => nodeAttributeElement(cluster, node, name)).find(Boolean);
  const text = phrase`the health of ${named(node)} counts ${formatScore(score)} (${details})`;
  return cause("node-health", text, { node, score, element });
}

type Wording = readonly [code: string, text: (node: string, resource: string) => string | Phrase];

const DISTRUSTS: Readonly<Record<Distrust["kind"], Wording>> = {
  lost: ["node-lost", (node) => `${node} was lost and may still run resources`],
  "manager-lost": ["manager-lost", (node) => `the cluster manager on ${node} no longer answers`],
  "never-seen": ["node-unseen", (node) => `${node} was never seen, so its state is unknown`],
  refused: ["node-banned", (node) => `${node} is not allowed to join this cluster`],
  requested: ["requested", (node) => `fencing of ${node} was requested`],
  "pending-too-long": ["join-timeout", (node) => `${node} did not finish joining in time (node-pending-timeout)`],
  "no-quorum": ["no-quorum", () => "this partition has no quorum (no-quorum-policy fence)"],
  "connection-lost": ["remote-lost", (name) => phrase`the connection to ${named({ name })} cannot be restored`],
  "host-failed": ["guest-failed", (node, host) => `${host}, in which ${node} runs, failed or was lost`],
  "still-active": ["active-on-lost-node", (node, id) => `${id} may still run on ${node}, which cannot be reached`],
  "failed-operation": [
    "resource-failed",
    (node, id) => `${id} failed on ${node} in a way that calls for fencing (a failed stop, or on-fail=fence)`,
  ],
  "ticket-lost": ["ticket", (node) => `a ticket was lost (loss-policy fence) while its resource ran on ${node}`],
};

export function distrustReason({ links }: Cluster, node: Node, distrust: Distrust): Reason {
  // A guest is fenced through its host, whatever has failed.
  const host = links.get(node)?.host;
  const [code, text] = DISTRUSTS[host === undefined ? distrust.kind : "host-failed"];
  const resource = (host ?? ("instance" in distrust ? distrust.instance : undefined))?.id;
  return cause(code, text(node.name, resource ?? ""), { node, resource });
}

/** Why a remote node whose connection gets no member is fenced. */
export function unconnectedReason(cluster: Cluster, node: Node, connection: Instance): Reason {
  if (node.state !== undefined) return distrustReason(cluster, node, { kind: "connection-lost", instance: connection });

  const isDisabled = connection.primitive.settings.roleLimit === "Stopped";
  const obstacle = isDisabled ? "its connection is disabled" : "no member can connect to it";
  const text = `the state of ${node.name} has been unknown since the cluster started, and ${obstacle}`;
  return cause("remote-lost", text, { node, resource: connection.id });
}
