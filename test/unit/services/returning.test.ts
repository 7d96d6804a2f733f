// Services that are found running again, after a cleanup or after `stop --keep-services` and a start, are not
// disturbed.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { keptStateOf } from "../../../runtime/model/records/kept-state.ts";
import { transientAttribute } from "../../../runtime/services/attributes/edits.ts";
import { Cluster } from "./cluster.ts";

const primitive = (id: string) =>
  `<primitive id="${id}" class="ocf" provider="systole" type="dummy"><operations><op id="${id}-m" name="monitor" interval="10s"/></operations></primitive>`;

const CONFIGURATION = `<crm_config><cluster_property_set id="o"><nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>
<resources><clone id="c"><meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/><nvpair id="m2" name="notify" value="true"/></meta_attributes>${primitive("db")}</clone>
${primitive("vip")}${primitive("web")}${primitive("other")}</resources>
<constraints><rsc_colocation id="with" rsc="vip" with-rsc="c" with-rsc-role="Promoted" score="INFINITY"/>
<rsc_location id="l" rsc="web"><rule id="r" score="-INFINITY"><expression id="e" attribute="pingd" operation="not_defined"/></rule></rsc_location>
<rsc_location id="l2" rsc="other"><rule id="r2" score="-INFINITY"><expression id="e2" attribute="other" operation="not_defined"/></rule></rsc_location></constraints>`;

class Rig extends Cluster {
  readonly ids: number[];
  readonly home: number;

  /**
   * The promoted `db`, `vip` and `web` run on the node `home`. `web` needs the attribute pingd, and the resource
   * `other` the attribute of that name.
   */
  constructor(count: number, home: number, configuration = CONFIGURATION) {
    super(count, configuration);
    this.ids = this.nodes.map(({ id }) => id);
    this.home = home;
    this.start(...this.ids);
    this.view(this.ids);
    this.run(1000);
    this.set(home, "master-db", "10");
    this.set(home, "pingd", "1");
    this.run(1000);
    assert.deepEqual([this.where("vip"), this.where("web")], [[`n${home}`], [`n${home}`]]);
  }

  set(node: number, name: string, value: string | null): void {
    this.input(node, { type: "attribute", name, value });
  }

  attribute(name: string): string | undefined {
    return transientAttribute(this.node(this.home).machine.cib, `${this.home}`, name);
  }

  stopKeepingServices(): void {
    this.set(this.home, "maintenance", "true");
    this.run(100);
    this.input(this.home, { type: "shutdown" });
    this.run(5000);
    assert.equal(this.node(this.home).exit?.code, 0);
    const others = this.ids.filter((id) => id !== this.home);
    if (others.length > 0) this.view(others, "left");
    this.run(1000);
    this.actions.length = 0;
  }

  deleteWeb(): void {
    const edits = [
      { edit: "delete", path: [{ name: "configuration" }, { name: "constraints" }, { name: "rsc_location", id: "l" }] },
      { edit: "delete", path: [{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "web" }] },
    ] as const;
    this.input(1, { type: "change", request: { id: "delete", who: "test", why: "", edits } });
    this.run(1000);
  }

  /** The verbs that have changed `web`. */
  get doneToWeb(): string[] {
    return this.actions.filter(({ resource }) => resource === "web").map(({ action }) => action);
  }

  comeBack(): void {
    this.start(this.home);
    this.view(this.ids);
  }
}

describe("a cleanup of all resources", () => {
  for (const slow of ["db", "vip"]) {
    it(`disturbs nothing while the probe of ${slow} is slow`, () => {
      const rig = new Rig(3, 2);
      rig.actions.length = 0;
      rig.agentMs.set(`monitor ${slow}`, 3000);
      rig.input(1, { type: "request", request: { id: "cleanup", request: "cleanup", who: "test" } });
      rig.run(10_000);
      assert.deepEqual([rig.answers.get("cleanup")?.outcome, rig.actions], ["done", []]);
    });
  }
});

