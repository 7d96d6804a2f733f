// Tests whole clusters whose nodes keep start records: no change of the configuration, cleanup or restart leads to a
// second copy or a fence.
//
// Each node calls its agents through a real dispatcher, on a `Machine` (machine.ts). A service is identified by its
// agent and port: "script:1 n3" is the script's service with port 1, running on n3.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { SUCCESSORS } from "../../../../runtime/model/history/entries.ts";
import { Cluster } from "../cluster.ts";
import { Machine } from "./machine.ts";

const PLUGIN = `class="ocf" provider="systole" type="plugin"`;
const SCRIPT = `class="ocf" provider="lab" type="script"`;
const SETTLE_MS = 20_000;

function primitive(id: string, agent = SCRIPT, port = "1"): string {
  const parameters = `<instance_attributes id="${id}-a"><nvpair id="${id}-p" name="port" value="${port}"/></instance_attributes>`;
  return `<primitive id="${id}" ${agent}>${parameters}</primitive>`;
}

/** Resources prefer the node `home`. */
function configuration(resources: string, home: string, options: Readonly<Record<string, string>> = {}): string {
  const pairs = Object.entries(options).map(
    ([name, value]) => `<nvpair id="${name}" name="${name}" value="${value}"/>`,
  );
  const nodes = [1, 2, 3].map((id) => `<node id="${id}" uname="n${id}"/>`);
  return `<crm_config><cluster_property_set id="o">${pairs.join("")}</cluster_property_set></crm_config><nodes>${nodes.join("")}</nodes>
    <resources><primitive id="power" class="stonith" type="systole:dummy"/>${resources}</resources>
    <constraints><rsc_location id="home" rsc-pattern=".*" node="${home}" score="10"/>
    <rsc_location id="primary" rsc-pattern="^dbs$" node="${home}" score="10" role="Promoted"/></constraints>
    <rsc_defaults><meta_attributes id="d"><nvpair id="s" name="resource-stickiness" value="100"/></meta_attributes></rsc_defaults>`;
}

/**
 * Three nodes that have settled with this configuration. `done` lists the calls since then, and `actions` any fence.
 */
class Rig extends Cluster {
  readonly machines = new Map(["n1", "n2", "n3"].map((name) => [name, new Machine()]));
  /** Each agent call other than a monitor, such as `start db n3`, with the time at which it began. */
  readonly changes: { readonly what: string; readonly atMs: number }[] = [];

  constructor(...args: Parameters<typeof configuration>) {
    super(3, configuration(...args));
    this.recordedOn = (id) => this.machine(`n${id}`).records.resources();
    this.onAgentCall = (node, call) => {
      if (call.verb !== "monitor")
        this.changes.push({ what: `${call.verb} ${call.resource.id} ${node}`, atMs: this.nowMs });
      return this.machine(node).call(call);
    };
    this.start(1, 2, 3);
    this.view([1, 2, 3]);
    this.run(SETTLE_MS);
    this.changes.length = 0;
  }

  machine(name: string): Machine {
    return this.machines.get(name) ?? assert.fail(name);
  }

  get services(): string[] {
    return [...this.machines].flatMap(([name, { services }]) => [...services].map((service) => `${service} ${name}`));
  }

  get done(): string[] {
    return this.changes.map(({ what }) => what);
  }

  /** The time between the first two changes. */
  get gapMs(): number {
    const [first, second] = this.changes;
    return (second?.atMs ?? 0) - (first?.atMs ?? 0);
  }

  configure(...args: Parameters<typeof configuration>): void {
    const element = parseXml(`<configuration>${configuration(...args)}</configuration>`);
    const id = `change ${this.nowMs}`;
    this.input(1, {
      type: "change",
      request: { id, who: "test", why: "", edits: [{ edit: "replace-configuration", element }] },
    });
    this.run(SETTLE_MS);
    assert.equal(this.answers.get(id)?.outcome, "done");
  }

  cleanUp(more: { resource?: string; release?: true } = {}): void {
    this.input(1, { type: "request", request: { id: "cleanup", request: "cleanup", who: "test", ...more } });
  }

  /** All processes crash and start again; the services keep running. */
  restartAll(): void {
    for (const machine of this.machines.values()) machine.restart();
    this.start(1, 2, 3);
    this.view([1, 2, 3]);
    this.run(SETTLE_MS);
  }
}

