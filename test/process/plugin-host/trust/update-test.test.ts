// Tests the verification of a new plugin version, on one node with real processes: parameters, power readings, and
// plugins from the node's configuration file.
//
// `node.prove(source)` runs that verification. `node.told(code)` waits for an event.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import type { EditResult } from "../../../../runtime/model/edits/plan.ts";
import { addPluginEdits, updatePluginEdits } from "../../../../runtime/model/edits/plugin.ts";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import { bundlePackage } from "../../../../runtime/plugin-host/package/bundler.ts";
import { openPackage } from "../../../../runtime/plugin-host/package/source.ts";
import type { ProofRequest } from "../../../../runtime/plugin-host/trust/types.ts";
import type { PluginEvent, PluginHostOptions } from "../../../../runtime/plugin-host/types.ts";
import type { AgentCall } from "../../../../runtime/services/calls.ts";
import { eventually } from "../../../eventually.ts";

const folder = mkdtempSync(join(tmpdir(), "systole-update-"));
after(() => rmSync(folder, { recursive: true, force: true }));

/** An agent whose start writes `summary` into the file. `more` adds parameters. */
const agent = (summary: string, more = ""): string => `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({ name: "lamp", summary: "${summary}",
  parameters: Type.Object({ file: Type.String(), ${more} }), permissions: { read: ["{file}"], write: ["{file}"] },
  monitor: async ({ fs, params }) => ((await fs.readText(params.file)) === undefined ? "stopped" : "running"),
  start: ({ fs, params }) => fs.writeText(params.file, "${summary}"), stop: ({ fs, params }) => fs.remove(params.file) });`;

const OPTIONAL = agent("optional", "mode: Type.Optional(Type.String())");
const REQUIRED = agent("required", "mode: Type.String()");

/**
 * A fence device whose `power` ends with the code `reading`. It logs "<TARGET" when a reading begins and ">" when it
 * ends, which shows any overlap.
 */
const device = (reading: string, more = ""): string => `import { defineFenceDevice, Type } from "systole/sdk";
export default defineFenceDevice({ name: "plug", summary: "A plug", bmcParameter: "host",
  parameters: Type.Object({ host: Type.String(), log: Type.String(), ${more} }), permissions: { write: ["{log}"] },
  async power(target, { fs, params, sleep }) {
    await fs.writeText(params.log, "<" + target, { append: true }); await sleep(20);
    await fs.writeText(params.log, ">", { append: true }); ${reading} },
  setPower: (target, want, { fs, params }) => fs.writeText(params.log, "SWITCHED", { append: true }) });`;

const alert = (parameters: string): string => `import { defineAlertSink, Type } from "systole/sdk";
export default defineAlertSink({ name: "bell", summary: "A bell", parameters: Type.Object({ ${parameters} }),
  permissions: {}, async deliver() {} });`;

