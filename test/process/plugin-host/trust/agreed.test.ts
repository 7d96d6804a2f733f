// Tests the cluster's locked plugins on one node with real processes: which ones run, why others do not, and updates
// without a gap.
//
// A plugin is locked, or agreed on, when the plugin lock in the CIB names its bundle. `offer` gives a node the bundle,
// and `change` edits the lock. `prove` compares a new version with the running one, for `shadowMs` if that is not 0.

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import type { EditResult } from "../../../../runtime/model/edits/plan.ts";
import {
  addPluginEdits,
  approvePluginEdits,
  removePluginEdits,
  rollbackPluginEdits,
  updatePluginEdits,
} from "../../../../runtime/model/edits/plugin.ts";
import type { PluginOffer } from "../../../../runtime/model/plugins/schema.ts";
import type { PluginVersion } from "../../../../runtime/model/records/plugin-lock.ts";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import { bundlePackage } from "../../../../runtime/plugin-host/package/bundler.ts";
import { openPackage } from "../../../../runtime/plugin-host/package/source.ts";
import type { SignatureRules } from "../../../../runtime/plugin-host/trust/signature.ts";
import type { FetchedBundle } from "../../../../runtime/plugin-host/trust/types.ts";
import type { PluginEvent, PluginHost } from "../../../../runtime/plugin-host/types.ts";
import type { AgentOutcome } from "../../../../runtime/services/calls.ts";
import { eventually } from "../../../eventually.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-agreed-"));
after(() => rmSync(directory, { recursive: true, force: true }));

const EMPTY = parseXml(
  `<cib validate-with="pacemaker-3.9"><configuration><crm_config/><nodes/><resources/><constraints/></configuration><status/></cib>`,
);

/** An agent whose service runs while a file exists. `monitor` is code that runs first. */
const agent = (version: string, monitor: string): string => `import { defineResourceAgent, Type } from "systole/sdk";
// ${version}
export default defineResourceAgent({ name: "lamp", summary: "${version}", parameters: Type.Object({ file: Type.String() }),
  permissions: { read: ["{file}"] },
  async monitor({ fs, params, state, sleep }) { const text = await fs.readText(params.file); ${monitor} return text === undefined ? "stopped" : "running"; },
  async start() {}, async stop() {} });`;

const FIRST = agent("first", "");
const SECOND = agent("second", 'if ((await state.get("seen")) === undefined) await state.set("seen", "by second");');
const WRONG = agent("wrong", 'return "stopped";');
const THROWS = 'throw new Error("I need a database"); export default 1;';

let made = 0;

async function bundle(text: string): Promise<Uint8Array> {
  made += 1;
  const file = join(directory, `plugin-${made}.ts`);
  writeFileSync(file, text);
  return (await bundlePackage(await openPackage(file, directory))).bytes;
}

interface Node {
  readonly host: PluginHost;
  readonly events: PluginEvent[];
  cib: Element;
  change(result: EditResult): Promise<void>;
  offer(bytes: Uint8Array): Promise<PluginOffer>;
  monitor(): Promise<AgentOutcome>;
  readonly file: string;
  readonly stateDirectory: string;
}

let calls = 0;

function start(
  t: { after(work: () => Promise<void>): void },
  options: {
    readonly signatures?: SignatureRules;
    readonly fetchBundle?: (sha512: string) => Promise<FetchedBundle>;
  } = {},
): Node {
  made += 1;
  const stateDirectory = join(directory, `node-${made}`);
  const events: PluginEvent[] = [];
  const file = join(directory, `lamp-${made}`);
  writeFileSync(file, "on");
  const host = createPluginHost({
    nodeName: "n1",
    stateDirectory,
    plugins: [],
    pluginsBase: directory,
    childEnvironment: {},
    sandbox: { requireSandbox: true },
    signatures: options.signatures ?? { policy: "off", keys: [] },
    fetchBundle: options.fetchBundle ?? (async () => undefined),
    log: () => {},
    onEvent: (event) => events.push(event),
    onAttribute: () => {},
  });
  t.after(() => host.close());
  const node: Node = {
    host,
    events,
    cib: EMPTY,
    file,
    stateDirectory,
    async change(result) {
      assert.ok(!("refused" in result), JSON.stringify(result));
      const edited = applyEdits(node.cib, result.edits);
      assert.ok(edited.ok);
      node.cib = edited.cib;
      host.trust.lockChanged(node.cib);
      await host.trust.verify();
      // Waits for the activation. `list` would also start every bundled plugin.
      await host.describe("ocf:systole:lamp");
    },
    offer: (bytes) => host.trust.offer(bytes, []),
    monitor() {
      calls += 1;
      const resource = { id: "lamp1", class: "ocf", provider: "systole", type: "lamp" };
      return host.call("resource-agent", {
        id: calls,
        resource,
        verb: "monitor",
        parameters: { file },
        meta: {},
        // The remaining time of an operation is not an integer.
        timeoutMs: 19_999.7,
        intervalMs: 10_000,
      });
    },
  };
  return node;
}