for (const [from, to, service] of [
  [PLUGIN, SCRIPT, "script:1 n3"],
  [SCRIPT, PLUGIN, "plugin:1 n3"],
] as const) {
  test(`a change of the agent to ${service} restarts the service, and fences nobody`, () => {
    const rig = new Rig(primitive("db", from), "n3");
    rig.configure(primitive("db", to), "n3");
    assert.deepEqual([rig.done, rig.services, rig.actions], [["stop db n3", "start db n3"], [service], []]);
  });
}

for (const [name, agent] of Object.entries({ "the same agent": SCRIPT, "another agent": PLUGIN })) {
  test(`a renamed service with ${name} starts when the old one has stopped`, () => {
    const rig = new Rig(primitive("old"), "n3");
    rig.agentMs.set("stop old", 3000);
    rig.configure(primitive("new", agent), "n2");
    assert.deepEqual(rig.done, ["stop old n3", "start new n2"]);
    assert.ok(rig.gapMs >= 3000);
  });
}

test("a renamed service does not start while the old one has failed to stop, until that is released", () => {
  const options = { "stonith-enabled": "false" };
  const rig = new Rig(primitive("old"), "n3", options);
  rig.view([1, 2, 3]);
  rig.machine("n3").override = ({ resource }) => ({
    outcome: { outcome: "exit", code: resource.id === "old" ? 1 : 7, reason: "" },
  });
  rig.configure(primitive("new", SCRIPT, "2"), "n2", options);
  rig.cleanUp();
  rig.run(SETTLE_MS);
  assert.deepEqual(rig.services, ["script:1 n3"]);

  rig.cleanUp({ resource: "old", release: true });
  rig.run(SETTLE_MS);
  assert.deepEqual([rig.services, rig.machine("n3").records.resources()], [["script:2 n2", "script:1 n3"], []]);
});

test("a monitor whose first result crosses a cleanup is started again", () => {
  const rig = new Rig(primitive("db", PLUGIN), "n3");
  rig.beforeEffect = (node, effect) => {
    const message = effect.type === "send" ? effect.message : undefined;
    if (node === 1 && message?.type === "operation" && message.operation.intervalMs > 0) {
      rig.beforeEffect = undefined;
      rig.after(0, () => rig.cleanUp());
    }
    return false;
  };
  const monitor = `<operations><op id="m" name="monitor" interval="60s"/></operations></primitive>`;
  rig.configure(primitive("db", PLUGIN).replace("</primitive>", monitor), "n3");

  rig.machine("n3").services.clear();
  rig.run(70_000);
  assert.deepEqual(rig.services, ["plugin:1 n3"]);
});

test("a renamed service with another agent waits for the old one, although a node is lost meanwhile", () => {
  const rig = new Rig(primitive("old"), "n3");
  rig.agentMs.set("stop old", 15_000);
  rig.after(1000, () => {
    rig.kill(2);
    rig.view([1, 3]);
  });
  rig.configure(primitive("new", PLUGIN), "n1");
  assert.deepEqual(rig.done, ["stop old n3", "start new n1"]);
  assert.ok(rig.gapMs >= 15_000);
});

test("a service that is renamed while it starts is stopped before it starts under its new id", () => {
  const rig = new Rig("", "n3");
  rig.agentMs.set("start old", 30_000);
  rig.configure(
    `<primitive id="old" ${SCRIPT}><operations><op id="o-s" name="start" interval="0" timeout="60s"/></operations></primitive>`,
    "n3",
  );
  rig.configure(primitive("new"), "n2");
  assert.deepEqual(rig.done, ["start old n3", "stop old n3", "start new n2"]);
});

test("a renamed service does not start while the old one is left running, and an unrelated one does", () => {
  const rig = new Rig(primitive("old"), "n3");
  rig.configure(primitive("new") + primitive("other", SCRIPT, "2"), "n2", { "stop-orphan-resources": "false" });
  assert.deepEqual(rig.done, ["start other n2"]);
});

test("while a node in maintenance runs a deleted service, only older resources start", () => {
  const rig = new Rig(primitive("old"), "n3");
  const setMaintenance = (value: string) => {
    const attribute = { node: "n3", name: "maintenance", value, dampeningMs: 0, who: "test" };
    rig.input(1, { type: "request", request: { id: `maintenance ${value}`, request: "attribute", ...attribute } });
    rig.run(SETTLE_MS);
  };
  const older = primitive("older", SCRIPT, "2");
  const disabled = `<meta_attributes id="m"><nvpair id="r" name="target-role" value="Stopped"/></meta_attributes></primitive>`;
  rig.configure(primitive("old") + older.replace("</primitive>", disabled), "n3");
  setMaintenance("true");

  rig.configure(primitive("new", PLUGIN) + older, "n2");
  assert.deepEqual(rig.done, ["start older n2"]);

  setMaintenance("false");
  assert.deepEqual([rig.done.slice(1), rig.xml(1).includes(SUCCESSORS)], [["stop old n3", "start new n2"], false]);
});

