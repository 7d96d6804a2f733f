// `cluster stop`, `cluster start`, `stop` and `maintenance off` with services that the cluster does not manage.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { formatMetrics } from "../../../runtime/advice/metrics/metrics.ts";
import { connectApi } from "../../../runtime/client/connection.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { holdEdits } from "../../../runtime/model/edits/cluster-stop.ts";
import { holdOf } from "../../../runtime/model/records/cluster-stop.ts";
import { CIB_TEXT, FakeNode } from "./fake-node.ts";

const AGENT = 'class="ocf" provider="systole" type="dummy"';
const RESOURCES = [{ name: "configuration" }, { name: "resources" }];
const ONLINE = 'in_ccm="true" crmd="online" join="member" expected="member"';
const DOWN = 'in_ccm="false" crmd="offline" join="down" expected="down"';
/** Without this digest in their history, the services would be restarted anyway. */
const NO_PARAMETERS = "f2317cad3d54cec5d7d7aa7d0bf35cf8";
/** The transient attribute that `stop --keep-services` sets on n3. */
const KEEPS = `<transient_attributes id="3"><instance_attributes id="status-3"><nvpair id="status-3-m" name="maintenance" value="true"/></instance_attributes></transient_attributes>`;

function nodeState(id: number, state: string, running: string | undefined, more = ""): string {
  const start = `<lrm_rsc_op id="${running}_last_0" operation="start" interval="0" call-id="4" rc-code="0" op-status="0" op-digest="${NO_PARAMETERS}" transition-key="3:1:0:x"/>`;
  const history = running === undefined ? "" : `<lrm_resource id="${running}" ${AGENT}>${start}</lrm_resource>`;
  return `<node_state id="${id}" uname="n${id}" ${state}>${more}<lrm id="${id}"><lrm_resources>${history}</lrm_resources></lrm></node_state>`;
}

/** a runs on n1 and b on n2. With `keptOnN3`, n3 has left c running with `stop --keep-services`. */
async function cluster(t: TestContext, keptOnN3 = false): Promise<FakeNode> {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  const resources = ["a", "b", ...(keptOnN3 ? ["c"] : [])].map((id) => `<primitive id="${id}" ${AGENT}/>`).join("");
  const third = keptOnN3 ? nodeState(3, DOWN, "c", KEEPS) : nodeState(3, DOWN, undefined);
  const status = `<status>${nodeState(1, ONLINE, "a")}${nodeState(2, ONLINE, "b")}${third}</status>`;
  const text = CIB_TEXT.replace(/<primitive id="web".*(?=<\/resources>)/s, resources);
  node.cib = parseXml(text.replace(/<status>.*<\/status>/s, status));
  return node;
}

/** With the next change, the services on the nodes with these ids stop, and all pending probes find nothing. */
function stopsWithNextChange(node: FakeNode, ...ids: string[]): void {
  node.beforeChange = () => {
    node.beforeChange = () => {};
    const edits = ["1", "2"].flatMap((id) => {
      const parent = [{ name: "status" }, { name: "node_state", id }, { name: "lrm", id }, { name: "lrm_resources" }];
      const keeps = ids.includes(id) ? undefined : { 1: "a", 2: "b" }[id];
      return ["power", "a", "b", "c"]
        .filter((one) => one !== keeps)
        .map((one) => {
          const probe = `<lrm_rsc_op id="${one}_last_0" operation="monitor" interval="0" call-id="5" rc-code="7" op-status="0" transition-key="3:1:7:x"/>`;
          return {
            edit: "put" as const,
            parent,
            element: parseXml(`<lrm_resource id="${one}" ${AGENT}>${probe}</lrm_resource>`),
          };
        });
    });
    const edited = applyEdits(node.cib, edits);
    assert.ok(edited.ok);
    node.cib = edited.cib;
  };
}

/** `left` is how the output names what keeps running. `stopping` has the ids of the nodes whose services stop. */
const CASES = [
  { command: "maintenance on", left: "a on n1; b on n2", stopping: [] },
  { command: "maintenance on --node n2", left: "b on n2", stopping: ["1"] },
  { command: "resource unmanage a", left: "a on n1", stopping: ["2"] },
  { command: undefined, left: "c on n3 (offline)", stopping: ["1", "2"] },
];

