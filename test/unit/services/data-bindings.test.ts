// Tests that a service stays with its local data, on a cluster of node machines. The tests publish the surveys.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { childNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import { snapshotOf } from "../../../runtime/kernel/cib/log.ts";
import { MIN_MEMBER_LEVEL } from "../../../runtime/kernel/release.ts";
import { configurationAt } from "../../../runtime/model/cib/configuration.ts";
import { momentAt } from "../../../runtime/model/cib/moment.ts";
import { CONSTRAINTS, RESOURCES } from "../../../runtime/model/cib/sections.ts";
import { clearEdits } from "../../../runtime/model/edits/move.ts";
import { type DataMoveOptions, dataMoveEdits } from "../../../runtime/model/edits/move-data.ts";
import { plan } from "../../../runtime/model/edits/plan.ts";
import { renameResourceEdits } from "../../../runtime/model/edits/rename.ts";
import { undoEdits } from "../../../runtime/model/edits/undo.ts";
import { bindingEdit, boundServices, recordedBindings } from "../../../runtime/model/records/data-bindings.ts";
import { BindingRule } from "../../../runtime/model/records/preflight/binding-rule.ts";
import type { DataLocation } from "../../../runtime/model/records/preflight/survey.ts";
import {
  definitionOn,
  PREFLIGHT_ATTRIBUTE,
  preflightText,
  primitivesById,
} from "../../../runtime/model/records/preflight.ts";
import { rosterEdit } from "../../../runtime/model/records/roster.ts";
import { restoredSnapshot } from "../../../runtime/model/restore.ts";
import { LISTING_WAIT_MS } from "../../../runtime/services/controller/planning/data-bindings.ts";
import { statusWithProblems } from "../advice/examined.ts";
import { pairs, prefers, service, type Values } from "../options/configuration.ts";
import { Running } from "../options/running.ts";

const MOMENT = momentAt(0);
const LOCAL: DataLocation = { path: "/srv/db", mountPoint: "/", storage: "local" };
const SHARED: DataLocation = { path: "/srv/db", mountPoint: "/srv", storage: "shared" };

function db(meta: Values = {}, directory = "/srv/db", id = "db"): string {
  const parameters = pairs("instance_attributes", `${id}-parameters`, { directory });
  return service(id, meta, {}, parameters).replace("dummy", "mariadb");
}

const group = (...members: string[]) => `<group id="site">${members.join("")}</group>`;

class Site extends Running {
  /** These nodes list this data for each database. */
  list(data: DataLocation[], ...ids: number[]): this {
    const databases = [...primitivesById(configurationAt(this.cib, MOMENT)).values()].filter(
      ({ config }) => config.attributes["type"] === "mariadb",
    );
    for (const id of ids) {
      const definitions = databases.map((one) => definitionOn(this.cib, one, `n${id}`, MOMENT));
      const results = definitions.map((one) => [one, { state: "ready" }, { data }] as const);
      this.input(id, { type: "attribute", name: PREFLIGHT_ATTRIBUTE, value: preflightText(results, new Set()) });
    }
    return this.pass();
  }

  put(xml: string, parent = RESOURCES): this {
    return this.change(() => plan([{ edit: "put", parent, element: parseXml(xml) }], ""));
  }

  /** As `cib apply` or `cib undo`. */
  apply(cib: Element): this {
    const element = childNamed(cib, "configuration") ?? assert.fail();
    return this.change(() => plan([{ edit: "replace-configuration", element }], ""));
  }

  remove(id: string): this {
    return this.change(() => plan([{ edit: "delete", path: [...RESOURCES, { name: "primitive", id }] }], ""));
  }

  move(id: string, options: DataMoveOptions): this {
    return this.change((cib) => dataMoveEdits(cib, id, options, MOMENT));
  }

  refuses(id: string, options: DataMoveOptions): boolean {
    return "refused" in dataMoveEdits(this.cib, id, options, MOMENT);
  }

  back(id: number): this {
    this.boot(id);
    this.view(this.nodes.filter(({ up }) => up).map((node) => node.id));
    return this.pass();
  }

