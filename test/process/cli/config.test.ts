// Tests TypeScript configuration files: export, plan, apply and error messages.
//
// The commands run against a fake node. `config plan` exits with 2 if the file differs from the cluster, and with 65 if
// the file is invalid.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, afterEach, beforeEach, describe, test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { holdEdits } from "../../../runtime/model/edits/cluster-stop.ts";
import { ROOT } from "../../docs/pages.ts";
import { type CommandResult, FakeNode } from "../../unit/cli/fake-node.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-config-"));
const file = join(directory, "cluster.ts");
after(() => rmSync(directory, { recursive: true, force: true }));

let node: FakeNode;
/** The exported configuration. */
let exported = "";
beforeEach(async () => {
  node = await FakeNode.start();
  exported = (await node.run("config export")).out;
});
afterEach(() => node.stop());

function write(text: string, name = "cluster.ts"): void {
  writeFileSync(join(directory, name), text);
}

/** Writes the exported file with one replacement. */
function edit(before: string, text: string): void {
  assert.ok(exported.includes(before), exported);
  write(exported.replace(before, text));
}

/** Runs a command, and strips the directory name from its output. */
async function run(line: string, options = {}): Promise<CommandResult> {
  const { code, out, err } = await node.run(`config ${line} ${file}`, options);
  const clean = (text: string): string => text.replaceAll(`${directory}/`, "");
  return { code, out: clean(out), err: clean(err) };
}

test("an exported file matches the cluster", async () => {
  assert.match(exported, /^import \{ cluster, fenceDevice, group, promotable, resource \} from "systole\/config";$/m);
  assert.match(exported, /\{ program: "\/usr\/bin\/shop" \}/);
  write(exported);
  assert.deepEqual(await run("plan"), { code: 0, out: "The cluster matches cluster.ts.\n", err: "" });
  const applied = await run("apply");
  assert.equal(applied.out, "Nothing to change: the cluster matches cluster.ts.\n");
  assert.equal(node.requests.length, 0);
});

test("the printed types alone accept a file, and flag misspellings", async () => {
  write((await node.run("config types")).out, "systole.d.ts");
  const check = (parameter: string, constraint: string): string => {
    write(`import { cluster, resource } from "systole/config";
const resources = [resource("web", "process", { ${parameter}: "/usr/bin/shop" }), resource("db", "systemd:db")];
export default cluster({ resources, constraints: ["${constraint}"] });`);
    const compiler = join(ROOT, "node_modules/typescript/bin/tsc");
    const args = [compiler, "--noEmit", "--strict", "--ignoreConfig", "cluster.ts", "systole.d.ts"];
    return spawnSync(process.execPath, args, { cwd: directory, encoding: "utf8" }).stdout;
  };
  assert.equal(check("program", "web with db"), "");
  assert.match(check("progam", "web with db"), /'progam' does not exist .* Did you mean to write 'program'\?/);
  const rule = `web rule score=1 ${"defined a and ".repeat(30)}defined b`;
  assert.equal(check("program", `stop of web before stop of db symmetrical=false", "${rule}`), "");
  assert.match(check("program", "web with bd"), /there is no resource bd/);
});

describe("a difference", () => {
  test("has its own exit code, and is shown with its consequences", async () => {
    edit("/usr/bin/shop", "/usr/bin/store");
    const { code, out, err } = await run("plan");
    assert.equal(code, 2);
    assert.match(out, /\(program\): value="\/usr\/bin\/shop" becomes "\/usr\/bin\/store"/);
    assert.match(out, /The cluster differs from cluster.ts. To apply the file: systole config apply cluster.ts\n$/);
    assert.equal(err, "");
    const report: unknown = JSON.parse((await run("plan --json")).out);
    assert.ok(typeof report === "object" && report !== null && "same" in report && report.same === false);
    assert.equal(node.requests.length, 0);
  });

  test("is applied, and recorded in the history", async () => {
    edit("/usr/bin/shop", "/usr/bin/store");
    assert.match((await run("apply --reason moved")).out, /Applied; the configuration is now 0\.8\.0\.\n$/);
    assert.equal((await run("plan")).code, 0);
    assert.match((await node.run("cib history")).out, /moved \(config apply .*cluster\.ts\)/);
  });

  test("that interrupts a service needs confirmation", async () => {
    const before = node.cib;
    edit('resource("basket", "dummy", {}, { monitor: false }),', "");
    const refused = await run("apply");
    assert.equal(refused.code, 1);
    assert.match(refused.err, /Nothing was changed. This interrupts basket. There is no terminal to ask, so add --yes/);
    const declined = await run("apply", { answer: "no" });
    assert.equal(declined.err, "This interrupts basket. Continue? (yes or no) \nsystole: Nothing was changed.\n");
    assert.equal(node.cib, before);
    assert.equal((await run("apply", { answer: "yes" })).code, 0);
    assert.notEqual(node.cib, before);
  });
});