test("a service that gets the parameters of another one starts when that has stopped", () => {
  const rig = new Rig(primitive("a", SCRIPT, "1") + primitive("b", SCRIPT, "2"), "n3");
  rig.agentMs.set("stop a", 3000);
  rig.configure(primitive("a", SCRIPT, "2") + primitive("b", SCRIPT, "1"), "n3");

  const timeOf = (what: string) => rig.changes.find((change) => change.what === what)?.atMs ?? assert.fail(what);
  assert.ok(timeOf("start b n3") - timeOf("stop a n3") >= 3000);
  assert.deepEqual(rig.services.toSorted(), ["script:1 n3", "script:2 n3"]);
});

/** A service whose stop has these attributes. */
function withStop(id: string, attributes: string): string {
  const operations = `<operations><op id="${id}-stop" name="stop" interval="0" ${attributes}/></operations>`;
  return primitive(id).replace("</primitive>", `${operations}</primitive>`);
}

test("a deleted service keeps the timeout of its stop, also through a cleanup", () => {
  const rig = new Rig(withStop("old", `timeout="120s"`), "n3");
  rig.agentMs.set("stop old", 100_000);
  rig.configure(primitive("new", PLUGIN), "n2", { "maintenance-mode": "true" });
  rig.cleanUp();
  rig.run(SETTLE_MS);
  rig.configure(primitive("new", PLUGIN), "n2");
  rig.run(100_000);
  assert.deepEqual([rig.done, rig.services, rig.actions], [["stop old n3", "start new n2"], ["plugin:1 n2"], []]);
});

test("a deleted service keeps the on-fail of its stop", () => {
  const rig = new Rig(withStop("old", `on-fail="block"`), "n3");
  rig.machine("n3").override = ({ verb }) =>
    verb === "stop" ? { outcome: { outcome: "exit", code: 1, reason: "" } } : undefined;
  rig.configure("", "n3");
  assert.deepEqual([rig.done, rig.actions], [["stop old n3"], []]);
});

for (const renamed of ["fs", "fs, db and ip"]) {
  test(`a group stops in reverse order after a rename of ${renamed}`, () => {
    const order = ["ip", "db", "fs"];
    const group = (suffix: string) => {
      const idOf = (name: string) => (renamed.includes(name) ? name + suffix : name);
      return `<group id="g">${["fs", "db", "ip"].map((name) => primitive(idOf(name), SCRIPT, name)).join("")}</group>`;
    };
    const rig = new Rig(group(""), "n3");
    for (const name of order) rig.agentMs.set(`stop ${name}`, 2000);
    rig.configure(group("2"), "n3");

    const stops = rig.changes.filter(({ what }) => what.startsWith("stop"));
    assert.deepEqual(
      stops.map(({ what }) => what.split(" ")[1]),
      order,
    );
    assert.ok(stops.slice(1).every(({ atMs }, index) => atMs - (stops[index]?.atMs ?? atMs) >= 2000));
  });
}

test("without probes, a released service that is still configured is found again", () => {
  const options = { "enable-startup-probes": "false" };
  const rig = new Rig(primitive("db"), "n3", options);
  rig.view([1, 2, 3]);
  rig.configure(primitive("db"), "n2", options);
  rig.cleanUp({ resource: "db", release: true });
  rig.run(SETTLE_MS);
  assert.deepEqual(
    [rig.answers.get("cleanup")?.outcome, rig.done, rig.services],
    ["done", ["release db n3"], ["script:1 n3"]],
  );
});

for (const [name, forget] of Object.entries({
  "a cleanup": (rig: Rig) => rig.cleanUp(),
  "a crash of all processes": (rig: Rig) => rig.restartAll(),
})) {
  test(`an orphan that was left running is still known after ${name}`, () => {
    const rig = new Rig(primitive("old"), "n3");
    rig.configure("", "n3", { "stop-orphan-resources": "false" });
    forget(rig);
    rig.run(SETTLE_MS);
    assert.deepEqual(rig.done, []);
    rig.configure("", "n3");
    assert.deepEqual([rig.done, rig.services, rig.xml(1).includes('id="old"')], [["stop old n3"], [], false]);
  });
}

test("without probes, a service starts no second time after a crash of all processes", () => {
  const options = { "enable-startup-probes": "false" };
  const rig = new Rig(primitive("db"), "n3", options);
  rig.configure(primitive("db"), "n2", options);
  rig.restartAll();
  assert.deepEqual([rig.done, rig.services], [[], ["script:1 n3"]]);
});

