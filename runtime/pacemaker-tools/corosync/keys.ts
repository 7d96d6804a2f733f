// The keys that corosync-cmapctl shows: the part of Corosync's configuration map that has a counterpart in Systole. The
// tuning parameters of Corosync's token protocol are left out.

import { compareText } from "../../model/values/text.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import { addressesOf, isConnected } from "./links.ts";

export interface Key {
  readonly name: string;
  readonly type: "str" | "u8" | "u32";
  readonly value: string | number;
}

const text = (name: string, value: string): Key => ({ name, type: "str", value });
const count = (name: string, value: number): Key => ({ name, type: "u32", value });
const flag = (name: string, isSet: boolean): Key => ({ name, type: "u8", value: Number(isSet) });
const sorted = (keys: readonly Key[]): Key[] => keys.toSorted((a, b) => compareText(a.name, b.name));

/** The map `icmap`. */
export function configurationKeys(report: StatusReport): Key[] {
  return sorted([...totemKeys(report), ...nodeKeys(report), ...quorumKeys(report), ...memberKeys(report)]);
}

/** The map `stats`. */
export function statisticsKeys(report: StatusReport): Key[] {
  const keys = report.transport.peers.flatMap((peer) =>
    peer.links.flatMap((_, link) => [
      flag(`stats.knet.node${peer.id}.link${link}.connected`, isConnected(report, peer, link)),
      flag(`stats.knet.node${peer.id}.link${link}.enabled`, true),
    ]),
  );
  return sorted(keys);
}

function totemKeys({ cluster, transport, detectionTimeoutMs }: StatusReport): Key[] {
  const tokens = ["totem.token", "runtime.config.totem.token"].flatMap((name) =>
    detectionTimeoutMs === undefined ? [] : [count(name, detectionTimeoutMs)],
  );
  return [
    text("totem.cluster_name", cluster),
    text("totem.transport", transport.name),
    count("totem.version", 2),
    ...tokens,
  ];
}

function nodeKeys(report: StatusReport): Key[] {
  return report.nodes.flatMap(({ id, name, votes }, position) => [
    ...(id === report.node.id ? [count("nodelist.local_node_pos", position)] : []),
    text(`nodelist.node.${position}.name`, name),
    count(`nodelist.node.${position}.nodeid`, id),
    count(`nodelist.node.${position}.quorum_votes`, votes),
    ...addressesOf(report, id).map((address, link) => text(`nodelist.node.${position}.ring${link}_addr`, address)),
  ]);
}

function quorumKeys({ node, quorum, standing, arbiter }: StatusReport): Key[] {
  const always = [text("quorum.provider", "systole"), count("runtime.votequorum.this_node_id", node.id)];
  if (quorum === undefined || standing === undefined) return always;

  const expectedVotes = standing.expectedVotes + (arbiter?.votes === true ? 1 : 0);
  // Corosync has a key only for an option that is set, and scripts test for its presence.
  const options = {
    two_node: quorum.twoNode,
    wait_for_all: quorum.waitForAll,
    auto_tie_breaker: quorum.autoTieBreaker,
  };
  return [
    ...always,
    ...Object.entries(options).flatMap(([name, isSet]) => (isSet ? [flag(`quorum.${name}`, true)] : [])),
    count("quorum.expected_votes", expectedVotes),
    count("runtime.votequorum.ev_barrier", expectedVotes),
    flag("runtime.votequorum.two_node", quorum.twoNode),
    ...(quorum.waitForAll ? [flag("runtime.votequorum.wait_for_all_status", !standing.quorate)] : []),
  ];
}

function memberKeys(report: StatusReport): Key[] {
  const members = new Set(report.standing?.view.members.map(({ id }) => id));
  return report.nodes.flatMap(({ id }) => {
    const addresses = addressesOf(report, id).map((address, link) => `r(${link}) ip(${address}) `);
    return [
      text(`runtime.members.${id}.ip`, addresses.join("")),
      text(`runtime.members.${id}.status`, members.has(id) ? "joined" : "left"),
    ];
  });
}
