// Tests which changes of attributes and records by agents cause a new plan.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { Cluster } from "./cluster.ts";

const OPTIONS = `<crm_config><cluster_property_set id="systole-cluster"><nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>`;
const CLONE = `<clone id="c"><meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/><nvpair id="m2" name="notify" value="true"/></meta_attributes><primitive id="db" class="ocf" provider="systole" type="stateful"/></clone>`;
const WEB = `<primitive id="web" class="ocf" provider="systole" type="dummy"/>`;

function running(resources: string, constraints = ""): Cluster {
  const cluster = new Cluster(
    3,
    `${OPTIONS}<resources>${resources}</resources><constraints>${constraints}</constraints>`,
  );
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(3000);
  return cluster;
}

function set(cluster: Cluster, node: number, name: string, value: string | null): void {
  cluster.input(node, { type: "attribute", name, value });
}

describe("a report, a replication attribute or a shared record", () => {
  it("aborts no transition when it is set, changed or removed", () => {
    const cluster = running(CLONE);
    cluster.agentMs.set("promote db", 10_000);
    set(cluster, 1, "master-db", "5");
    cluster.run(100);
    const plan = () => cluster.node(1).machine.transition?.number;
    const before = plan();
    assert.notEqual(before, undefined);
    for (const value of ["a", "b", null]) {
      for (const node of [1, 2]) {
        for (const name of ["systole-report-db", "replication-db"]) set(cluster, node, name, value);
      }
      cluster.run(100);
    }
    cluster.input(2, { type: "record-replace", id: "r", resource: "db", expected: undefined, value: "a" });
    cluster.run(100);
    assert.deepEqual([cluster.answers.get("r")?.outcome, plan()], ["done", before]);
    // An ordinary attribute does cause a new plan, even beside a passive one.
    set(cluster, 2, "replication-db", "c");
    set(cluster, 2, "pingd", "1");
    cluster.run(100);
    assert.notEqual(plan(), before);
  });

  for (const [subject, attribute] of [
    ['rsc="web"', "replication-web"],
    ['rsc-pattern="^(web)$"', "replication-%1"],
  ]) {
    it(`is acted on when a rule names ${attribute}`, () => {
      const rule = `<rule id="r" score="-INFINITY"><expression id="e" attribute="${attribute}" operation="not_defined"/></rule>`;
      const cluster = running(WEB, `<rsc_location id="l" ${subject}>${rule}</rsc_location>`);
      set(cluster, 3, "replication-web", "1");
      cluster.run(100);
      assert.deepEqual(cluster.where("web"), ["n3"]);
    });
  }
});

describe("a promotion score that changes in a pre-promote notification", () => {
  for (const changer of [1, 2, 3]) {
    for (const chosen of [1, 2]) {
      it(`on n${changer} decides who is promoted, when n${chosen} was planned`, () => {
        const cluster = running(CLONE);
        let isChanged = false;
        cluster.onAgentCall = (node, { id, verb }) => {
          if (verb !== "notify" || node !== `n${changer}` || isChanged) return undefined;
          isChanged = true;
          const value = changer === chosen ? "-INFINITY" : "1000";
          cluster.after(50, () => set(cluster, changer, "master-db", value));
          // The notification hangs, and returns at the very moment at which its node has the new score.
          cluster.beforeEffect = (on, effect) => {
            if (on !== changer || effect.type !== "cib" || !JSON.stringify(effect.cib).includes(`"value":"${value}"`))
              return false;
            cluster.beforeEffect = undefined;
            const outcome = { outcome: "done" } as const;
            cluster.after(0, () =>
              cluster.input(changer, { type: "plugin-outcome", kind: "resource-agent", id, outcome }),
            );
            return false;
          };
          return "hang";
        };
        set(cluster, chosen, "master-db", "5");
        cluster.run(3000);
        const promoted = cluster.actions.filter(({ action }) => action === "promote").map(({ node }) => node);
        assert.ok(isChanged);
        assert.deepEqual(promoted, changer === chosen ? [] : [`n${changer}`]);
      });
    }
  }
});