  get waitsFor(): (string | undefined)[] {
    const { reportedProblems = [] } = statusWithProblems(this.cib);
    return reportedProblems.filter(({ code }) => code === "waits-for-data").map(({ node }) => node);
  }
}

/** The resources were just created, and run on n1, the coordinator. No node has listed their data yet. */
function created(resources = db(), id = "db"): Site {
  const site = new Site({ resources: "" }, 3, true).form().set("stop-all-resources", "true").put(resources);
  site
    .put(prefers(id, "n1"), CONSTRAINTS)
    .put(prefers(id, "n2", "50"), CONSTRAINTS)
    .set("stop-all-resources", "false");
  assert.deepEqual(site.where("db"), ["n1"]);
  return site;
}

const bound = (resources?: string, id?: string): Site => created(resources, id).list([LOCAL], 1, 2, 3);
const lost = (site: Site): Site => site.lose(1).pass(2 * LISTING_WAIT_MS);
const lostAndListed = (site: Site, data: DataLocation[]): Site => site.lose(1).list(data, 2, 3).pass(10_000);

test("A service waits for the fenced node with its data, and starts there on its return", () => {
  const site = lost(bound()).cleanUp({});
  assert.deepEqual([site.where("db"), site.waitsFor], [[], ["n1"]]);

  site.back(1);
  assert.deepEqual([site.nodesOf("start", "db"), site.waitsFor], [["n1", "n1"], []]);
});

test("After a crash before any survey, the list of a standby decides", () => {
  assert.deepEqual(lostAndListed(created(), [LOCAL]).nodesOf("start", "db"), ["n1"]);
  assert.deepEqual(lostAndListed(created(), [SHARED]).where("db"), ["n2"]);
  assert.deepEqual(lostAndListed(created(), []).where("db"), ["n2"]);
  assert.deepEqual(lost(created()).where("db"), ["n2"], "no node ever lists anything");
});

test("A service without local data fails over, and keeps no record", () => {
  const sites = [
    created().list([SHARED], 1, 2, 3),
    created().list([{ ...LOCAL, identity: "one machine" }], 1, 2, 3),
    bound(db({ "local-paths": "/srv" })),
    bound(db({ stateless: "true" })),
  ];
  for (const site of sites) assert.deepEqual([recordedBindings(site.cib).size, site.lose(1).where("db")], [0, ["n2"]]);
});

test("A service that has never run starts anywhere", () => {
  const site = new Site({ resources: "" }, 3, true)
    .form()
    .fail("start")
    .put(db({ "target-role": "Stopped" }));
  site.put(prefers("db", "n1"), CONSTRAINTS).list([LOCAL], 1, 2, 3).put(db());
  assert.deepEqual(site.where("db"), ["n2"]);
});

test("Only the nodes that lack the data are avoided", () => {
  assert.deepEqual(lost(created().list([SHARED], 1, 3).list([LOCAL], 2)).where("db"), ["n3"]);
});

test("The binding outlasts a blackout", () => {
  const site = bound();
  for (const id of [1, 2, 3]) site.kill(id);
  site.boot(2);
  site.back(3).pass(10 * LISTING_WAIT_MS);
  assert.deepEqual([site.where("db"), site.waitsFor], [[], ["n1"]]);
  assert.deepEqual(site.back(1).where("db"), ["n1"]);
});

test("The binding outlasts a stop, an older configuration, a rename and its undo, and a deletion and its undo", () => {
  const steps: ((site: Site) => Site)[] = [
    (site) => site.put(db({ "target-role": "Stopped" })).put(db()),
    (site) => site.put(db({}, "/srv/other")).list([{ ...LOCAL, path: "/srv/other" }], 2, 3),
    (site) => site.apply(new Site({ resources: db() }).form().cib),
    (site) => {
      const { cib } = site;
      return site.change((now) => renameResourceEdits(now, "db", "store")).apply(cib);
    },
    (site) => {
      const { cib } = site;
      return site.apply(new Site({ resources: "" }).form().cib).apply(cib);
    },
  ];
  for (const step of steps) {
    const site = step(lost(bound())).pass(2 * LISTING_WAIT_MS);
    assert.deepEqual([site.where("db"), site.where("store"), site.waitsFor], [[], [], ["n1"]], `${step}`);
  }
});

