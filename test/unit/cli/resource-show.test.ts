// `resource show`, and the commands that inspect one resource before they act.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { ResourceDetails } from "../../../runtime/client/resources/details.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { CIB_TEXT, FakeNode } from "./fake-node.ts";

/** Starts a fake node and runs the command `lines` on it. The returned `run` asserts that its command succeeds. */
async function begin(t: TestContext, ...lines: readonly string[]) {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  const run = async (line: string): Promise<string> => {
    const { code, out, err } = await node.run(line);
    assert.equal(code, 0, `${line}\n${err}`);
    return out;
  };
  for (const line of lines) await run(line);
  const show = async (id: string): Promise<ResourceDetails> => JSON.parse(await run(`resource show ${id} --json`));
  return { node, run, show };
}

test("timeouts are those that the cluster uses, with their origin", async (t) => {
  const { run, show } = await begin(
    t,
    "resource create app process --param program=x --op monitor timeout=7s on-fail=block --no-wait",
  );
  const operations = async (): Promise<string[]> =>
    (await show("app")).operations.map((one) => `${one.name} ${one.timeoutMs} ${one.timeoutFrom} ${one.onFail}`);
  assert.deepEqual(await operations(), [
    "start 20000 agent restart",
    "stop 20000 built-in fence",
    "monitor 7000 operation block",
  ]);
  await run("defaults set timeout 5min --operations");
  assert.deepEqual(await operations(), [
    "start 300000 default restart",
    "stop 300000 default fence",
    "monitor 7000 operation block",
  ]);
});

test("a member has the constraints of its group and its tags, and a clone the operations of its member", async (t) => {
  const { show } = await begin(
    t,
    "constraint add desk prefers n1",
    "constraint add web prefers n2",
    "tag add shop till",
  );
  const till = await show("till");
  assert.deepEqual([till.parents, till.tags, till.constraints.length, till.failures], [["desk"], ["shop"], 1, []]);
  const clone = await show("database-clone");
  assert.deepEqual([clone.kind, clone.members[0]?.operations.length], ["promotable", 2]);
  assert.deepEqual(
    (await show("web")).failedOperations.map(({ node }) => node),
    ["n1"],
  );
});

test("no secret is shown, whether identified by its name, declared by the agent, or of an unavailable plugin", async (t) => {
  const { node, run } = await begin(t);
  const pair = (name: string, value: string): string => `<nvpair id="x-${name}" name="${name}" value="${value}"/>`;
  const set = (id: string, content: string): string =>
    `<instance_attributes id="${id}">${content}</instance_attributes>`;
  const rule = '<rule id="r" score="1"><expression id="e" attribute="#uname" operation="eq" value="n2"/></rule>';
  node.described = node.described.map((plugin) => ({
    ...plugin,
    parameters: [...plugin.parameters, { name: "pin", description: "", type: "secret", required: false }],
  }));
  node.cib = parseXml(
    CIB_TEXT.replace(
      '<meta_attributes id="web-meta">',
      `${set("a", pair("pin", "hush-1"))}${set("b", rule + pair("password", "hush-2"))}$&`,
    )
      .replace('type="stateful"/></clone>', `type="stateful">${set("c", pair("word", "hush-3"))}</primitive></clone>`)
      .replace("process 4711 has gone", "hush-1 is wrong"),
  );
  for (const line of [
    "resource show web",
    "resource show database-clone --json",
    "resource show",
    "resource show --json",
  ]) {
    const out = await run(line);
    assert.match(out, /\*{6}/);
    assert.doesNotMatch(out, /hush/);
  }
  assert.match(await run("resource show web"), /under the rule of b\n +password=\*{6}/);
  assert.match(await run("resource show web"), /program=\/usr\/bin\/shop/);
});

test("an invalid operation or parameter prevents the whole change", async (t) => {
  const { node } = await begin(t);
  const before = node.cib;
  assert.equal((await node.run("resource update web --meta priority=1 --op stop on-fail=stop")).code, 1);
  const { error } = JSON.parse((await node.run("resource create app process --param porgram=x --json")).out);
  assert.equal(error.code, "unknown-parameter");
  assert.match(error.details[0], /"porgram".*"program"/);
  assert.equal(node.cib, before);
});

test("debug-start refuses a resource that may be running", async (t) => {
  const { node, run } = await begin(t, "resource create app dummy --disabled", "resource unmanage app");
  const code = async (id: string): Promise<string> =>
    JSON.parse((await node.run(`resource debug-start ${id} --json`)).out).error.code;
  assert.deepEqual(
    [await code("web"), await code("till"), await code("database-clone"), await code("app")],
    ["running", "running", "running", "unmanaged"],
  );
  await run("resource manage app");
  await run("maintenance on");
  assert.equal(await code("app"), "unmanaged");
});

test("an action of a resource with one instance needs no --node", async (t) => {
  const { node, run } = await begin(t);
  const nodes: string[] = [];
  node.described = node.described.map((plugin) => ({ ...plugin, actions: [{ name: "flush", summary: "" }] }));
  node.askAgent = (request) => {
    nodes.push(request.node);
    return { outcome: "done", text: "" };
  };
  await run("resource action basket flush");
  assert.deepEqual(nodes, ["n2"]);
});

test("a bundle has its image, replicas, addresses, ports and storage, but no password", async (t) => {
  const { node, run, show } = await begin(t);
  const bundle = `<bundle id="box"><podman image="localhost/box:1" promoted-max="2" options="-e DB_PASSWORD=kiwi-7shop"/>
    <network ip-range-start="192.0.2.30"><port-mapping id="http" port="80" internal-port="8080"/></network>
    <storage><storage-mapping id="data" source-dir="/srv/box" target-dir="/data" options="ro"/></storage></bundle>`;
  node.cib = parseXml(CIB_TEXT.replace("</resources>", `${bundle}</resources>`));

  const text = await run("resource show box");
  for (const part of ["image=localhost/box:1", "replicas=2", "192.0.2.31", "80, inside 8080", "/srv/box at /data, ro"])
    assert.ok(text.includes(part), `${part} in ${text}`);
  const details = await show("box");
  assert.deepEqual(details.bundle?.addresses, ["192.0.2.30", "192.0.2.31"]);
  assert.doesNotMatch(text + JSON.stringify(details), /kiwi/);
  assert.equal((await show("web")).bundle, undefined);
});