describe("a node that has left its services running", () => {
  for (const [count, home] of [
    [3, 1],
    [3, 2],
    [1, 1],
  ] as const) {
    for (const slow of ["db", "vip", "web"]) {
      it(`returns as n${home} of ${count} with its attributes, and nothing is done while the probe of ${slow} is slow`, () => {
        const rig = new Rig(count, home);
        rig.stopKeepingServices();
        rig.agentMs.set(`monitor ${slow}`, 3000);
        rig.comeBack();
        rig.run(20_000);
        assert.deepEqual(rig.actions, []);
        assert.deepEqual(
          ["pingd", "master-db", "maintenance", "shutdown"].map((name) => rig.attribute(name)),
          ["1", "10", undefined, undefined],
        );
        assert.equal(keptStateOf(rig.node(home).machine.cib, `${rig.home}`), undefined);
        rig.set(home, "pingd", null);
        rig.run(10_000);
        assert.deepEqual(rig.where("web"), []);
      });
    }
  }

  it("is not promoted by a score that its probe takes back", () => {
    const rig = new Rig(3, 2);
    rig.stopKeepingServices();
    rig.node(2).services.set("db", "running");
    rig.onAgentCall = (node, { resource }) => {
      if (node === "n2" && resource.id === "db") rig.after(0, () => rig.set(2, "master-db", null));
      return undefined;
    };
    rig.comeBack();
    rig.run(5000);
    assert.deepEqual([rig.attribute("master-db"), rig.whenDone({ action: "promote" })], [undefined, undefined]);
  });

  it("holds up nothing unrelated on other nodes", () => {
    const rig = new Rig(3, 2);
    rig.stopKeepingServices();
    rig.agentMs.set("monitor db", 10_000);
    rig.comeBack();
    rig.set(3, "other", "1");
    rig.run(1000);
    assert.deepEqual(rig.where("other"), ["n3"]);
  });

  it("has no attributes after a reboot", () => {
    const rig = new Rig(3, 2);
    rig.stopKeepingServices();
    rig.kill(2);
    rig.boot(2);
    rig.view(rig.ids);
    rig.run(5000);
    assert.deepEqual([rig.attribute("master-db"), rig.where("db")], [undefined, ["n1", "n2", "n3"]]);
    assert.equal(keptStateOf(rig.node(1).machine.cib, `${rig.home}`), undefined);
  });
});

describe("a service that is deleted while its node is away", () => {
  const withProperty = (name: string) =>
    CONFIGURATION.replace("</cluster_property_set>", `<nvpair id="p" name="${name}" value="false"/>$&`);

  for (const [name, configuration, done] of [
    ["is stopped when the node returns", CONFIGURATION, ["stop"]],
    ["is stopped where probes are disabled", withProperty("enable-startup-probes"), ["stop"]],
    ["runs on where orphans are not stopped", withProperty("stop-orphan-resources"), []],
  ] as const) {
    it(name, () => {
      const rig = new Rig(3, 2, configuration);
      rig.stopKeepingServices();
      rig.deleteWeb();
      rig.comeBack();
      rig.run(20_000);
      assert.deepEqual([rig.doneToWeb, rig.actions.length], [done, done.length]);
      assert.equal(rig.xml(1).includes('<lrm_resource id="web"'), done.length === 0);
      assert.equal(keptStateOf(rig.node(1).machine.cib, "2"), undefined);
    });
  }

  it("is stopped after a restart of all nodes", () => {
    const rig = new Rig(3, 2);
    rig.stopKeepingServices();
    rig.deleteWeb();
    rig.start(...rig.ids);
    rig.view(rig.ids);
    rig.run(20_000);
    assert.deepEqual([rig.doneToWeb, rig.where("web")], [["stop"], []]);
  });
});

describe("a service that a probe finds with earlier parameters", () => {
  /**
   * Makes the probes of web on n2 report that it runs with these earlier parameters, as the plugin host would, until
   * web is stopped or reloaded.
   */
  function startedWith(rig: Rig, parameters: Record<string, string>, notes = {}): void {
    rig.onAgentCall = (node, { resource, verb, intervalMs }) => {
      const isProbe = node === "n2" && resource.id === "web" && verb === "monitor" && intervalMs === 0;
      if (!isProbe || rig.doneToWeb.length > 0) return undefined;
      return { outcome: "state", state: "failed", outdated: { parameters, state: "running" }, notes };
    };
  }

  for (const [notes, done] of [
    [{}, ["stop", "start"]],
    // No parameter needs a restart, so a reload is enough.
    [{ restart: [] }, ["reload"]],
  ] as const) {
    it(`gets the change by ${done.join(" and ")} when its node returns, without a failure`, () => {
      const rig = new Rig(3, 2);
      rig.stopKeepingServices();
      startedWith(rig, { p: "old" }, notes);
      rig.comeBack();
      rig.run(20_000);
      assert.deepEqual([rig.doneToWeb, rig.actions.length], [done, done.length]);
      assert.equal(rig.whenEvent({ code: "monitor-failed" }), undefined);
    });
  }

  it("is not disturbed by a cleanup if only its start operation has set them", () => {
    const start = `<op id="s" name="start" interval="0"><instance_attributes id="s1"><nvpair id="s2" name="p" value="old"/></instance_attributes></op>`;
    const rig = new Rig(3, 2, CONFIGURATION.replace('<op id="web-m"', `${start}$&`));
    rig.actions.length = 0;
    startedWith(rig, { p: "old" });
    rig.input(1, { type: "request", request: { id: "cleanup", request: "cleanup", who: "test" } });
    rig.run(10_000);
    assert.deepEqual(rig.actions, []);
  });
});

it("a dampened attribute that is pending at the stop is kept", () => {
  const rig = new Rig(3, 2);
  rig.input(2, { type: "attribute", name: "pingd", value: "2", dampeningMs: 60_000 });
  rig.stopKeepingServices();
  rig.comeBack();
  rig.run(1000);
  assert.equal(rig.attribute("pingd"), "2");
});