for (const { command, left, stopping } of CASES) {
  test(`after ${command ?? "stop --keep-services"}, cluster stop needs --force and names what runs on`, async (t) => {
    const node = await cluster(t, command === undefined);
    if (command !== undefined) assert.equal((await node.run(command)).code, 0);
    const before = node.cib;
    const refused = await node.run("cluster stop --yes --keep-nodes", { columns: 1000 });
    assert.equal(refused.code, 1);
    assert.ok(refused.err.includes(`: ${left}.`), refused.err);
    assert.deepEqual(await node.run("cluster stop --plan --keep-nodes", { columns: 1000 }), refused);
    assert.equal(node.cib, before);

    stopsWithNextChange(node, ...stopping);
    for (const attempt of ["first", "second"]) {
      const { code, out, err } = await node.run("cluster stop --yes --keep-nodes --force");
      assert.equal(code, 0, `${attempt}: ${err}`);
      assert.ok(out.includes(`unmanaged: ${left}.`), out);
      assert.doesNotMatch(out, /all services/i);
    }
    assert.notEqual(holdOf(node.cib), undefined);
    assert.doesNotMatch((await node.run("status")).out, /all services/i);
  });
}

test("cluster stop --force changes nothing when an unmanaged service blocks the stop of another", async (t) => {
  const node = await cluster(t);
  const group = `<group id="g"><primitive id="a" ${AGENT}/><primitive id="b" ${AGENT}/></group>`;
  const edited = applyEdits(node.cib, [
    ...["a", "b"].map((id) => ({ edit: "delete" as const, path: [...RESOURCES, { name: "primitive", id }] })),
    { edit: "put", parent: RESOURCES, element: parseXml(group) },
  ]);
  assert.ok(edited.ok);
  node.cib = edited.cib;
  await node.run("resource unmanage b");
  const before = node.cib;
  const { code, err } = await node.run("cluster stop --yes --force");
  assert.equal(code, 1);
  assert.equal(node.cib, before);
  assert.match(err, /\ba cannot stop/);
});

test("cluster stop --force does not suggest powering off a machine on which a service runs", async (t) => {
  const node = await cluster(t);
  await node.run("maintenance on");
  node.beforeChange = () => {
    if (holdOf(node.cib) !== undefined) setImmediate(() => void node.stop());
  };
  const { code, out, err } = await node.run("cluster stop --yes --force");
  assert.equal(code, 0, err);
  assert.match(out, /by hand: a on n1; b on n2\./);
  assert.doesNotMatch(out, /You can power off/);
});

for (const command of ["maintenance on", "maintenance on --node n1", "resource unmanage a"]) {
  test(`after ${command}, stop names what keeps running`, async (t) => {
    const node = await cluster(t);
    await node.run(command);
    const { code, err } = await node.run("stop");
    assert.equal(code, 0, err);
    assert.match(err, /\ba keeps running, unmanaged/);
    assert.doesNotMatch(err, /move away/);
  });
}

test("in maintenance, the stop of a node without services announces no move and no stop", async (t) => {
  const node = await cluster(t);
  stopsWithNextChange(node, "1");
  await node.run("maintenance on");
  const { code, err } = await node.run("stop");
  assert.equal(code, 0, err);
  assert.doesNotMatch(err, /keeps running, unmanaged|move away|Services stop/);
});

test("cluster start does not count a service on an unclean node as running", async (t) => {
  const node = await cluster(t, true);
  stopsWithNextChange(node, "1", "2");
  for (const name of ["n1", "n2"]) await node.run(`standby ${name}`);
  const held = holdEdits(node.cib, false);
  assert.ok(!("refused" in held));
  const edited = applyEdits(node.cib, held.edits);
  assert.ok(edited.ok);
  node.cib = edited.cib;
  const { code, err } = await node.run("cluster start --without n3 --yes");
  assert.equal(code, 1);
  assert.match(err, /c was left running on n3.* Start n3/);
});

