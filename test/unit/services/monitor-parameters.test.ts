// Tests which parameters a recurring monitor gets when they differ from those of the start.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views. The agent calls of n2 go
// to a `Machine` (start-records/machine.ts), which keeps start records and lists its running services as "TYPE:PORT".

import assert from "node:assert/strict";
import { test } from "node:test";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { Cluster } from "./cluster.ts";
import { Machine } from "./start-records/machine.ts";

const DB = [{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "db" }];

function attributes(id: string, name: string, value: string, kind = "instance_attributes"): string {
  return `<${kind} id="${id}"><nvpair id="${id}-pair" name="${name}" value="${value}"/></${kind}>`;
}

/**
 * Starts db on n2 with port 1, and gives its monitor the parameter `name`. db has a script agent (the provider "lab"),
 * and its service is identified by its port. A failed monitor gets the node fenced.
 */
function started(name: string, value: string) {
  const monitor = `<op id="m" name="monitor" interval="10s" timeout="5s" on-fail="fence">${attributes("of-monitor", name, value)}</op>`;
  const sets = attributes("own", "port", "1") + attributes("meta", "is-managed", "true", "meta_attributes");
  const db = `<primitive id="db" class="ocf" provider="lab" type="db">${sets}<operations>${monitor}</operations></primitive>`;
  const power = `<primitive id="power" class="stonith" type="systole:dummy"/>`;
  const there = `<constraints><rsc_location id="l" rsc="db" node="n2" score="50"/></constraints>`;
  const cluster = new Cluster(3, `<crm_config/><nodes/><resources>${power}${db}</resources>${there}`);
  const machine = new Machine([name]);
  cluster.onAgentCall = (node, call) => (node === "n2" ? machine.call(call) : undefined);
  const monitors = () => machine.invoked.filter(({ intervalMs }) => intervalMs > 0).map(({ parameters }) => parameters);
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  return { cluster, machine, monitors };
}

/** Sets the value in an attribute set of db: "own" has the port, and "meta" has is-managed. */
function set(cluster: Cluster, kind: string, id: string, value: string): void {
  const path = [...DB, { name: kind, id }, { name: "nvpair", id: `${id}-pair` }];
  const edits: CibEdit[] = [{ edit: "set", path, attributes: { value } }];
  const request = { id: `${cluster.nowMs}`, who: "test", why: "test", edits };
  cluster.input(1, { type: "change", request });
  cluster.run(30_000);
  assert.equal(cluster.answers.get(request.id)?.outcome, "done");
}

function changedWhileUnmanaged() {
  const { cluster, machine, monitors } = started("OCF_CHECK_LEVEL", "10");
  cluster.run(3000);
  set(cluster, "meta_attributes", "meta", "false");
  set(cluster, "instance_attributes", "own", "2");
  return { cluster, machine, monitors, hasFailed: () => cluster.xml(1).includes("fail-count-db") };
}

test("an unmanaged service is monitored with the parameters of its start, until it is restarted", () => {
  const { cluster, monitors, hasFailed } = changedWhileUnmanaged();
  assert.deepEqual(monitors().at(-1), { port: "1", OCF_CHECK_LEVEL: "10" });
  assert.equal(hasFailed(), false);
  set(cluster, "meta_attributes", "meta", "true");
  assert.equal(cluster.whenDone({ action: "power-off" }), undefined);
  assert.deepEqual(monitors().slice(-2), Array(2).fill({ port: "2", OCF_CHECK_LEVEL: "10" }));
});

test("its monitor fails only if neither the old nor the new parameters find it", () => {
  const { cluster, machine, hasFailed } = changedWhileUnmanaged();
  machine.services.clear();
  machine.services.add("db:2");
  cluster.run(30_000);
  assert.equal(hasFailed(), false, "restarted by hand");
  machine.services.clear();
  cluster.run(30_000);
  assert.equal(hasFailed(), true);
});

test("a monitor that overrides a parameter of its resource is started once", () => {
  const { cluster, machine, monitors } = started("port", "9");
  machine.services.add("db:9");
  cluster.run(15_000);
  assert.deepEqual(monitors(), [{ port: "9" }, { port: "9" }]);
  assert.equal(cluster.whenEvent({ code: "restless" }), undefined);
});
