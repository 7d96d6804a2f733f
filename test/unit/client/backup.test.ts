// Tests what a backup contains, who may export keys, and what a restore writes, keeps, refuses and names as missing.
// All credentials start with "kiwi-", so that a test can search for leaks.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import fc from "fast-check";
import { OWNER } from "../../../runtime/api/access.ts";
import { type BackupDeps, exportKeys, exportPlugin, exportSettings } from "../../../runtime/api/backup.ts";
import { type BackupSession, backup } from "../../../runtime/client/backup/create.ts";
import { encryptKeys } from "../../../runtime/client/backup/encryption.ts";
import { readBackup, writeBackup } from "../../../runtime/client/backup/file.ts";
import { restore } from "../../../runtime/client/backup/restore.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { snapshotOf } from "../../../runtime/kernel/cib/log.ts";
import { emptyCib } from "../../../runtime/kernel/cib/version.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { RESOURCES } from "../../../runtime/model/cib/sections.ts";
import { secretRecordEdit } from "../../../runtime/model/records/cluster-secrets.ts";
import { lockProperty } from "../../../runtime/model/records/plugin-lock.ts";
import { keyStateEdit, rosterEdit } from "../../../runtime/model/records/roster.ts";
import { clusterRecordEdit } from "../../../runtime/model/records/safety-state.ts";
import { loadConfig } from "../../../runtime/node/config/config.ts";
import { readGeneration } from "../../../runtime/node/config/generation.ts";
import { createKeyFile, writeKeyFile } from "../../../runtime/node/config/key.ts";
import { SystoleError } from "../../../runtime/os/errors.ts";
import { digestOf } from "../../../runtime/plugin-host/bundling.ts";
import type { ApiMethod, ApiParams, ApiResult } from "../../../runtime/protocol/control/schema.ts";
import { runs } from "../../runs.ts";
import { grow, newLog } from "../kernel/cib/log-harness.ts";
import { pairs, R1, resource } from "../model/status/remote-cibs.ts";

const root = mkdtempSync(join(tmpdir(), "systole-backup-"));
after(() => rmSync(root, { recursive: true, force: true }));

const passphrase = "correct horse battery";
const KEY = "ab".repeat(32);
const CODE = Buffer.from("export default {};");
const linksOf = (host: number) => [{ address: `203.0.113.${host}`, port: 7405 }];
const NODES = [1, 2].map((id) => ({ id, name: `n${id}`, links: linksOf(id) }));
const NODE_FILE = { cluster: "shop", node: "n1", nodes: NODES, keyFile: "cluster.key", stateDirectory: "state" };
const CREDENTIALS = {
  quorum: { arbiter: { plugin: "http", parameters: { token: "kiwi-token" } } },
  agentEnvironment: { PW: "kiwi-env" },
};
const SECRETS = ["word", ".remote.r1"].map((name, index) => ({
  name,
  revision: `${index}`.repeat(32),
  base: { adminEpoch: 0, epoch: 0, numUpdates: 0 },
  value: `kiwi-${index}`,
}));

const put = (xml: string): CibEdit => ({ edit: "put", parent: RESOURCES, element: parseXml(xml) });
const LOCKED = { sha512: digestOf(CODE), api: 1, source: "lamp.ts", permissions: {} };
const EDITS = [
  put(R1),
  rosterEdit({
    version: 1,
    nodes: NODES,
    lastId: 2,
    removed: [],
    unstarted: [],
    outdated: [],
    replaced: [{ node: 2, generation: 3, links: linksOf(9) }],
  }),
  clusterRecordEdit(emptyCib(), lockProperty("resource-agent", "lamp"), JSON.stringify(LOCKED)),
  ...SECRETS.map(({ name, revision }) => secretRecordEdit(emptyCib(), name, { revision, changedEpochMs: 0 })),
];

/** A directory that stands for a machine. With `settings`, it has a node's file; without, it is blank. */
function machine(settings?: object) {
  const directory = mkdtempSync(join(root, "m"));
  const file = join(directory, "node.json");
  if (settings !== undefined) writeFileSync(file, JSON.stringify({ ...NODE_FILE, ...settings }));
  return { directory, file, keyFile: join(directory, "cluster.key") };
}

type Handlers = { [Method in ApiMethod]?: (params: ApiParams<Method>) => Promise<ApiResult<Method>> };

/** A node to back up, with the real handlers. It has to fetch the plugin from a peer, which answers with `code`. */
function source({ settings = {}, edits = EDITS, code = CODE } = {}) {
  const config = machine({ ...CREDENTIALS, ...settings });
  writeKeyFile(config.keyFile, Buffer.from(KEY, "hex"));
  const snapshot = snapshotOf(grow(newLog(), 1, 1, () => edits));
  const events: unknown[] = [];
  const deps: BackupDeps = {
    config,
    host: { cib: snapshot.cib, emit: (event) => void events.push(event.code), fetchBundle: async () => code },
    plugins: { trust: { bundle: () => undefined } },
    replica: { values: async (revisions) => SECRETS.filter(({ revision }) => revisions.includes(revision)) },
  };

  const handlers: Handlers = {
    backup: async () => ({ cluster: "shop", primary: true, snapshot }),
    "backup-settings": async () => exportSettings(deps),
    "backup-plugin": ({ sha512 }) => exportPlugin(deps, sha512),
    "backup-keys": (params) => exportKeys(deps, params, OWNER),
  };
  const session: BackupSession = {
    who: "test",
    hello: { node: "n1", version: "1" },
    call: (method, params) => handlers[method]?.(params) ?? assert.fail(method),
  };
  return { session, deps, events, file: join(config.directory, "backup") };
}