const pairs = (id: string, values: Readonly<Record<string, string>>, set = "instance_attributes"): string =>
  `<${set} id="${id}-${set}">${Object.entries(values)
    .map(([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`)
    .join("")}</${set}>`;

const lamp = (values: Readonly<Record<string, string>>, meta = {}): string =>
  `<clone id="lamps"><primitive id="light" class="ocf" provider="systole" type="lamp">${pairs("light", values)}${pairs("light", meta, "meta_attributes")}</primitive></clone>`;

const plug = (log: string, meta = {}): string =>
  `<primitive id="rack" class="stonith" type="systole:plug">${pairs("rack", { host: "bmc", log, pcmk_host_map: "n1:1;n2:2;n3:3" })}${pairs("rack", meta, "meta_attributes")}</primitive>`;

const NODES = ["n1", "n2", "n3", "n4"].map((name, at) => `<node id="${at + 1}" uname="${name}"/>`).join("");

let made = 0;

function written(text: string): string {
  made += 1;
  const file = join(folder, `plugin-${made}.ts`);
  writeFileSync(file, text);
  return file;
}

function start(t: TestContext, options: Partial<PluginHostOptions> = {}) {
  const directory = mkdtempSync(join(folder, "node-"));
  const events: PluginEvent[] = [];
  const host = createPluginHost({
    nodeName: "n1",
    stateDirectory: directory,
    plugins: [],
    pluginsBase: folder,
    childEnvironment: {},
    sandbox: { requireSandbox: true },
    log: () => {},
    onAttribute: () => {},
    onEvent: (event) => events.push(event),
    ...options,
  });
  t.after(() => host.close());
  let cib = parseXml(
    `<cib validate-with="pacemaker-3.9"><configuration><crm_config/><nodes>${NODES}</nodes><resources/><constraints/></configuration><status/></cib>`,
  );
  host.trust.lockChanged(cib);
  const change = (result: EditResult): void => {
    assert.ok(!("refused" in result));
    const edited = applyEdits(cib, result.edits);
    assert.ok(edited.ok);
    cib = edited.cib;
    host.trust.lockChanged(cib);
  };
  const offer = async (text: string) => {
    const { bytes } = await bundlePackage(await openPackage(written(text), folder));
    const { sha512, plugin } = await host.trust.offer(bytes, []);
    const { kind, name, permissions, api = 0 } = plugin;
    return { kind, name, version: { sha512, api, source: "test.ts", permissions } };
  };
  return {
    host,
    file: join(directory, "file"),
    told: (code: string) => eventually(() => events.some((event) => event.code === code), code),
    configure(content: string, section = "resources"): void {
      const element = parseXml(`<${section}>${content}</${section}>`);
      change({ edits: [{ edit: "put", parent: [{ name: "configuration" }], element }], summary: "", notes: [] });
    },
    /** Adds the plugin to the cluster's plugin lock without a test on this node, as when the node is down. */
    async agree(text: string, edits = addPluginEdits, isApproved = true): Promise<void> {
      const { kind, name, version } = await offer(text);
      change(edits(cib, kind, name, isApproved ? { ...version, grants: version.permissions } : version));
      // Waits for the activation. `list` would also start every bundled plugin.
      await host.describe(name);
    },
    async prove(text: string, more: Partial<ProofRequest> = {}) {
      const { kind, name, version } = await offer(text);
      return await host.trust.prove({ kind, name, sha512: version.sha512, signatures: [], shadowMs: 0, ...more });
    },
    call(verb: AgentCall["verb"], parameters: AgentCall["parameters"], intervalMs = 0) {
      made += 1;
      const resource = { id: "light:0", class: "ocf", provider: "systole", type: "lamp" };
      return host.call("resource-agent", {
        id: made,
        resource,
        verb,
        parameters,
        meta: {},
        timeoutMs: 60_000,
        intervalMs,
      });
    },
  };
}

test("a version must accept the parameters that are configured, and those with which a resource was started", async (t) => {
  const node = start(t);
  const { file } = node;
  await node.agree(OPTIONAL);
  node.configure(lamp({ file }, { "target-role": "Stopped", maintenance: "true" }));
  assert.match((await node.prove(REQUIRED)).text, /light as configured: parameter mode is missing/);
  assert.equal((await node.prove(agent("other", "other: Type.Optional(Type.String())"))).good, true);

  await node.call("start", { file });
  await node.call("monitor", { file }, 10_000);
  node.configure(lamp({ file, mode: "a" }));
  for (const more of [{}, { purpose: "rollback" } as const]) {
    const proof = await node.prove(REQUIRED, more);
    assert.equal(proof.good, false);
    assert.match(proof.text, /light:0 as started on n1: parameter mode is missing/);
  }
  await node.agree(REQUIRED, updatePluginEdits);
  await node.told("plugin-unproven");
  assert.equal((await node.host.describe("lamp"))[0]?.summary, "optional", "a node that was away checks, too");

  await node.call("stop", { file });
  await node.call("monitor", { file });
  assert.equal((await node.prove(REQUIRED)).good, true, "it was stopped, and is configured as the new version needs");
});

test("the parameters of disabled devices and alerts count, too", async (t) => {
  const node = start(t);
  await node.agree(device('return "on";'));
  await node.agree(alert("tone: Type.String()"));
  node.configure(plug(node.file, { "target-role": "Stopped" }));
  const disabled = pairs("ring", { enabled: "false" }, "meta_attributes");
  node.configure(`<alert id="ring" path="systole:bell">${pairs("ring", { tone: "c" })}${disabled}</alert>`, "alerts");
  assert.match((await node.prove(device('return "on";', "key: Type.String()"))).text, /rack as configured: .*key/);
  assert.match((await node.prove(alert(""))).text, /ring as configured has no parameter tone/);
  assert.ok(!existsSync(node.file), "a disabled device is not read");
});

test("a deleted resource counts only while it runs", async (t) => {
  const node = start(t);
  const { file } = node;
  await node.agree(OPTIONAL);
  node.configure(lamp({ file }));
  await node.call("start", { file });
  await node.call("monitor", { file }, 10_000);
  node.configure("");
  assert.equal((await node.prove(REQUIRED)).good, false);
  await node.call("stop", { file });
  await node.call("monitor", { file });
  const { good, comparisons } = await node.prove(REQUIRED);
  assert.deepEqual({ good, comparisons }, { good: true, comparisons: [] });
});

test("both versions of a fence device read each target, one call at a time, and nothing is switched", async (t) => {
  const node = start(t);
  await node.agree(device('return "on";'));
  node.configure(plug(node.file));
  await eventually(() => node.host.status().used[0]?.state === "running", "the plugin runs");
  const same = await node.prove(device('return ["on" as const][0];'));
  assert.equal(same.good, true);
  assert.deepEqual(
    same.comparisons.map(({ verb, subject, candidate }) => `${verb} ${subject} ${candidate}`),
    ["power n2 through rack on", "power n3 through rack on"],
  );
  assert.equal(readFileSync(node.file, "utf8"), "<2><2><3><3>");
  assert.match((await node.prove(device('return "off";'))).text, /n2 through rack \(on before, off now\)/);

  let isOver = false;
  const own = { id: "rack", type: "systole:plug", parameters: { host: "bmc", log: node.file } };
  const reading = { device: own, verb: "power", target: "3", timeoutMs: 60_000, isMonitor: true } as const;
  const monitors = (async () => {
    for (let id = 1; !isOver; id += 1) await node.host.call("fence-device", { id, ...reading });
  })();
  const broken = await node.prove(device('throw new Error("404");')).finally(() => {
    isOver = true;
  });
  await monitors;
  assert.match(broken.text, /on before, error now/);
  assert.match(readFileSync(node.file, "utf8"), /^(<[23]>)+$/, "also beside the node's own calls");
});

test("a target that the current version cannot read does not count as equal", async (t) => {
  const node = start(t);
  await node.agree(device('throw new Error("404");'));
  node.configure(plug(node.file));
  await eventually(() => node.host.status().used[0]?.state === "running", "the plugin runs");
  const { good, text } = await node.prove(device('return "off";'));
  assert.equal(good, true, "a broken driver can be replaced");
  assert.match(text, /^it starts\. Not compared: n2 through rack, n3 through rack/);
});

test("a plugin from the node's file stays active until the cluster's has passed the test", async (t) => {
  const node = start(t, { plugins: [written(agent("own"))] });
  const { file } = node;
  const starter = async (): Promise<string> => {
    assert.equal((await node.call("start", { file })).outcome, "done");
    return readFileSync(file, "utf8");
  };
  node.configure(lamp({ file }));
  assert.equal(await starter(), "own");
  assert.equal((await node.prove(REQUIRED, { purpose: "add" })).good, false);
  assert.equal((await node.prove(OPTIONAL, { purpose: "add" })).good, true);
  await node.agree(agent("pending"), addPluginEdits, false);
  assert.equal(await starter(), "own");
  await node.agree(REQUIRED, updatePluginEdits);
  await node.told("plugin-unproven");
  assert.equal(await starter(), "own");
  await node.agree(OPTIONAL, updatePluginEdits);
  await eventually(async () => (await starter()) === "optional", "the cluster's takes over");
});

test("a plugin with full trust keeps its name", async (t) => {
  const own = join(folder, "trusted");
  const dropInDirectory = join(folder, "plugins.d");
  for (const directory of [own, dropInDirectory]) mkdirSync(directory, { mode: 0o755 });
  const manifest = { name: "lamp", type: "module", main: "lamp.ts", systole: { fullTrust: true } };
  writeFileSync(join(own, "package.json"), JSON.stringify(manifest), { mode: 0o644 });
  writeFileSync(join(own, "lamp.ts"), agent("trusted"), { mode: 0o644 });
  writeFileSync(join(dropInDirectory, "lamp.ts"), OPTIONAL, { mode: 0o644 });
  const node = start(t, { trustedPlugins: [own], dropInDirectory });
  const [dropIn] = await node.host.dropIns.list();
  assert.match(`${dropIn?.state} ${dropIn?.text}`, /^refused .*full trust/);
  assert.equal((await node.prove(OPTIONAL, { purpose: "add" })).good, false);
  await node.agree(OPTIONAL);
  await node.call("start", { file: node.file });
  assert.equal(readFileSync(node.file, "utf8"), "trusted");
  await node.told("plugin-duplicate");
});