test("maintenance off does not claim to manage what a node has left running", async (t) => {
  const node = await cluster(t, true);
  const refused = await node.run("maintenance off --node n3");
  assert.equal(refused.code, 1);
  assert.match(refused.err, /n3 stays in maintenance/);
  await node.run("maintenance on --node n3");
  assert.match((await node.run("maintenance off --node n3")).out, /n3 stays in maintenance/);
  await node.run("maintenance on");
  assert.doesNotMatch((await node.run("maintenance off --node n1")).out, /are managed/);
});

for (const policy of ["stop", "demote", "fence"]) {
  test(`a second stop --keep-services needs --force with no-quorum-policy ${policy}`, async (t) => {
    const node = await cluster(t, true);
    node.setProperty("no-quorum-policy", policy);
    const { code, out } = await node.run("stop --keep-services --json");
    assert.deepEqual([code, JSON.parse(out).error.code, node.requests], [1, "quorum-loss", []]);
    const forced = await node.run("stop --keep-services --force");
    assert.equal(forced.code, 0, forced.err);
    assert.match(forced.err, /quorum is lost on n2.*(Stop +b|Fence.* n2)/s);
    assert.doesNotMatch(forced.err, /Stop +[ac] /);
  });
}

for (const command of [
  "maintenance on",
  "resource unmanage b",
  "property set no-quorum-policy freeze",
  "property set no-quorum-policy ignore",
]) {
  test(`after ${command}, a second stop --keep-services only warns`, async (t) => {
    const node = await cluster(t, true);
    const prepared = await node.run(command);
    assert.equal(prepared.code, 0, prepared.err);
    const { code, err } = await node.run("stop --keep-services");
    assert.equal(code, 0, err);
    assert.match(err, /quorum is lost on n2/);
    assert.doesNotMatch(err, /then stop/);
  });
}

test("commands and metrics treat a service that was left running as the status does", async (t) => {
  const node = await cluster(t, true);
  assert.match((await node.run("resource restart c")).err, /n3 is offline\. Start n3 first/);
  assert.match((await node.run("resource update c --param delay=1s")).out, /when n3 is back/);
  const client = await connectApi(node.socket);
  t.after(() => client.close());
  const metrics = await formatMetrics(await client.call("status", {}));
  assert.match(metrics, /^systole_resource_running\{resource="c"\} 1$/m);
  assert.match(metrics, /^systole_resource_unclean\{resource="c"\} 0$/m);
  assert.match((await node.run("status --check")).out, /resources_running=3;/);
});

for (const fencing of ["true", "false"]) {
  test(`with stonith-enabled=${fencing}, removing a service that was left running needs --force`, async (t) => {
    const node = await cluster(t, true);
    node.setProperty("stonith-enabled", fencing);
    assert.match((await node.run("status", { columns: 1000 })).out, /Started n3 \(left running on n3\)/);
    const directory = mkdtempSync(join(tmpdir(), "systole-rename-"));
    t.after(() => rmSync(directory, { recursive: true }));
    const renamed = join(directory, "renamed.xml");
    writeFileSync(renamed, (await node.run("cib query")).out.replace('<primitive id="c"', '<primitive id="d"'));
    const before = node.cib;
    for (const command of [
      "resource delete c",
      "resource delete a c",
      "resource delete c --no-wait",
      `cib apply ${renamed}`,
    ]) {
      const { code, out } = await node.run(`${command} --yes --json`);
      assert.deepEqual([code, JSON.parse(out).error?.code], [1, "unmanaged"], command);
      assert.match(out, /c on n3.*Start n3/);
      assert.equal(node.cib, before);
    }
    assert.match((await node.run(`cib apply ${renamed} --force --plan`)).out, /Still running: c on n3/);
  });
}

test("resource delete --force does not wait for the stop of a service that was left running", async (t) => {
  const node = await cluster(t, true);
  // Completes the probes, which the deletion waits for.
  stopsWithNextChange(node, "1", "2");
  await node.run("resource update a --meta priority=1");
  const { code, out, err } = await node.run("resource delete c --yes --force", { columns: 1000 });
  assert.equal(code, 0, err);
  assert.match(out, /Still running: c on n3/);
});

