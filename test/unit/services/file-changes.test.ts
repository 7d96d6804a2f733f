// A change of a running service's files reaches one instance at a time, and the cluster takes it back after a failure.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time. The service fails with the version "bad" of its file.

import assert from "node:assert/strict";
import { test } from "node:test";
import { snapshotOf } from "../../../runtime/client/wait/snapshot.ts";
import { Verdict } from "../../../runtime/client/wait/verdict.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { OCF } from "../../../runtime/model/cib/ocf-codes.ts";
import { fileEdits } from "../../../runtime/model/edits/files.ts";
import { ownedFiles } from "../../../runtime/model/files/configured.ts";
import { parameterOf } from "../../../runtime/model/files/parameters.ts";
import { formerFiles } from "../../../runtime/model/records/former-files.ts";
import { orThrow } from "../../../runtime/os/errors.ts";
import { Cluster, EPOCH_MS } from "./cluster.ts";

const PATH = "/etc/app.conf";
const [OLD, NEW, BAD] = ["0", "1", "b"];
const APP = [{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "app" }];
const fileOf = (version, path = PATH) => {
  return { path, owner: "root:root", mode: "0644", size: 1, digest: version.repeat(64), isPrivate: false };
};

class Site extends Cluster {
  /** The version that runs on each node. */
  readonly serving = new Map();
  readonly starts: string[] = [];
  leastServing = 0;
  /** The nodes on which every start fails. */
  broken: string[] = [];

  constructor({ count = 3, isCloned = false, broken = [] } = {}) {
    const ids = Array.from({ length: count }, (_, at) => at + 1);
    const app = `<primitive id="app" class="ocf" provider="heartbeat" type="Dummy"><instance_attributes id="a">
      <nvpair id="f" name="file:${PATH}" value="root:root 0644 1 ${OLD.repeat(64)}"/></instance_attributes>
      <operations><op id="m" name="monitor" interval="30s"/></operations></primitive>`;
    super(
      count,
      `<crm_config><cluster_property_set id="p"><nvpair id="s" name="stonith-enabled" value="false"/>
      </cluster_property_set></crm_config><nodes>${ids.map((id) => `<node id="${id}" uname="n${id}"/>`).join("")}</nodes>
      <resources>${isCloned ? `<clone id="apps">${app}</clone>` : app}</resources><constraints/>`,
    );
    this.broken = broken;
    this.onAgentCall = (node, { verb, parameters, intervalMs }) => {
      const versions = Object.values(parameters).flatMap((value) => / (\w)\w{63}$/.exec(value)?.[1] ?? []);
      const running = this.serving.get(node);
      if (verb === "monitor" && intervalMs === 0 && running !== undefined && running !== versions.join("+")) {
        const outdated = { parameters: Object.fromEntries([parameterOf(fileOf(running))]), state: "running" };
        return { outcome: "state", state: "failed", outdated };
      }

      if (verb === "stop") this.serving.delete(node);
      this.leastServing = Math.min(this.leastServing, this.serving.size);
      if (verb !== "start") return undefined;

      this.starts.push(`${node} ${versions.join("+")}`);
      if (versions.includes(BAD) || this.broken.includes(node))
        return { outcome: "exit", code: OCF.genericError, reason: "line 3 is wrong" };
      this.serving.set(node, versions.join("+"));
      return undefined;
    };
    this.start(...ids);
    this.view(ids);
    this.run(5_000);
    this.leastServing = this.serving.size;
    this.starts.length = 0;
  }

  get cib() {
    return this.nodes.findLast(({ up }) => up)?.machine.cib ?? assert.fail();
  }

  /** The configured versions, whether they are confirmed, and those that run. */
  get state() {
    const configured = ownedFiles(this.cib).map(({ digest }) => digest[0]);
    return [configured.join("+"), formerFiles(this.cib).size === 0, [...this.serving.values()].join()];
  }

  edit(edits): void {
    this.input(this.nodes.length, {
      type: "change",
      request: { id: `${this.nowMs}`, who: "test", why: "test", edits },
    });
  }

  set(...files): void {
    this.edit(orThrow(fileEdits(this.cib, "app", files, [])).edits);
  }

  setProperty(name, value): void {
    const path = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "p" }];
    this.edit([{ edit: "set", path: [...path, { name: "nvpair", id: name }], attributes: { name, value } }]);
    this.run(5_000);
  }
}