/** Writes a backup with keys and returns its path. It uses the cheapest key derivation, to save time. */
async function completeBackup(): Promise<string> {
  const { session, deps, file } = source();
  await backup(session, file);
  const plain = await readBackup(file);
  const keys = await exportKeys(deps, { who: "test", revisions: SECRETS.map(({ revision }) => revision) }, OWNER);
  await writeBackup(file, { ...plain, encrypted: await encryptKeys(keys, plain, passphrase, 1) }, true);
  return file;
}

function filesIn(directory: string): string[] {
  const entries = readdirSync(directory, { recursive: true, withFileTypes: true });
  return entries.flatMap((entry) =>
    entry.isFile() && entry.name !== "incarnation" ? join(entry.parentPath, entry.name) : [],
  );
}

test("a backup with keys shows no credential, and leaves a blank machine lacking nothing", async () => {
  const { session, events, file } = source();
  await assert.rejects(backup(session, file, { passphrase: "short" }), { code: "usage" });
  const made = await backup(session, file, { passphrase });
  assert.deepEqual([made.omittedSecrets, made.omittedRemoteKeys, made.omittedPlugins, made.omittedSettings].flat(), []);
  assert.doesNotMatch(readFileSync(file, "utf8"), new RegExp(`kiwi-|${KEY}`));
  assert.deepEqual(events, ["person"]);

  const blank = machine();
  const { missing, written } = await restore(file, blank.file, { node: "n2", passphrase });
  const { self, agentEnvironment } = loadConfig(blank.file);
  assert.deepEqual([missing, self.name, agentEnvironment["PW"], readGeneration(blank.file)], [[], "n2", "kiwi-env", 3]);
  assert.equal(readFileSync(blank.keyFile, "utf8").trim(), KEY);
  for (const path of written) assert.equal(statSync(path).mode & 0o777, 0o600, path);
});

test("a restore names all that is missing", async () => {
  const references = pairs("instance_attributes", "p", {
    a: `secret:file:${root}/pw`,
    b: "secret:env:PW",
    c: "lrm://",
  });
  const settings = { plugins: ["./own.ts"], pluginSignatures: { policy: "require", keys: ["signer.pem"] } };
  const { session, events, file } = source({
    settings,
    edits: [...EDITS, put(resource("db", references))],
    code: Buffer.from("forged"),
  });
  const made = await backup(session, file);
  assert.deepEqual(
    [made.omittedSecrets, made.omittedRemoteKeys, made.omittedPlugins, events],
    [["word"], ["r1"], ["lamp"], []],
  );

  const blank = machine();
  const { missing } = await restore(file, blank.file, { node: "n1" });
  assert.deepEqual(
    missing.map(({ kind, name }) => `${kind} ${name.replace(blank.directory, ".")}`),
    [
      "key ./cluster.key",
      "setting quorum.arbiter.parameters.token",
      "setting agentEnvironment.PW",
      "file ./own.ts",
      "file ./signer.pem",
      `file ${root}/pw`,
      "file /var/lib/pacemaker/lrm/secrets/db/c",
      "variable PW",
      "secret word",
      "remote-key r1",
      "plugin lamp",
    ],
  );
});

