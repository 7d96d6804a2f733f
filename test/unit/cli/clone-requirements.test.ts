// Tests what an agent can require of a clone: meta attributes (`cloneMeta`), a single instance (`exclusive`), and no
// promotion. Covers the commands, the check of a configuration, the status, and configurations in TypeScript.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { formatXml, parseXml } from "../../../runtime/formats/xml.ts";
import { childNamed, element, sameElement } from "../../../runtime/kernel/cib/element.ts";
import { type Agents, configurationOf } from "../../../runtime/model/as-code/build.ts";
import { describeConfiguration } from "../../../runtime/model/as-code/describe.ts";
import type { Part } from "../../../runtime/model/as-code/document.ts";
import { bundledManifest } from "../../../runtime/plugin-host/catalogue/bundled.ts";
import { checkUse, type Lookup } from "../../../runtime/plugin-host/catalogue/use-check.ts";
import { statusWithProblems } from "../advice/examined.ts";
import { FakeNode } from "./fake-node.ts";

const NOTIFY = { notify: "true" };
const REDIS = "redis --param configuration=/etc/redis.conf --no-wait";

const pairs = (set: string, id: string, values: Readonly<Record<string, string>>, rule = ""): string =>
  `<${set} id="${id}">${rule}${Object.entries(values)
    .map(([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`)
    .join("")}</${set}>`;
const primitive = (type: string, content = ""): string =>
  `<primitive id="p" class="ocf" provider="systole" type="${type}">${content}</primitive>`;
const clone = (member: string, meta = {}): string =>
  `<clone id="c">${pairs("meta_attributes", "m", meta)}${member}</clone>`;
const cibWith = (resources: string, more = "") =>
  parseXml(
    `<cib><configuration><crm_config/><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes><resources>${resources}</resources><constraints/>${more}</configuration><status/></cib>`,
  );

async function cloneProblems(resources: string, more = "", lookup: Lookup = bundledManifest): Promise<string[]> {
  const problems = await checkUse(childNamed(cibWith(resources, more), "configuration") ?? element("none"), lookup);
  return problems.filter(({ code }) => code.includes("clone")).map(({ severity, code }) => `${severity} ${code}`);
}

async function startNode(t: TestContext): Promise<FakeNode> {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  const [base] = node.described;
  assert.ok(base);
  const agent = (name: string) => ({
    ...base,
    name,
    reference: `ocf:systole:${name}`,
    parameters: [],
    verbs: ["promote"],
  });
  node.described = [...node.described, { ...agent("redis"), cloneMeta: NOTIFY }, agent("filesystem")];
  return node;
}

/** The values of the meta attribute `notify` of all clones. */
const notifyOf = (node: FakeNode): string[] =>
  formatXml(node.cib).match(/(?<=id="[\w-]+-clone-meta[\w-]+" name="notify" value=")\w+/g) ?? [];

for (const commands of [
  [`resource create kv ${REDIS} --promotable`],
  [`resource create kv ${REDIS} --clone`],
  [`resource create kv ${REDIS}`, "resource promotable kv"],
  [`resource create kv ${REDIS} --group g`, "resource clone g"],
]) {
  test(`${commands.join("; ")} sets notify`, async (t) => {
    const node = await startNode(t);
    for (const command of commands) {
      const { code, out, err } = await node.run(command);
      assert.deepEqual([code, err, out.includes("notify")], [0, "", false]);
    }
    assert.deepEqual(notifyOf(node), ["true"]);
  });
}

test("the user's value wins with a warning, and the suggested command resolves the warning", async (t) => {
  const node = await startNode(t);
  const { code, out } = await node.run(`resource create kv ${REDIS} --promotable --meta notify=false`);
  assert.deepEqual([code, notifyOf(node)], [0, ["false"]]);
  const used = [{ plugin: "ocf:systole:redis", state: "running" as const, cloneMeta: NOTIFY }];
  const problems = () =>
    statusWithProblems(node.cib, undefined, { plugins: { confinement: "sandboxed", held: "", used } }).problems;
  const command = /"systole (resource update .*?)"/.exec(out)?.[1] ?? "none";
  assert.deepEqual(
    problems().map((text) => text.includes(command)),
    [true],
  );
  assert.equal((await node.run(command)).code, 0);
  assert.deepEqual([notifyOf(node), problems()], [["true"], []]);
});

test("a configuration without the meta attribute is applied, with a warning", async (t) => {
  const node = await startNode(t);
  const parameters = pairs("instance_attributes", "i", { configuration: "/etc/redis.conf" });
  const stdin = formatXml(cibWith(clone(primitive("redis", parameters), { promotable: "true" })));
  for (const command of ["cib verify -", "cib apply - --yes"]) {
    const { code, out, err } = await node.run(command, { stdin });
    assert.equal(code, 0, err);
    assert.match(out, /--meta notify=true/);
  }
});

test("the meta attribute counts where and how the scheduler reads it", async () => {
  const redis = primitive("redis");
  assert.deepEqual(await cloneProblems(redis), []);
  assert.deepEqual(await cloneProblems(clone(redis, { notify: "yes" })), []);
  assert.deepEqual(
    await cloneProblems(clone(redis), `<rsc_defaults>${pairs("meta_attributes", "d", NOTIFY)}</rsc_defaults>`),
    [],
  );
  const template = '<template id="t" class="ocf" provider="systole" type="redis"/>';
  for (const resources of [
    clone(`<group id="g">${redis}</group>`),
    clone(primitive("redis", pairs("meta_attributes", "own", NOTIFY))),
    template + clone('<primitive id="p" template="t"/>'),
    `<master id="c">${redis}</master>`,
  ])
    assert.deepEqual(await cloneProblems(resources), ["warning clone-meta"], resources);
});

test("an exclusive agent may have one instance, or parameters that allow more on every node", async () => {
  const lookup: Lookup = async (reference) => {
    const manifest = await bundledManifest(reference);
    const exclusive = { reason: "It would be damaged.", unless: { type: ["gfs2", "nfs"] } };
    return typeof manifest === "string" ? manifest : { ...manifest, exclusive };
  };
  const typed = (type: string, override = "") =>
    primitive("filesystem", pairs("instance_attributes", "i", { type }) + override);
  const onN2 = '<rule id="r" score="INFINITY"><expression id="e" attribute="#uname" operation="eq" value="n2"/></rule>';
  for (const resources of [typed("ext4"), clone(typed("nfs")), clone(typed("ext4"), { "clone-max": "1" })])
    assert.deepEqual(await cloneProblems(resources, "", lookup), [], resources);
  for (const resources of [
    clone(typed("ext4")),
    clone(typed("ext4"), { "clone-max": "2" }),
    clone(`<group id="g">${typed("ext4")}</group>`),
    clone(typed("nfs", pairs("instance_attributes", "n2", { type: "ext4" }, onN2))),
  ])
    assert.deepEqual(await cloneProblems(resources, "", lookup), ["error exclusive-cloned"], resources);
});

const agents: Agents = ({ type }) => ({ timeouts: {}, ...(type === "redis" && { cloneMeta: NOTIFY }) });

test("promotable() and clone() set the meta attribute, also around a group, unless the file sets it", () => {
  const redis: Part = { kind: "resource", id: "p", agent: "redis", parameters: {}, more: [] };
  const group: Part = { kind: "group", id: "g", members: [redis], more: [] };
  const notify = (part: Part) => {
    const { configuration } = configurationOf({ resources: [part], constraints: [], more: [] }, cibWith(""), agents);
    return formatXml(configuration).match(/(?<=name="notify" value=")\w+/g);
  };
  assert.deepEqual(notify({ kind: "promotable", id: "c", members: [redis], more: [] }), ["true"]);
  assert.deepEqual(notify({ kind: "clone", id: "c", members: [group], more: [] }), ["true"]);
  assert.deepEqual(notify({ kind: "clone", id: "c", members: [redis], meta: { notify: false }, more: [] }), ["false"]);
  assert.equal(notify(group), null);
});

test("an exported configuration changes nothing, with or without the meta attribute", () => {
  for (const meta of [{ promotable: "true" }, { promotable: "true", ...NOTIFY }]) {
    const cib = cibWith(clone(primitive("redis"), meta));
    const { configuration } = configurationOf(describeConfiguration(cib, agents), cib, agents);
    assert.ok(sameElement(configuration, childNamed(cib, "configuration") ?? cib));
  }
});

const EXT4 =
  "resource create data filesystem --param device=/dev/sdb --param directory=/srv --param type=ext4 --no-wait";

for (const commands of [
  [`${EXT4} --clone`],
  [EXT4, "resource clone data"],
  [`${EXT4} --clone --meta clone-max=1`, "resource update data-clone --meta clone-max=2"],
  [EXT4, "resource clone desk", "resource group desk data"],
]) {
  test(`ext4 is not mounted on several nodes by: ${commands.at(-1)}`, async (t) => {
    const node = await startNode(t);
    for (const command of commands.slice(0, -1)) assert.equal((await node.run(command)).code, 0, command);
    const before = node.cib;
    const { code, out, err } = await node.run(`${commands.at(-1)} --json`);
    assert.notEqual(code, 0);
    assert.match(out + err, /exclusive-cloned/);
    assert.equal(node.cib, before);
  });
}

test("a clone of ext4 fails cib verify and cib apply", async (t) => {
  const node = await startNode(t);
  const parameters = pairs("instance_attributes", "i", { device: "/dev/sdb", directory: "/srv", type: "ext4" });
  const stdin = formatXml(cibWith(clone(primitive("filesystem", parameters))));
  for (const command of ["cib verify - --json", "cib apply - --yes --json"]) {
    const { code, out, err } = await node.run(command, { stdin });
    assert.notEqual(code, 0);
    assert.match(out + err, /exclusive-cloned/);
  }
});

const UNIT = "resource create unit systemd:unit --no-wait";

for (const commands of [
  [`${UNIT} --promotable`],
  [`${UNIT} --group g`, "resource promotable g"],
  [`${UNIT} --clone`, "resource update unit-clone --meta promotable=true"],
  [`resource create kv ${REDIS} --group g`, "resource promotable g", UNIT, "resource group g unit"],
]) {
  test(`a unit is not made promotable by: ${commands.at(-1)}`, async (t) => {
    const node = await startNode(t);
    for (const command of commands.slice(0, -1)) assert.equal((await node.run(command)).code, 0, command);
    const before = node.cib;
    const { code, out, err } = await node.run(`${commands.at(-1)} --json`);
    assert.equal(code, 1);
    assert.match(out + err, /not-promotable/);
    assert.equal(node.cib, before);
  });
}

test("a promotable unit that was forced stays valid and editable, with a warning", async (t) => {
  const node = await startNode(t);
  assert.equal((await node.run(`${UNIT} --promotable --force`)).code, 0);
  assert.equal((await node.run("resource update unit-clone --meta clone-max=1")).code, 0);
  assert.ok(statusWithProblems(node.cib).reportedProblems?.some(({ code }) => code === "not-promotable"));

  const { code, out } = await node.run("cib verify - --json", { stdin: (await node.run("cib query")).out });
  assert.deepEqual([code, out.match(/not-promotable/g)?.length], [0, 1]);
});