test("a change that fails is taken back before another node tries it", () => {
  const site = new Site();
  site.set(fileOf(BAD), fileOf(NEW, "/etc/added.conf"));
  site.run(5_000);
  assert.deepEqual(site.state, [OLD, true, OLD]);
  assert.deepEqual(site.starts, [`n1 ${BAD}+${NEW}`, `n1 ${OLD}`]);
  assert.ok(site.whenEvent({ code: "files-taken-back", resource: "app", node: "n1" }));
});

test("a wait ends only when the change is confirmed, and a later failure takes nothing back", () => {
  const site = new Site();
  const { edits } = orThrow(fileEdits(site.cib, "app", [fileOf(NEW)], []));
  const verdict = new Verdict(
    { kind: "settled" },
    { before: site.cib, after: applyEdits(site.cib, edits).cib },
    EPOCH_MS,
  );
  site.edit(edits);
  const isReached = () => verdict.observe(snapshotOf(site.cib, EPOCH_MS + site.nowMs), site.nowMs).state === "reached";
  for (let steps = 0; steps < 500 && !isReached(); steps += 1) site.run(10);
  assert.deepEqual([isReached(), ...site.state], [true, NEW, true, NEW]);

  site.broken = ["n2", "n3"];
  site.kill(1);
  site.serving.delete("n1");
  site.view([2, 3]);
  site.run(5_000);
  assert.deepEqual(site.state, [NEW, true, ""]);
});

for (const [name, fault] of Object.entries({
  "the coordinator": (site) => {
    site.kill(1);
    site.view([2, 3]);
  },
  "all nodes": (site) => {
    for (const id of [1, 2, 3]) site.kill(id);
    for (const id of [1, 2, 3]) site.boot(id);
    site.start(1, 2, 3);
    site.view([1, 2, 3]);
  },
})) {
  test(`the service comes back with its old files, after a power cut of ${name} at any moment`, () => {
    for (let afterMs = 0; afterMs < 60; afterMs += 2) {
      const site = new Site();
      site.set(fileOf(BAD));
      site.run(afterMs);
      site.serving.delete("n1");
      fault(site);
      site.run(60_000);
      assert.deepEqual(site.state, [OLD, true, OLD], `after ${afterMs} ms`);
    }
  });
}

test("a clone gets new files one instance at a time, however many it has", () => {
  const site = new Site({ count: 12, isCloned: true });
  site.set(fileOf(NEW));
  site.run(10_000);
  assert.deepEqual([...site.state, site.leastServing], [NEW, true, Array(12).fill(NEW).join(), 11]);
  assert.equal(site.starts.length, 12);
});

test("a mistake reaches one instance of a clone", () => {
  const site = new Site({ isCloned: true });
  site.set(fileOf(BAD));
  site.run(10_000);
  assert.deepEqual([...site.state, site.leastServing], [OLD, true, [OLD, OLD, OLD].join(), 2]);
  assert.deepEqual(site.starts, [`n1 ${BAD}`, `n1 ${OLD}`]);
});

test("after a failure on its second node, a clone goes back one instance at a time", () => {
  const site = new Site({ count: 2, isCloned: true });
  site.set(fileOf(NEW));
  site.broken = ["n2"];
  site.run(1_000, () => site.starts.length === 2);
  site.broken = [];
  site.run(10_000);
  assert.deepEqual([...site.state, site.leastServing], [OLD, true, [OLD, OLD].join(), 1]);
});

test("a node that was broken before neither takes a change back nor delays it", () => {
  const site = new Site({ isCloned: true, broken: ["n1"] });
  site.set(fileOf(NEW));
  site.run(10_000);
  assert.deepEqual(site.state, [NEW, true, [NEW, NEW].join()]);
});

test("changes in maintenance are taken back afterwards, to the files that have worked", () => {
  const site = new Site();
  site.setProperty("maintenance-mode", "true");
  for (const version of [NEW, BAD]) {
    site.set(fileOf(version));
    site.run(60_000);
  }
  assert.deepEqual(site.state, [BAD, false, OLD]);
  site.setProperty("maintenance-mode", "false");
  assert.deepEqual(site.state, [OLD, true, OLD]);
});

test("the files stay if a parameter changes with them, or if the service did not run", () => {
  const mixed = new Site();
  const path = [...APP, { name: "instance_attributes", id: "a" }, { name: "nvpair", id: "port" }];
  const port = { edit: "set", path, attributes: { name: "port", value: "1" } };
  mixed.edit([...orThrow(fileEdits(mixed.cib, "app", [fileOf(BAD)], [])).edits, port]);
  const down = new Site({ broken: ["n1", "n2", "n3"] });
  down.set(fileOf(BAD));

  for (const site of [mixed, down]) {
    site.run(5_000);
    assert.deepEqual(site.state, [BAD, true, ""]);
  }
});