test("a backup without settings or plugins has the list of bundles, without which 0.4.0 refuses version 2", async () => {
  const { session, deps, file } = source({ edits: [put(R1)] });
  writeFileSync(deps.config.file, "invalid");
  assert.equal((await backup(session, file)).hasNodeFile, false);
  assert.match(readFileSync(file, "utf8"), /^\{"format":"systole-backup","version":2,/);
  assert.deepEqual((await readBackup(file)).bundles, []);
});

test("a backup of format 1 restores with a node's file", async () => {
  const { session, file } = source();
  await backup(session, file);
  const { settings: _settings, bundles: _bundles, ...store } = await readBackup(file);
  await writeBackup(file, store, true);
  writeFileSync(file, readFileSync(file, "utf8").replace('"version":2', '"version":1'));

  const second = machine({ node: "n2" });
  await assert.rejects(restore(file, machine().file, { node: "n1" }), { code: "config-unreadable" });
  assert.deepEqual((await restore(file, second.file)).missingPlugins, ["lamp"]);
  assert.equal(readGeneration(second.file), 3);
});

test("an administrator who is not root exports no key", async () => {
  const caller = { ...OWNER, uid: OWNER.uid + 1 };
  await assert.rejects(exportKeys(source().deps, { who: "root", revisions: [] }, caller), { code: "not-allowed" });
});

test("during a key change, the new key is exported once the change is final", async () => {
  for (const phase of ["learn", "use"] as const) {
    const { deps } = source();
    const { fingerprint } = createKeyFile(`${deps.config.keyFile}.next`);
    const { host } = source({ edits: [keyStateEdit({ change: { fingerprint, phase, generated: true } })] }).deps;
    const { clusterKey } = await exportKeys({ ...deps, host }, { who: "test", revisions: [] }, OWNER);
    assert.equal(clusterKey === KEY, phase === "learn");
  }
});

test("a refused restore writes nothing, and a failed one leaves nothing", async () => {
  const file = await completeBackup();
  const blank = machine();
  for (const [options, code] of [
    [{ passphrase }, "config-unreadable"],
    [{ node: "n1" }, "backup-passphrase"],
    [{ node: "n1", passphrase: "wrong" }, "backup-passphrase"],
    [{ node: "n7", passphrase }, "not-found"],
  ] as const)
    await assert.rejects(restore(file, blank.file, options), { code });
  assert.deepEqual(readdirSync(blank.directory), []);

  const used = machine({});
  await restore(file, used.file, { withoutKeys: true });
  const before = filesIn(used.directory);
  mkdirSync(used.keyFile);
  await assert.rejects(restore(file, used.file, { passphrase }), { code: "store-not-empty" });
  await assert.rejects(restore(file, used.file, { passphrase, node: "n2" }), { code: "file-exists" });
  await assert.rejects(restore(file, used.file, { passphrase, overwrite: true }), { code: "file-unwritable" });
  assert.deepEqual(filesIn(used.directory), before);
});

test("a blank machine with the address of one node is not restored as another", async () => {
  const nodes = [NODES[0], { ...NODES[1], links: [{ address: "127.0.0.1", port: 7405 }] }];
  const { session, file } = source({ settings: { nodes }, edits: [put(R1)] });
  await backup(session, file);

  const blank = machine();
  await assert.rejects(restore(file, blank.file, { node: "n1" }), { code: "address-missing", message: /--node n2/ });
  assert.deepEqual(readdirSync(blank.directory), []);
  assert.deepEqual((await restore(file, blank.file, { node: "n2" })).missingAddresses, []);

  // The operator's file is taken as it is.
  assert.deepEqual((await restore(file, machine({ nodes }).file, { node: "n1" })).missingAddresses, ["203.0.113.1"]);
});

test("a newer key and a newer generation are kept and named", async () => {
  const { file, keyFile } = machine({ node: "n2" });
  createKeyFile(keyFile);
  writeFileSync(`${file}.generation`, "5\n");

  assert.deepEqual((await restore(await completeBackup(), file, { passphrase })).kept, [keyFile, `${file}.generation`]);
  assert.notEqual(readFileSync(keyFile, "utf8").trim(), KEY);
  assert.equal(readGeneration(file), 5);
});

test("a replaced machine stays shut out", async () => {
  const saved = await completeBackup();
  const withStore = machine({ node: "n2" });
  await restore(saved, withStore.file, { passphrase });
  rmSync(`${withStore.file}.generation`);
  const atFormerAddress = machine({ node: "n2", nodes: [NODES[0], { ...NODES[1], links: linksOf(9) }] });

  for (const { file } of [withStore, atFormerAddress]) {
    const { missing } = await restore(saved, file, { passphrase, overwrite: true });
    assert.deepEqual([readGeneration(file), missing[0]?.kind], [undefined, "generation"]);
  }
});

test("another cluster gets the secrets, but no key", async () => {
  const { file } = machine({ ...CREDENTIALS, cluster: "copy" });
  const { missing } = await restore(await completeBackup(), file, { passphrase, otherCluster: true });
  assert.deepEqual(
    missing.map(({ kind }) => kind),
    ["key", "remote-key"],
  );
});

test("a forged file with a valid checksum never passes the passphrase, and crashes nothing without it", async () => {
  const file = await completeBackup();
  const [head = "", body = ""] = readFileSync(file, "utf8").split("\n");
  let valueCount = 0;
  // The reviver visits every value, so `position` below selects the value to forge.
  JSON.parse(body, () => valueCount++);
  const forgery = fc.oneof(fc.constant(undefined), fc.string(), fc.integer({ min: 19 }), fc.jsonValue({ maxDepth: 1 }));

  const property = fc.asyncProperty(fc.nat(valueCount - 2), forgery, async (position, forged) => {
    let index = 0;
    const changed = JSON.stringify(JSON.parse(body, (_, value) => (index++ === position ? forged : value)));
    fc.pre(changed !== body);
    const sha256 = createHash("sha256").update(changed).digest("hex");
    writeFileSync(file, `${JSON.stringify({ ...JSON.parse(head), sha256 })}\n${changed}\n`);

    const blank = machine();
    await assert.rejects(restore(file, blank.file, { node: "n2", passphrase }), {
      code: /^backup-(invalid|passphrase)$/,
    });
    await restore(file, blank.file, { node: "n2", withoutKeys: true }).catch((error: unknown) => {
      if (!(error instanceof SystoleError)) throw error;
      assert.ok(!existsSync(blank.file));
    });
  });
  await fc.assert(property, { seed: 1, numRuns: runs(400) });
});