function versionOf({ sha512, plugin }: PluginOffer, source: string): PluginVersion {
  const { permissions, api = 0 } = plugin;
  return { sha512, api, source, permissions, grants: permissions };
}

const RUNNING: AgentOutcome = { outcome: "state", state: "running" };

/** Identifies the running version by the agent's summary. */
async function whichRuns({ host }: Node): Promise<string> {
  const [found] = await host.describe("lamp");
  return found?.summary ?? "none";
}

/** Whether the resource's state has "by second", which only the monitor of the second version writes. */
function hasStateOfSecond({ stateDirectory }: Node): boolean {
  const files = readdirSync(stateDirectory, { recursive: true, encoding: "utf8" }).filter((file) =>
    file.endsWith("lamp1.json"),
  );
  return files.some((file) => readFileSync(join(stateDirectory, file), "utf8").includes("by second"));
}

async function add(node: Node, text = FIRST): Promise<PluginVersion> {
  const version = versionOf(await node.offer(await bundle(text)), "first.ts");
  await node.change(addPluginEdits(node.cib, "resource-agent", "lamp", version));
  return version;
}

/** Adds the resource to the CIB. Versions are compared only on resources that are configured, or were started here. */
async function configure(node: Node): Promise<void> {
  const file = `<instance_attributes id="lamp1-p"><nvpair id="lamp1-file" name="file" value="${node.file}"/></instance_attributes>`;
  const element = parseXml(`<primitive id="lamp1" class="ocf" provider="systole" type="lamp">${file}</primitive>`);
  const parent = [{ name: "configuration" }, { name: "resources" }];
  await node.change({ edits: [{ edit: "put", parent, element }], summary: "", notes: [] });
}

async function update(node: Node, text: string, source: string): Promise<PluginVersion> {
  const version = versionOf(await node.offer(await bundle(text)), source);
  await node.change(updatePluginEdits(node.cib, "resource-agent", "lamp", version));
  return version;
}

test("a bundle is offered, locked and run; once removed, it no longer runs", async (t) => {
  const node = start(t);
  const offer = await node.offer(await bundle(FIRST));
  assert.equal(offer.plugin.reference, "ocf:systole:lamp");
  assert.deepEqual(offer.plugin.permissions, { read: ["{file}"] });
  assert.equal((await node.monitor()).outcome, "error");
  await node.change(addPluginEdits(node.cib, "resource-agent", "lamp", versionOf(offer, "first.ts")));
  assert.deepEqual(await node.monitor(), RUNNING);
  const [verified] = await node.host.trust.verify();
  assert.deepEqual(
    verified?.findings.map(({ what, good }) => `${what} ${good}`),
    ["bytes true", "manifest true", "approval true", "signature true", "process true"],
  );
  assert.match(readFileSync(join(directory, `node-${made - 1}`, "plugins.lock.json"), "utf8"), /"resource-agent lamp"/);
  await node.change(removePluginEdits(node.cib, "lamp", []));
  assert.match(JSON.stringify(await node.monitor()), /There is no resource-agent ocf:systole:lamp on this node/);
});

test("an update and a rollback take over without a gap", async (t) => {
  const node = start(t);
  await add(node);
  await configure(node);
  assert.deepEqual(await node.monitor(), RUNNING);
  let over = false;
  const outcomes: AgentOutcome[] = [];
  const watching = (async () => {
    while (!over) outcomes.push(await node.monitor());
  })();
  await update(node, SECOND, "second.ts");
  await eventually(async () => (await whichRuns(node)) === "second", "the second version runs");
  await eventually(() => hasStateOfSecond(node), "the second version has served a monitor");
  await node.change(rollbackPluginEdits(node.cib, "lamp"));
  await eventually(async () => (await whichRuns(node)) === "first", "the first version runs again");
  over = true;
  await watching;
  assert.ok(outcomes.length > 5);
  assert.deepEqual(
    outcomes.filter((outcome) => JSON.stringify(outcome) !== JSON.stringify(RUNNING)),
    [],
  );
  assert.match(
    node.events.map(({ text }) => text).join("\n"),
    /Plugin ocf:systole:lamp runs as second\.ts on n1 now, instead of first\.ts; no resource was stopped/,
  );
});

