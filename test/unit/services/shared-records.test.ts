// Tests the shared record of a resource: one value for all its instances, which agents replace by compare-and-swap.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views. `kill` cuts a node's
// power, whereas after `silence` its services keep running.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { childNamed } from "../../../runtime/kernel/cib/element.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { undoEdits } from "../../../runtime/model/edits/undo.ts";
import { sharedRecord } from "../../../runtime/model/records/shared-record.ts";
import { RECORD_DIFFERS, REPLACE_TIMEOUT_MS, SharedRecords } from "../../../runtime/services/shared-records.ts";
import { Cluster } from "./cluster.ts";

const CONFIGURATION = `<crm_config><cluster_property_set id="options"><nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes/><resources><primitive id="db" class="ocf" provider="systole" type="dummy"/></resources><constraints/>`;

function running(): Cluster {
  const cluster = new Cluster(3, CONFIGURATION);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(1000);
  return cluster;
}

/**
 * Asks on this node to replace `expected` with `value`. Returns a function that reads the outcome, or the code of the
 * refusal.
 */
function replace(
  cluster: Cluster,
  node: number,
  expected: string | undefined,
  value: string,
): () => string | undefined {
  const id = `${node} ${expected} ${value} ${cluster.nowMs}`;
  cluster.input(node, { type: "record-replace", id, resource: `db:${node}`, expected, value });
  return () => {
    const answer = cluster.answers.get(id);
    return answer?.outcome === "refused" ? answer.code : answer?.outcome;
  };
}

function change(cluster: Cluster, edits: readonly CibEdit[]): void {
  const id = `change ${cluster.nowMs}`;
  cluster.input(1, { type: "change", request: { id, edits, who: "test", why: "test" } });
}

/** An edit that has nothing to do with the record. */
const note = (value: string): CibEdit => ({
  edit: "set",
  path: [{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "db" }],
  attributes: { description: value },
});
const recordOn = (cluster: Cluster, node: number) => sharedRecord(cluster.node(node).machine.cib, "db");

describe("the shared record", () => {
  it("names the remote node as its author, not the member that relays the request", () => {
    const authors: string[] = [];
    const { machine: kernel } = running().node(1);
    const records = new SharedRecords({
      nodeName: "n1",
      kernel,
      change: ({ who }) => authors.push(who),
      respond: () => {},
    });
    const wanted = { type: "record-replace", resource: "db", expected: undefined, value: "new" } as const;
    records.replace({ ...wanted, id: "own" }, 0);
    records.replace({ ...wanted, id: "relayed", remote: "r1" }, 0);
    assert.deepEqual(authors, ["agent on n1", "agent on r1"]);
  });

  it("takes one of several swaps at the same moment, and each loser knows the winner's value when it is answered", () => {
    const cluster = running();
    const seen: (string | undefined)[] = [];
    cluster.beforeEffect = (node, { type }) => {
      if (type === "request-answer") seen.push(recordOn(cluster, node));
      return false;
    };
    const answers = [2, 3, 1].map((node) => replace(cluster, node, undefined, `by ${node}`));
    cluster.run(100);
    assert.deepEqual(
      answers.map((answer) => answer()),
      [RECORD_DIFFERS, RECORD_DIFFERS, "done"],
    );
    assert.deepEqual(seen, ["by 1", "by 1", "by 1"]);
  });

  it("compares with what is committed, not with what this node has seen so far", () => {
    const cluster = running();
    replace(cluster, 1, undefined, "a");
    const answer = replace(cluster, 3, "a", "b");
    cluster.run(100);
    assert.deepEqual([answer(), recordOn(cluster, 2)], ["done", "b"]);
  });

  it("is written although the configuration changes at the same moment", () => {
    const cluster = running();
    change(cluster, [note("new")]);
    const answer = replace(cluster, 2, undefined, "");
    cluster.run(100);
    assert.deepEqual([answer(), recordOn(cluster, 3)], ["done", ""]);
  });

  it("is refused at once without quorum, and in time when the coordinator is silent", () => {
    const cluster = running();
    cluster.silence(1);
    const unanswered = replace(cluster, 2, undefined, "a");
    cluster.run(REPLACE_TIMEOUT_MS);
    assert.equal(unanswered(), "timeout");
    cluster.view([3]);
    cluster.run(100);
    assert.equal(replace(cluster, 3, undefined, "b")(), "no-quorum");
  });

  it("is written by the next coordinator when the first one dies", () => {
    const cluster = running();
    cluster.kill(1);
    const answer = replace(cluster, 3, undefined, "a");
    cluster.run(1000);
    cluster.view([2, 3]);
    cluster.run(1000);
    assert.deepEqual([answer(), recordOn(cluster, 2)], ["done", "a"]);
  });

  it("survives an undo, an older configuration, the deletion of the resource and a restart of all nodes", () => {
    const cluster = running();
    const cib = () => cluster.node(1).machine.cib;
    const settled = (act: () => unknown) => {
      act();
      cluster.run(1000);
      return cib();
    };
    const before = settled(() => replace(cluster, 2, undefined, "old"));
    const after = settled(() => change(cluster, [note("new")]));
    const now = settled(() => replace(cluster, 2, "old", "new"));
    const undo = undoEdits(2, { before, after, now });
    assert.ok("edits" in undo);
    settled(() => change(cluster, undo.edits));
    assert.doesNotMatch(cluster.xml(1), /description=/);
    settled(() => change(cluster, [{ edit: "replace-configuration", element: childNamed(before, "configuration")! }]));
    settled(() =>
      change(cluster, [
        {
          edit: "put",
          parent: [{ name: "configuration" }],
          element: { name: "resources", attributes: {}, children: [] },
        },
      ]),
    );
    assert.deepEqual(cluster.where("db"), []);
    cluster.start(1, 2, 3);
    settled(() => cluster.view([1, 2, 3]));
    assert.equal(recordOn(cluster, 3), "new");
  });
});