test("settings made by commands or by the cluster are kept", async () => {
  write(exported);
  for (const line of ["standby n3", "attribute set n1 rack r7", "resource stop web", "resource unmanage till"])
    assert.equal((await node.run(line)).code, 0, line);
  assert.equal((await node.run("resource move basket n1 --no-wait")).code, 0);
  assert.equal((await run("plan")).out, "The cluster matches cluster.ts.\n");
  edit("resources: [", 'defaults: { "resource-stickiness": 5 },\n  resources: [');
  assert.equal((await run("apply --yes")).code, 0);
  const { out } = await node.run("cib query");
  for (const kept of ["standby", "rack", "target-role", "is-managed", "cli-prefer-"])
    assert.ok(out.includes(kept), kept);
});

test("a resource that was disabled at the export is disabled again, unless the file no longer says so", async () => {
  assert.equal((await node.run("resource disable basket")).code, 0);
  const { out } = await node.run("config export");
  assert.equal((await node.run("resource enable basket")).code, 0);
  write(out);
  assert.match((await run("plan")).out, /target-role.*Stopped/);
  write(exported);
  assert.equal((await run("plan")).code, 0);
});

test("plan and apply warn of a default timeout below an agent's advice", async () => {
  const warning = /default timeout is shorter .* of "fresh"/;
  assert.equal((await node.run("resource create fresh dummy --no-wait")).code, 0);
  assert.match((await node.run("defaults set timeout 1s --operations --plan")).out, warning);
  exported = (await node.run("config export")).out;
  write(exported);
  assert.doesNotMatch((await run("plan")).out, warning);
  const pair = 'element("nvpair", { name: "timeout", value: "1s" })';
  const more = `more: [element("op_defaults", {}, [element("meta_attributes", {}, [${pair}])])],`;
  write(exported.replace("{ cluster,", "{ cluster, element,").replace("resources: [", `${more} resources: [`));
  assert.match((await run("plan")).out, warning);
  assert.match((await run("apply --yes")).out, warning);
});

test("plan warns of orders that form a cycle", async () => {
  write(`import { cluster, resource } from "systole/config";
const resources = ["a", "b", "c"].map((id) => resource(id, "dummy"));
export default cluster({ resources, constraints: ["a before b", "b before c", "c before a"] });`);
  assert.match((await run("plan")).out, /Orders form a cycle/);
});

test("rules, alerts and awkward strings made by commands are exported in typed form, and read back", async () => {
  for (const line of [
    "constraint add web rule score=-INFINITY not_defined pingd or pingd lt 1",
    "alert add ops syslog --about nodes fencing --force",
    // biome-ignore lint/suspicious/noTemplateCurlyInString: it must stay text
    "attribute set n1 note `${a}`*/\\u\u202e'\"import(",
  ]) {
    const { code, err } = await node.run(line);
    assert.equal(code, 0, err);
  }
  const { out } = await node.run("config export");
  assert.ok(out.includes('"web never-on nodes where not_defined pingd or pingd lt 1"'), out);
  assert.ok(out.includes('alert("ops", "syslog", { about: ["nodes", "fencing"] })'), out);
  write(out);
  assert.equal((await run("plan")).code, 0);
});

test("a stopped cluster stays stopped", async () => {
  write(exported);

  // The edits of `systole cluster stop`, without an automatic start.
  const stopped = holdEdits(node.cib, false);
  assert.ok("edits" in stopped);
  const held = applyEdits(node.cib, stopped.edits);
  assert.ok(held.ok);
  node.cib = held.cib;
  assert.equal((await run("plan")).out, "The cluster matches cluster.ts.\n");
  assert.equal((await node.run("config export")).out, exported);
});

test("removing a resource from the file also removes its move", async () => {
  assert.equal((await node.run("resource move basket n1 --no-wait")).code, 0);
  edit('resource("basket", "dummy", {}, { monitor: false }),', "");
  const { code, err } = await run("apply --yes");
  assert.equal(code, 0, err);
  assert.ok(!(await node.run("cib query")).out.includes("cli-prefer-"));
});