test("a version with different monitor results does not take over, and the previous one continues", async (t) => {
  const node = start(t);
  await add(node);
  await configure(node);
  assert.deepEqual(await node.monitor(), RUNNING);
  const offered = await node.offer(await bundle(WRONG));
  const proof = await node.host.trust.prove({
    kind: "resource-agent",
    name: "lamp",
    sha512: offered.sha512,
    signatures: [],
    shadowMs: 0,
  });
  assert.deepEqual(proof.comparisons, [
    { subject: "lamp1", verb: "monitor", present: "running", candidate: "stopped", agree: false },
  ]);
  assert.equal(
    proof.text,
    "the new version reports other states than the present one: lamp1 (running before, stopped now).",
  );
  await node.change(updatePluginEdits(node.cib, "resource-agent", "lamp", versionOf(offered, "wrong.ts")));
  assert.deepEqual(await node.monitor(), RUNNING);
  assert.equal(await whichRuns(node), "first");
  await eventually(async () => node.events.some(({ code }) => code === "plugin-unproven"), "it is told");
  const event = node.events.find(({ code }) => code === "plugin-unproven");
  assert.match(event?.text ?? "", /was not updated on n1: .* The previous version \(first\.ts\) stays in use\.$/);
  const [verified] = await node.host.trust.verify();
  assert.equal(verified?.good, false);
});