test("A backup has the binding", () => {
  const { cib } = restoredSnapshot(snapshotOf(bound().node(2).log), undefined);
  assert.equal(boundServices(cib, MOMENT).get("db")?.node, "n1");
});

test("The binding of a deleted resource holds for another spelling of its directory", () => {
  const site = lost(bound()).apply(new Site({ resources: "" }).form().cib);
  assert.deepEqual(site.put(db({}, "/srv/db/")).where("db"), []);
});

test("The binding of a deleted resource spares another one with its id", () => {
  const site = lost(bound()).apply(new Site({ resources: "" }).form().cib);
  assert.equal(site.put(db({}, "/srv/other")).where("db").length, 1);
});

test("The binding ends without the old node, once the data is shared or declared", () => {
  const mount = `<primitive id="disk" class="ocf" provider="systole" type="filesystem">${pairs("instance_attributes", "disk-parameters", { directory: "/srv" })}</primitive>`;
  assert.deepEqual(lost(bound()).list([SHARED], 2).where("db"), ["n2"]);
  assert.deepEqual(
    lost(bound())
      .put(db({ "local-paths": "/srv/db" }))
      .where("db"),
    ["n2"],
  );

  const site = lost(bound(group(db()), "site"));
  assert.deepEqual(site.put(mount).where("db"), [], "the mount is not tied to it");
  assert.deepEqual(site.remove("disk").put(group(mount, db())).where("db"), ["n2"]);
});

test("Shared storage frees nothing if the service has not used it", () => {
  assert.deepEqual(lost(bound().list([SHARED], 2, 3)).where("db"), []);
  assert.deepEqual(
    lost(bound())
      .list([{ ...SHARED, storage: "unknown" }], 2, 3)
      .where("db"),
    [],
  );
});

test("A move needs --accept-loss, also without the old node, and then binds the service to the new one", () => {
  for (const site of [bound(), lost(bound())]) {
    const refusals = [{ to: "n2" }, { from: "n1" }, { to: "n1" }, { from: "n2" }].map((one) => site.refuses("db", one));
    assert.deepEqual(refusals, [true, true, false, false]);

    const before = site.cib;
    const move = dataMoveEdits(before, "db", { to: "n2", acceptLoss: true }, MOMENT);
    const edited = applyEdits(before, "edits" in move ? move.edits : assert.fail());
    assert.ok(edited.ok);
    assert.deepEqual(site.change(() => move).where("db"), ["n2"]);

    site.change((now) => undoEdits(1, { before, after: edited.cib, now }));
    assert.deepEqual([site.where("db"), site.refuses("db", { to: "n1" })], [["n2"], true]);
  }
  assert.deepEqual(bound().move("db", { acceptLoss: true }).where("db"), ["n2"]);
});

test("Without fencing, what a lost node has last reported does not count", () => {
  const unfenced = () => lost(bound().set("stonith-enabled", "false"));
  assert.equal(recordedBindings(unfenced().move("db", { to: "n2", acceptLoss: true }).cib).get("db")?.node, "n2");
  assert.deepEqual(unfenced().list([SHARED], 2).where("db").at(-1), "n2");
});

test("No service is bound while a member runs the previous release", () => {
  const site = created();
  const view = site.node(1).view ?? assert.fail();
  const members = view.members.map((one) => (one.id === 3 ? { ...one, featureLevel: MIN_MEMBER_LEVEL } : one));
  site.list([SHARED], 1, 2, 3);
  const mixed = { ...view, id: { ...view.id, number: view.id.number + 1 }, members };
  for (const id of [1, 2, 3]) site.input(id, { type: "view", view: mixed, detectedAfterMs: {} });
  assert.equal(recordedBindings(site.pass().list([LOCAL], 1, 2, 3).cib).size, 0);
});