test("without probes, a service starts no second time when the coordinator is lost during a cleanup", () => {
  const options = { "enable-startup-probes": "false" };
  const rig = new Rig(primitive("db"), "n3", options);
  rig.configure(primitive("db"), "n2", options);
  rig.beforeEffect = (node, effect) => {
    const isLost = node === 1 && effect.type === "send" && effect.message.type !== "history-clear";
    if (isLost) rig.kill(1);
    return isLost;
  };
  rig.cleanUp();
  rig.run(100);
  rig.view([2, 3]);
  rig.run(SETTLE_MS);
  assert.deepEqual([rig.done, rig.services], [[], ["script:1 n3"]]);
});

/** The clone `db`, promoted on n3, and after it `app`. */
function withPrimary(): Rig {
  const meta = `<meta_attributes id="m"><nvpair id="promotable" name="promotable" value="true"/></meta_attributes>`;
  const clone = `<clone id="dbs">${meta}${primitive("db")}</clone>`;
  const rig = new Rig(clone, "n3");
  rig.configure(`${clone}${primitive("app", SCRIPT, "2")}`, "n3");

  assert.deepEqual(rig.done, ["start app n3"]);
  rig.changes.length = 0;
  return rig;
}

test("a deleted clone is demoted and stopped with the meta attributes of its clone", () => {
  const rig = withPrimary();
  rig.machine("n3").restart();
  rig.configure("", "n3");

  const endings = rig.machine("n3").invoked.filter(({ verb }) => verb === "demote" || verb === "stop");
  assert.deepEqual(
    endings.map(({ verb, resource, meta }) => [verb, resource.id, meta["clone_max"], meta["master_max"]]),
    [
      ["stop", "app", undefined, undefined],
      ["demote", "db", "3", "1"],
      ["stop", "db", "3", "1"],
    ],
  );
});

test("a deleted clone stops although its demotions fail, and none is repeated", () => {
  const rig = withPrimary();
  const outcome = { outcome: "exit", code: 6, reason: "" } as const;
  for (const machine of rig.machines.values())
    machine.override = ({ verb }) => (verb === "demote" ? { outcome } : undefined);
  rig.agentMs.set("stop app", 2000);
  rig.configure(primitive("app", SCRIPT, "3"), "n3");

  assert.deepEqual(rig.services, ["script:3 n3"]);
  assert.deepEqual(rig.done.filter((what) => what.startsWith("demote")).sort(), [
    "demote db n1",
    "demote db n2",
    "demote db n3",
  ]);
});

for (const [name, forget] of Object.entries({
  "a cleanup": (rig: Rig) => rig.cleanUp(),
  "a cleanup of one member": (rig: Rig) => rig.cleanUp({ resource: "db" }),
  "a crash of all processes": (rig: Rig) => rig.restartAll(),
})) {
  const members = ["fs", "db", "ip"].map((id) => primitive(id, SCRIPT, id));
  const assertReverseOrder = (rig: Rig) => {
    assert.deepEqual(rig.done, ["stop ip n3", "stop db n3", "stop fs n3"]);
    assert.ok(rig.gapMs >= 2000);
  };

  test(`a deleted group stops in reverse order after ${name}`, () => {
    const rig = new Rig(`<group id="g">${members.join("")}</group>`, "n3");
    rig.agentMs.set("stop ip", 2000);
    forget(rig);
    rig.run(SETTLE_MS);
    rig.configure("", "n3");
    assertReverseOrder(rig);
  });

  test(`orphans stop in the order of their former constraints, if their probes after ${name} are slow`, () => {
    const rig = new Rig(members.toReversed().join(""), "n3");
    const set = ["fs", "db", "ip"].map((id) => `<resource_ref id="${id}"/>`).join("");
    const element = parseXml(`<rsc_order id="chain"><resource_set id="set">${set}</resource_set></rsc_order>`);
    const edits = [{ edit: "put", parent: [{ name: "configuration" }, { name: "constraints" }], element }] as const;
    rig.input(1, { type: "change", request: { id: "order", who: "test", why: "", edits } });
    rig.run(SETTLE_MS);
    rig.configure("", "n3", { "stop-orphan-resources": "false" });

    rig.agentMs.set("stop ip", 2000).set("monitor db", 30_000);
    forget(rig);
    rig.run(100);
    rig.configure("", "n3");
    rig.run(60_000);
    assertReverseOrder(rig);
  });
}