test("a node that missed the test of a new bundle reports that once it is locked, and tests it itself", async (t) => {
  const node = start(t);
  const other = (): string[] => node.events.filter(({ code }) => code === "plugin-other-bytes").map(({ text }) => text);
  await add(node);
  await configure(node);
  assert.deepEqual(await node.monitor(), RUNNING);
  const asked = versionOf(await node.offer(await bundle(SECOND)), "second.ts");
  const unasked = versionOf(await node.offer(await bundle(WRONG)), "wrong.ts");
  const request = { kind: "resource-agent", name: "lamp", sha512: asked.sha512, signatures: [], shadowMs: 0 };
  assert.ok((await node.host.trust.prove(request)).good);
  await node.change(updatePluginEdits(node.cib, "resource-agent", "lamp", asked));
  await eventually(async () => (await whichRuns(node)) === "second", "the second runs");
  assert.deepEqual(other(), [], "it was asked");
  const made = updatePluginEdits(node.cib, "resource-agent", "lamp", unasked);
  assert.ok(!("refused" in made));
  const edited = applyEdits(node.cib, made.edits);
  assert.ok(edited.ok);
  node.cib = edited.cib;
  node.host.trust.lockChanged(node.cib);
  assert.equal(other().length, 1, "at once, before anything is started");
  assert.match(other()[0] ?? "", /n1 runs a different version \(sha512-.*has missed its trial/);
  assert.deepEqual(await node.monitor(), RUNNING, "the new bytes do not run");
  await node.host.trust.verify();
  await node.change(rollbackPluginEdits(node.cib, "lamp"));
  assert.equal(other().length, 1, "what has run here needs no proof");
});

test("with the operator's override it takes over anyway; a rollback needs no test", async (t) => {
  const node = start(t);
  await add(node);
  await configure(node);
  await node.monitor();
  const version = versionOf(await node.offer(await bundle(WRONG)), "wrong.ts");
  await node.change(updatePluginEdits(node.cib, "resource-agent", "lamp", { ...version, unproven: true }));
  await eventually(async () => (await whichRuns(node)) === "wrong", "the wrong version runs");
  assert.deepEqual(await node.monitor(), { outcome: "state", state: "stopped" });
  await node.change(rollbackPluginEdits(node.cib, "lamp"));
  await eventually(async () => (await whichRuns(node)) === "first", "the first version runs again");
  assert.deepEqual(await node.monitor(), RUNNING);
});

test("a shadow monitors for its period and leaves no trace", async (t) => {
  const node = start(t);
  await add(node);
  await configure(node);
  await node.monitor();
  const { sha512 } = await node.offer(await bundle(SECOND));
  const proof = await node.host.trust.prove({
    kind: "resource-agent",
    name: "lamp",
    sha512: sha512,
    signatures: [],
    shadowMs: 1_500,
  });
  assert.equal(proof.text, "it starts and reports the same states as the present version in 2 rounds.");
  assert.ok(!existsSync(join(node.stateDirectory, "plugins", "state", "lamp1.json")));
  assert.equal(await whichRuns(node), "first");
});

test("a node reports a missing bundle, and fetches it from another node", async (t) => {
  const there = new Map<string, Uint8Array>();
  const node = start(t, { fetchBundle: async (sha512) => there.get(sha512) });
  const bytes = await bundle(FIRST);
  const helper = start(t);
  const version = versionOf(await helper.offer(bytes), "first.ts");
  await node.change(addPluginEdits(node.cib, "resource-agent", "lamp", version));
  const missing = node.events.find(({ code }) => code === "plugin-missing");
  assert.match(
    missing?.text ?? "",
    /^Plugin ocf:systole:lamp does not run on n1: the cluster has agreed on the bundle sha512-\S+, and this node does not have it\. Install it on this node with `systole plugin add PACKAGE`/,
  );
  there.set(version.sha512, await bundle(SECOND));
  await node.change(approvePluginEdits(node.cib, "lamp", {}));
  assert.match(JSON.stringify(await node.monitor()), /this node does not have it/, "other bytes are not taken");
  there.set(version.sha512, bytes);
  await node.change(approvePluginEdits(node.cib, "lamp", version.permissions));
  assert.deepEqual(await node.monitor(), RUNNING);
});

test("a node that is still fetching a bundle only warns, and does not ask the operator for it", async (t) => {
  let fetched: FetchedBundle = "fetching";
  const node = start(t, { fetchBundle: async () => fetched });
  const bytes = await bundle(FIRST);
  const version = versionOf(await start(t).offer(bytes), "first.ts");
  await node.change(addPluginEdits(node.cib, "resource-agent", "lamp", version));

  assert.equal((await node.monitor()).outcome, "unknown");
  assert.equal(node.host.status().used[0]?.state, "starting");
  assert.doesNotMatch(JSON.stringify([node.events, await node.host.trust.verify()]), /systole plugin add/);

  fetched = bytes;
  await eventually(() => node.events.some(({ code }) => code === "plugin-runs"), "the next attempt has the bytes");
  assert.deepEqual(await node.monitor(), RUNNING);
  const events = node.events.map(({ severity, code }) => `${severity} ${code}`);
  assert.deepEqual(events, ["warning plugin-fetching", "info plugin-runs"]);
});

/** Plugin processes below this one. */
function guests(): number[] {
  const below = (pid: number): number[] => {
    const text = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8");
    return text.split(" ").filter(Boolean).map(Number);
  };
  const isGuest = (pid: number): boolean =>
    readFileSync(`/proc/${pid}/cmdline`, "latin1").includes("--max-old-space-size");
  return below(process.pid).filter(isGuest);
}

test("an unused plugin has no process; it starts on first use, and stays", async (t) => {
  const node = start(t);
  const before = guests().length;
  await add(node);
  assert.deepEqual(node.host.status().used, []);
  await eventually(() => guests().length === before, "the process that described it has exited");
  const [verified] = await node.host.trust.verify();
  assert.equal(verified?.good, true);
  assert.match(JSON.stringify(verified?.findings), /can run here as agreed, and starts when it is first used/);
  const { sha512 } = await node.offer(await bundle(SECOND));
  const request = { kind: "resource-agent", name: "lamp", sha512, signatures: [], shadowMs: 0 };
  assert.match((await node.host.trust.prove(request)).text, /^it starts; the present version does not run on n1\./);
  await update(node, SECOND, "second.ts");
  await eventually(
    async () => (await whichRuns(node)) === "second" && guests().length === before,
    "only the second version runs",
  );
  assert.equal(guests().length, before, "nor has a new version");
  assert.deepEqual(await Promise.all([node.monitor(), node.monitor()]), [RUNNING, RUNNING]);
  assert.equal(guests().length, before + 1, "two calls at once start one process");
  assert.deepEqual(node.host.status().used, [{ plugin: "ocf:systole:lamp", state: "running" }]);
  assert.match(JSON.stringify((await node.host.trust.verify())[0]?.findings), /runs here as agreed/);
  const [pid] = guests().slice(-1);
  assert.deepEqual(await node.monitor(), RUNNING);
  assert.deepEqual(guests().slice(-1), [pid], "the next call finds it there");
});

test("a plugin used by a resource in the CIB has a process before its first call", async (t) => {
  const node = start(t);
  const before = guests().length;
  await add(node);
  await configure(node);
  await eventually(async () => node.host.status().used[0]?.state === "running", "the plugin runs");
  assert.deepEqual(node.host.status().used, [{ plugin: "ocf:systole:lamp", state: "running" }]);
  assert.equal(guests().length, before + 1);
});

test("without approval it does not run; with partial approval the rest is denied", async (t) => {
  const node = start(t);
  const { grants: _, ...waiting } = versionOf(await node.offer(await bundle(FIRST)), "first.ts");
  await node.change(addPluginEdits(node.cib, "resource-agent", "lamp", waiting));
  assert.match(JSON.stringify(await node.monitor()), /does not run: it has not been approved\. Review its permissions/);
  await node.change(approvePluginEdits(node.cib, "lamp", {}));
  const denied = await node.monitor();
  assert.ok(denied.outcome === "error");
  assert.equal(denied.code, "privileges");
  assert.match(denied.reason, /permissions\.read.*withheld.*systole plugin approve NAME/);
  assert.deepEqual(
    node.events.filter(({ kind }) => kind === "denied").map(({ code, resource }) => [code, resource]),
    [["permission-withheld", "lamp1"]],
    "a withheld permission is an event, as every denial",
  );
  await node.change(approvePluginEdits(node.cib, "lamp", waiting.permissions));
  assert.deepEqual(await node.monitor(), RUNNING);
});

test("a hand-edited CIB grants no more than the plugin requests", async (t) => {
  const node = start(t);
  const version = versionOf(await node.offer(await bundle(FIRST)), "first.ts");
  const grants = { ...version.permissions, run: ["*"], constructor: ["*"] };
  await node.change(addPluginEdits(node.cib, "resource-agent", "lamp", { ...version, grants }));
  assert.deepEqual(await node.monitor(), RUNNING);
  const [found] = await node.host.describe("lamp");
  assert.deepEqual(found?.permissions, { read: ["{file}"] });
  const odd = { ...version, permissions: { ...version.permissions, constructor: ["x"] } };
  await node.change(removePluginEdits(node.cib, "lamp", []));
  await node.change(addPluginEdits(node.cib, "resource-agent", "lamp", odd));
  assert.match(JSON.stringify(await node.monitor()), /asks for other permissions than were agreed on/);
  assert.equal((await node.host.trust.verify())[0]?.good, false);
});

test("signature policy: require refuses, warn reports", async (t) => {
  const strict = start(t, { signatures: { policy: "require", keys: [] } });
  await add(strict);
  assert.match(JSON.stringify(await strict.monitor()), /lamp is not signed/);
  const mild = start(t, { signatures: { policy: "warn", keys: [] } });
  await add(mild);
  assert.deepEqual(await mild.monitor(), RUNNING);
  assert.equal(mild.events.filter(({ code }) => code === "plugin-signature").length, 1);
});

test("an entry that does not match its bundle is refused", async (t) => {
  const node = start(t);
  const version = versionOf(await node.offer(await bundle(FIRST)), "first.ts");
  await node.change(addPluginEdits(node.cib, "resource-agent", "lantern", version));
  await node.change(addPluginEdits(node.cib, "fence-device", "lamp", version));
  await node.change(addPluginEdits(node.cib, "resource-agent", "lamp", { ...version, permissions: {}, grants: {} }));
  const texts = node.events
    .filter(({ code }) => code === "plugin-lock")
    .map(({ text }) => text.replace(/ See `.*/, ""));
  assert.deepEqual(texts, [
    "Plugin ocf:systole:lantern is refused: its name is lamp.",
    "Plugin stonith:systole:lamp is refused: it is a resource-agent.",
    "Plugin ocf:systole:lamp is refused: it asks for other permissions than were agreed on.",
  ]);
});

test("a bundle that is not a plugin is refused when offered", async (t) => {
  const node = start(t);
  const bytes = await bundle(THROWS);
  await assert.rejects(node.offer(bytes), /The plugin failed while it was loaded: .*I need a database/);
  await assert.rejects(node.offer(Buffer.from("export default {")), /does not parse/);
  await assert.rejects(node.offer(Buffer.from('import "node:fs"; export default 1;')), /imports "node:fs"/);
  await assert.rejects(node.offer(Buffer.from("export default 1;")), /has no plugin as its default export/);
  await assert.rejects(
    node.offer(Buffer.from("export default { kind: 'resource-agent', api: 9, spec: {} };")),
    /API 9, which is newer/,
  );
  await assert.rejects(node.offer(Buffer.from("await new Promise(() => {}); export default 1;")), /./);
});
