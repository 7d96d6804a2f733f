// Tests conflicting configuration files: the node whose file disagrees with the others stays out, and the others
// continue. A scene is three kernels (cluster.ts), with the `self-terminate` effects that they emit.

import assert from "node:assert/strict";
import { test } from "node:test";
import { element } from "../../../runtime/kernel/cib/element.ts";
import type { KernelEffect, KernelMessage } from "../../../runtime/kernel/messages.ts";
import { findConflicts, type NodeList } from "../../../runtime/kernel/quorum/node-list-conflicts.ts";
import { Cluster } from "./cluster.ts";

/** The file of this node has the names of two nodes swapped. */
function swappedIn(file: number, one: number, other: number) {
  return (self: number, id: number) => {
    if (self !== file || (id !== one && id !== other)) return undefined;
    return `node${id === one ? other : one}`;
  };
}

interface Scene {
  readonly cluster: Cluster;
  readonly ends: Extract<KernelEffect, { type: "self-terminate" }>[];
}

function scene(nameIn: ReturnType<typeof swappedIn>, wire?: (message: KernelMessage) => KernelMessage): Scene {
  const cluster = new Cluster({ nodes: 3, nameIn, ...(wire === undefined ? {} : { wire }) });
  const ends: Scene["ends"] = [];
  cluster.onEffect = (_, effect) => {
    if (effect.type === "self-terminate") ends.push(effect);
  };
  for (const id of cluster.nodes.keys()) introduce(cluster, id);
  return { cluster, ends };
}

/** Gives the kernel its own node state, as the services do before each view. */
function introduce(cluster: Cluster, id: number): void {
  cluster.input(id, { type: "node-state", element: element("node_state", { id: `${id}`, uname: `node${id}` }) });
}

test("two names are swapped in one file: its node leaves before it takes part, and says which line is wrong", () => {
  for (const { file, staying } of [
    { file: 1, staying: [2, 3] },
    { file: 2, staying: [1, 3] },
    { file: 3, staying: [1, 2] },
  ]) {
    const { cluster, ends } = scene(swappedIn(file, 2, 3));
    cluster.view([1, 2, 3]);
    cluster.run(20);
    const up = [...cluster.nodes.values()].filter((node) => node.up).map((node) => node.id);
    assert.deepEqual(up, staying);
    assert.deepEqual(ends.length, 1);
    assert.equal(ends[0]?.leavesCleanly, true);
    assert.match(
      ends[0]?.text ?? "",
      /id 2 is node3 \(line 2 of node\.json\), but the files of node\d, node\d that id 2 is node2\./,
    );
    const [asked = 0] = up;
    assert.ok(cluster.node(asked).notes.some((note) => note.startsWith(`config-contradicts: `)));
    assert.ok(!cluster.node(file).standings.some((standing) => standing.established));
  }
});

test("nodes without a list report only their own name, which is compared", () => {
  const withoutList = (message: KernelMessage): KernelMessage => {
    if (message.type !== "state" || message.nodeState === undefined) return message;
    const { id, uname } = message.nodeState.attributes;
    return { ...message, nodeState: element("node_state", { id, uname }) };
  };
  const { cluster, ends } = scene(swappedIn(1, 2, 3), withoutList);
  cluster.view([1, 2, 3]);
  cluster.run(20);
  assert.equal(cluster.node(1).up, false);
  assert.equal(ends.length, 1);
});

function list(member: number, ...names: string[]): NodeList {
  return { member, runs: false, nodes: names.map((name) => ({ id: Number(name.slice(1)), name })) };
}

test("nodes that join a running cluster must match it, however many they are", () => {
  const renamed = [{ id: 1, name: "other" }];
  const lists = [
    { ...list(1, "n1"), runs: true },
    { ...list(2), nodes: renamed },
    { ...list(3), nodes: renamed },
  ];
  assert.deepEqual(
    findConflicts(lists).map(({ member, others }) => [member, others]),
    [
      [2, [1]],
      [3, [1]],
    ],
  );
});

test("an extra or missing node is no conflict", () => {
  assert.deepEqual(findConflicts([list(1, "n1", "n2"), list(2, "n1", "n2", "n3"), list(3, "n3")]), []);
  assert.deepEqual(findConflicts([]), []);
});