describe("secrets", () => {
  const device = (password: string): string =>
    `<primitive id="bmc" class="stonith" type="systole:ipmi"><instance_attributes id="bmc-is">
<nvpair id="bmc-a" name="addresses" value="192.0.2.11"/><nvpair id="bmc-u" name="username" value="fencing"/>
<nvpair id="bmc-p" name="password" value="${password}"/></instance_attributes></primitive>`;

  beforeEach(async () => {
    const { out } = await node.run("cib query");
    node.cib = parseXml(out.replace("<resources>", `<resources>${device("correct horse")}`));
    exported = (await node.run("config export")).out;
  });

  test("are not in an exported file, and stay when it is applied", async () => {
    assert.ok(!exported.includes("correct horse"), exported);
    edit("fencing", "power");
    const { out } = await run("apply --yes");
    assert.match(out, /value="fencing" becomes "power"/);
    assert.match((await node.run("cib query")).out, /name="password" value="correct horse"/);
  });

  test("are hidden also where a resource has its agent from a template, or a parameter from its group", async () => {
    const device = node.described.find(({ kind }) => kind === "fence-device");
    const parameters = [{ name: "authorization", description: "", type: "secret", required: false }];
    const reference = device.reference.replace(device.name, "http");
    node.described = [...node.described, { ...device, name: "http", reference, parameters }];

    const secret = (id) =>
      `<instance_attributes id="${id}-is"><nvpair id="${id}-a" name="authorization" value="hidden-${id}"/></instance_attributes>`;
    const added = `<template id="plugs" class="stonith" type="systole:http"/>
<group id="rack">${secret("rack")}<primitive id="plug" template="plugs">${secret("plug")}</primitive></group>`;
    node.cib = parseXml((await node.run("cib query")).out.replace("<resources>", `<resources>${added}`));

    const { out } = await node.run("config export");
    assert.equal(out.match(/"secret:kept"/g)?.length, 3, out);
    assert.doesNotMatch(out, /hidden-/);
  });

  test("are hidden in an alert whose plugin declares them", async () => {
    const parameters = [{ name: "routing", description: "", type: "secret", required: true }];
    const sink = { ...node.described[0], kind: "alert", name: "pager", reference: "systole:pager", parameters };
    node.described = [...node.described, sink];

    const alerts = `<alerts><alert id="page" path="systole:pager"><instance_attributes id="page-is">
<nvpair id="page-r" name="routing" value="hidden-route"/></instance_attributes></alert></alerts>`;
    node.cib = parseXml((await node.run("cib query")).out.replace("</configuration>", `${alerts}</configuration>`));

    const { out } = await node.run("config export");
    assert.match(out, /routing: "secret:kept"/);
    assert.doesNotMatch(out, /hidden-/);
  });

  test("are redacted in a plan", async () => {
    edit("secret:kept", "battery staple");
    const { out } = await run("plan");
    assert.match(out, /\(password\): value="\*+" becomes "\*+"/);
    assert.ok(!/correct horse|battery staple/.test((await run("plan --json")).out));
  });

  test("that the cluster does not have are asked for", async () => {
    write(exported.replace('"bmc"', '"other"'));
    const { code, err } = await run("plan");
    assert.equal(code, 65);
    assert.match(err, /keeps secrets that this cluster does not have\. .*secret:file:[\s\S]*password of other/);
  });
});

describe("an invalid file is refused with the position and a suggestion", () => {
  /** What is wrong, a text of the exported file, its replacement, and the expected message. */
  const wrong: readonly (readonly [string, string, string, RegExp])[] = [
    [
      "a parameter",
      "program:",
      "progam:",
      /cluster\.ts:10:5: web: .* has no parameter "progam"\. Did you mean "program"\?/,
    ],
    ["an agent", '"process"', '"proces"', /cluster\.ts:10:5: web: .*Did you mean "process"\?/],
    [
      "an option",
      "operations:",
      "operatoins:",
      /cluster\.ts:10:5: resource "web" has the unknown key "operatoins".* Did you mean "operations"\?/,
    ],
    ["a value", '"migration-threshold": 3', '"migration-threshold": "x"', /cluster\.ts:10:5: web: .*is not a score/],
    [
      "a constraint",
      "resources: [",
      'constraints: ["web with bsket"], resources: [',
      /no resource "bsket"\. Did you mean "basket"\?/,
    ],
    ["a node", "resources: [", "nodes: { n7: { attributes: { a: 1 } } }, resources: [", /nodes: There is no node "n7"/],
    ["an id", '"till"', '"basket"', /basket/],
  ];
  for (const [what, before, text, message] of wrong) {
    test(what, async () => {
      edit(before, text);
      const { code, err } = await run("plan");
      assert.equal(code, 65, err);
      assert.match(err, message);
    });
  }
});