/** Runs `cib apply` on the current CIB, with `from` replaced by `to`. */
async function applyEdited(t: TestContext, node: FakeNode, from: string | RegExp, to: string, flags = "") {
  const directory = mkdtempSync(join(tmpdir(), "systole-edited-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "edited.xml");
  writeFileSync(file, (await node.run("cib query")).out.replace(from, to));
  return await node.run(`cib apply ${file} --yes${flags}`, { columns: 1000 });
}

for (const [command, remedy] of [
  ["maintenance on --node n2", "maintenance off --node n2"],
  ["maintenance on", "maintenance off"],
  ["resource unmanage b", "resource manage b"],
] as const) {
  test(`after ${command}, a rename needs --force, and a replacement only warns`, async (t) => {
    const node = await cluster(t);
    await node.run(command);
    const before = node.cib;
    const rename = ['<primitive id="b"', '<primitive id="d"'] as const;
    const { code, err } = await applyEdited(t, node, ...rename);
    assert.equal(code, 1);
    assert.ok(err.includes("b on n2") && err.includes(`"systole ${remedy}"`), err);
    assert.equal(node.cib, before);
    assert.match((await applyEdited(t, node, ...rename, " --force --plan")).out, /Still running: b on n2/);
    const other = await applyEdited(t, node, /id="b"(.*)"dummy"/, 'id="d"$1"stateful"');
    assert.equal(other.code, 0, other.err);
    assert.match(other.out, /Still running: b on n2/);
  });
}

test("a service that was deleted in maintenance, and still runs, cannot be added under another id", async (t) => {
  const node = await cluster(t);
  await node.run("maintenance on --node n2");
  const deleted = await node.run("resource delete b --no-wait --yes");
  assert.equal(deleted.code, 0, deleted.err);
  const add = (id: string) => applyEdited(t, node, "</resources>", `<primitive id="${id}" ${AGENT}/></resources>`);
  const { code, err } = await add("d");
  assert.equal(code, 1);
  assert.match(err, /b on n2.*maintenance off --node n2/);
  assert.equal((await add("b")).code, 0);
  assert.match((await node.run(`cib undo ${node.history.length} --yes`)).out, /Still running: b on n2/);
});

test("resource delete of an unmanaged service refers to the recipe that keeps it running", async (t) => {
  const node = await cluster(t);
  await node.run("resource unmanage a");
  assert.match(
    (await node.run("resource delete a --yes", { columns: 1000 })).err,
    /docs\/operate\/services\.md#release-a-service/,
  );
  assert.match((await node.run("resource delete a --no-wait --plan")).out, /Stop +a /);
});

for (const command of [undefined, "maintenance on --node n2", "maintenance on"]) {
  test(`after ${command ?? "stop --keep-services"}, unclone is refused unless one instance is left`, async (t) => {
    const node = await cluster(t, command === undefined);
    const id = command === undefined ? "c" : "b";
    for (const step of [`resource clone ${id}`, ...(command === undefined ? [] : [command])]) {
      const { code, err } = await node.run(`${step} --yes`);
      assert.equal(code, 0, err);
    }
    assert.equal((await node.run(`resource unclone ${id} --plan`)).code, 0);
    const edited = applyEdits(node.cib, [
      { edit: "put", parent: [{ name: "status" }], element: parseXml(nodeState(1, ONLINE, id)) },
    ]);
    assert.ok(edited.ok);
    node.cib = edited.cib;
    node.beforeChange = () => assert.fail("no instance may be stopped");
    const { code, out } = await node.run(`resource unclone ${id} --yes --json`);
    assert.deepEqual([code, JSON.parse(out).error?.code], [1, "unmanaged"]);
  });
}

const warningsOf = ({ err }: { err: string }) => err.split("\n").filter((line) => line.startsWith("Warning: "));

for (const command of ["standby n1", "resource stop a"]) {
  test(`${command} warns of a service that stays because of maintenance, and only then`, async (t) => {
    const managed = await cluster(t);
    assert.deepEqual(warningsOf(await managed.run(command)), []);

    const node = await cluster(t);
    await node.run("maintenance on");
    const result = await node.run(command, { columns: 1000 });
    assert.equal(result.code, 0, result.err);
    assert.match(warningsOf(result).join(), /^Warning: a .* n1.*maintenance\.$/);
  });
}

test("the standby of the last node warns of each service that will run nowhere", async (t) => {
  const node = await cluster(t);
  assert.deepEqual(warningsOf(await node.run("standby n1")), []);

  const subjects = warningsOf(await node.run("standby n2", { columns: 1000 })).map((line) => line.split(" ")[1]);
  assert.deepEqual(subjects, ["a", "b"]);
});

test("the standby of the last node does not warn of a fence device, which works without a monitor", async (t) => {
  const node = await cluster(t);
  const parent = [{ name: "status" }];
  const edited = applyEdits(node.cib, [{ edit: "put", parent, element: parseXml(nodeState(2, ONLINE, "power")) }]);
  assert.ok(edited.ok);
  node.cib = edited.cib;
  await node.run("standby n1");

  const subjects = warningsOf(await node.run("standby n2", { columns: 1000 })).map((line) => line.split(" ")[1]);
  assert.deepEqual(subjects, ["a"]);
});

test("maintenance off warns if it gets a node fenced that has stopped during the maintenance", async (t) => {
  const node = await cluster(t, true);
  await node.run("maintenance on");
  assert.deepEqual(warningsOf(await node.run("maintenance off")), [], "--keep-services protects it");

  await node.run("maintenance on");
  const path = [{ name: "status" }, { name: "node_state", id: "3" }, { name: "transient_attributes", id: "3" }];
  const edited = applyEdits(node.cib, [{ edit: "delete", path }]);
  assert.ok(edited.ok);
  node.cib = edited.cib;
  assert.match(warningsOf(await node.run("maintenance off", { columns: 1000 })).join(), /n3 will be fenced.* c /);
});

/** n3 was stopped during its maintenance, without --keep-services, and has left c running. */
async function stoppedInMaintenance(t: TestContext): Promise<FakeNode> {
  const node = await cluster(t, true);
  await node.run("maintenance on --node n3");
  const path = [{ name: "status" }, { name: "node_state", id: "3" }, { name: "transient_attributes", id: "3" }];
  const edited = applyEdits(node.cib, [{ edit: "delete", path }]);
  assert.ok(edited.ok);
  node.cib = edited.cib;
  return node;
}

for (const command of ["standby n3", "resource stop c"]) {
  test(`${command} warns of a service that a stopped node has left running`, async (t) => {
    for (const node of [await stoppedInMaintenance(t), await cluster(t, true)])
      assert.match(warningsOf(await node.run(command, { columns: 1000 })).join(), /^Warning: c will not .* n3/);
  });
}

test("the explanation of a service names the fence that the end of a maintenance brings", async (t) => {
  const node = await stoppedInMaintenance(t);
  const fencesFor = async (resource: string) =>
    JSON.parse((await node.run(`explain --live --resource ${resource} --json`)).out).afterMaintenance.filter(
      ({ effect }: { effect: string }) => effect === "fences",
    );
  assert.deepEqual(await fencesFor("c"), [{ effect: "fences", node: "n3" }]);
  assert.deepEqual(await fencesFor("a"), []);
});

test("resource manage warns that a service which was stopped by hand will be restarted", async (t) => {
  const node = await cluster(t);
  for (const id of ["a", "b"]) await node.run(`resource unmanage ${id}`);
  const state = [{ name: "status" }, { name: "node_state", id: "1" }, { name: "lrm", id: "1" }];
  const parent = [...state, { name: "lrm_resources" }, { name: "lrm_resource", id: "a" }];
  const failure = `<lrm_rsc_op id="a_last_failure_0" operation="monitor" interval="10000" call-id="5" rc-code="7" op-status="0" transition-key="4:1:0:x"/>`;
  const edited = applyEdits(node.cib, [{ edit: "put", parent, element: parseXml(failure) }]);
  assert.ok(edited.ok);
  node.cib = edited.cib;

  assert.equal((await node.run("resource manage b")).err, "");
  assert.match((await node.run("resource manage a")).err, /systole resource cleanup a/);
});

test("the undo of a deletion says how to start the service that comes back disabled", async (t) => {
  const node = await cluster(t);
  await node.run("resource stop b --no-wait --yes");
  await node.run("resource delete b --no-wait --yes");
  assert.match((await node.run(`cib undo ${node.history.length} --yes`)).out, /systole resource start b/);
});