test("The acceptance covers only its target, and ends with its move", () => {
  const site = bound().stop(3).move("db", { to: "n3", acceptLoss: true });
  site.back(3).pass(10_000);
  assert.deepEqual(site.where("db"), ["n3"]);

  const cleared = bound().stop(3).move("db", { to: "n3", acceptLoss: true });
  cleared.put(prefers("db", "n1", "-INFINITY"), CONSTRAINTS);
  assert.deepEqual(cleared.where("db"), []);
  assert.deepEqual(
    cleared
      .change((cib) => clearEdits(cib, "db"))
      .back(3)
      .where("db"),
    [],
  );
});

test("A group stays and waits with the data of one member", () => {
  const site = bound(group(service("ip"), db()), "site").put(prefers("ip", "n2", "INFINITY"), CONSTRAINTS);
  assert.deepEqual([site.nodesOf("stop"), site.refuses("ip", { to: "n2" })], [[], true]);
  assert.deepEqual([lost(site).where("ip"), site.where("db")], [[], []]);
  assert.deepEqual([site.back(1).where("ip"), site.where("db")], [["n1"], ["n1"]]);
});

test("A live migration goes to no node that lacks the data, or has yet to look", () => {
  const site = created(db({ "allow-migrate": "true" })).list([LOCAL], 1);
  site.put(prefers("db", "n3", "INFINITY"), CONSTRAINTS).list([LOCAL], 3);
  site.put(prefers("db", "n2", "INFINITY"), CONSTRAINTS).put(prefers("db", "n2", "500"), CONSTRAINTS);
  site.pass(3 * LISTING_WAIT_MS);
  assert.deepEqual([site.where("db"), site.nodesOf("stop", "db"), site.nodesOf("migrate_to")], [["n1"], [], []]);
});

test("A copy that was started outside the cluster keeps running if it is the only one, and else gives way", () => {
  const alone = lost(bound());
  alone.node(3).services.set("db", "running");
  alone.cleanUp({}).pass(10_000);
  assert.deepEqual([alone.where("db"), recordedBindings(alone.cib).get("db")?.node], [["n3"], "n3"]);

  const second = bound().put(prefers("db", "n3", "500"), CONSTRAINTS);
  second.node(3).services.set("db", "running");
  assert.deepEqual(second.cleanUp({}).pass(10_000).where("db"), ["n1"]);
});

test("A machine that replaces the node does not count as having its data", () => {
  const { cib } = lost(bound());
  const replaced = [{ node: 1, links: [{ address: "127.0.0.9", port: 5405 }], generation: 1 }];
  const nodes = [1, 2, 3].map((id) => ({ id, name: `n${id}`, links: [{ address: `127.0.0.${id}`, port: 5405 }] }));
  const roster = { version: 1, nodes, lastId: 3, removed: [], unstarted: [1], outdated: [], replaced };
  const edited = applyEdits(cib, [rosterEdit(roster)]);
  assert.ok(edited.ok);
  assert.deepEqual(new BindingRule(edited.cib, MOMENT).verdictOn("db")?.binding.lacking, ["n2", "n3", "n1"]);
});

test("A node that has lacked the data still does if its disk gets the device number of the lost one", () => {
  const site = created();
  for (const id of [1, 2, 3]) site.list([{ ...LOCAL, identity: `disk ${id}` }], id);
  assert.deepEqual(lostAndListed(site, [{ ...LOCAL, identity: "disk 1" }]).where("db"), []);
});

test("The new machine lacks the data even if its disk has the device number of the old one", () => {
  for (const identity of ["disk 1", "disk 4"]) {
    const site = created();
    for (const id of [1, 2, 3]) site.list([{ ...LOCAL, identity: `disk ${id}` }], id);
    const binding = recordedBindings(lost(site).cib).get("db") ?? assert.fail();
    site.change((cib) => plan([bindingEdit(cib, "db", { ...binding, lacking: ["n2", "n3", "n1"] })], ""));

    site
      .back(1)
      .list([{ ...LOCAL, identity }], 1)
      .pass(2 * LISTING_WAIT_MS);
    assert.deepEqual(site.where("db"), [], identity);
  }
});
