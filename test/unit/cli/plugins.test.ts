// The plugin trust commands: prompts, failed trials of new versions, and required signatures.
// The fake node scripts the trial: `candidateSays` is what the new version's monitor reports, `otherSays` is another
// node's answer, and `saysThen` is that node's next answer.

import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { type LockedPlugin, readPluginLock } from "../../../runtime/model/records/plugin-lock.ts";
import { readTrustedKey } from "../../../runtime/plugin-host/trust/signature.ts";
import { FakeNode } from "./fake-node.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-cli-plugins-"));
after(() => rmSync(directory, { recursive: true, force: true }));

const agent = (summary: string, permissions = ""): string => `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({ name: "lamp", summary: "${summary}", parameters: Type.Object({ file: Type.String() }),
  permissions: { read: ["{file}"]${permissions} }, monitor: async () => "stopped" as const, start: async () => {}, stop: async () => {} });`;

writeFileSync(join(directory, "first.ts"), agent("first"));
writeFileSync(join(directory, "second.ts"), agent("second", ', run: ["lampctl"]'));

async function started(t: TestContext): Promise<{ node: FakeNode; locked: () => LockedPlugin | undefined }> {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  return { node, locked: () => readPluginLock(node.cib).plugins[0] };
}

test("the operator sees a plugin's permissions and is prompted; anything but yes changes nothing", async (t) => {
  const { node, locked } = await started(t);
  const no = await node.run(`plugin add ${directory}/first.ts`, { answer: "no" });
  assert.equal(no.code, 1);
  assert.match(
    no.err,
    /It requests these permissions:\n {3}read {2}\{file\} {2}read files\nand nothing else[\s\S]*Grant lamp these permissions\? \(yes or no\) [\s\S]*Nothing was changed: it was not approved\./,
  );
  assert.equal((await node.run(`plugin add ${directory}/first.ts`, { answer: "" })).code, 1);
  assert.equal(locked(), undefined);
  const yes = await node.run(`plugin add ${directory}/first.ts`, { answer: "yes" });
  assert.equal(yes.out, "The cluster has the resource-agent lamp now.\n");
  assert.deepEqual(locked()?.current.grants, { read: ["{file}"] });
});

test("withheld permissions stay withheld after an update, and new ones need approval", async (t) => {
  const { node, locked } = await started(t);
  await node.run(`plugin add ${directory}/first.ts --pending`);
  await node.run("plugin approve lamp --without read --yes");
  const updated = await node.run(`plugin update ${directory}/second.ts`, { answer: "y" });
  assert.equal(updated.code, 0, updated.err);
  assert.match(updated.err, /It requests MORE permissions than before:\n[\s\S]*\+ {2}run/);
  assert.match(updated.err, /read .*withheld/);
  assert.deepEqual(locked()?.current.grants, { run: ["lampctl"] });
});

test("revoking a permission of a plugin in use gives a warning", async (t) => {
  const { node } = await started(t);
  await node.run(`plugin add ${directory}/first.ts --yes`);
  const unused = await node.run("plugin approve lamp --without read --yes");
  assert.doesNotMatch(unused.out, /requests no permissions|Warning/);
  await node.run("plugin approve lamp --yes");
  const element = parseXml('<primitive id="light" class="ocf" provider="systole" type="lamp"/>');
  const parent = [{ name: "configuration" }, { name: "resources" }];
  const edited = applyEdits(node.cib, [{ edit: "put", parent, element }]);
  assert.ok(edited.ok);
  node.cib = edited.cib;
  const prompted = await node.run("plugin approve lamp --without read", { answer: "no" });
  assert.match(prompted.err, /Warning: lamp is used by light and loses read/);
});

test("a rollback that a node refuses needs --force, which names the risk", async (t) => {
  const { node, locked } = await started(t);
  await node.run(`plugin add ${directory}/first.ts --yes`);
  await node.run(`plugin update ${directory}/second.ts --yes`);
  node.plugins.otherSays = { node: "n2", state: "refused", text: "parameter mode is missing." };
  assert.match((await node.run("plugin rollback lamp")).err, /Nothing was changed: On n2: parameter mode/);
  assert.equal(locked()?.current.source, "second.ts");
  assert.match((await node.run("plugin rollback lamp --force")).out, /Warning: .* fenced/);
  assert.equal(locked()?.current.source, "first.ts");
  assert.match((await node.run(`plugin update ${directory}/second.ts --yes --force`)).out, /Warning: .* fenced/);
});

test("a plugin is not added when another node refuses it in place of its own", async (t) => {
  const { node, locked } = await started(t);
  node.plugins.otherSays = { node: "n2", state: "refused", text: "it has full trust here." };
  assert.equal((await node.run(`plugin add ${directory}/first.ts --yes`)).code, 1);
  assert.equal(locked(), undefined);
  node.plugins.otherSays = { node: "n2", state: "silent", text: "it is busy." };
  const added = await node.run(`plugin add ${directory}/first.ts --yes`);
  assert.equal(added.code, 0, added.err);
});

test("a version that reports another state is refused without --force", async (t) => {
  const { node, locked } = await started(t);
  await node.run(`plugin add ${directory}/first.ts --yes`);
  node.plugins.candidateSays = "stopped";
  const refused = await node.run(`plugin update ${directory}/second.ts --yes`);
  assert.equal(refused.code, 1);
  assert.match(refused.err, /Nothing was changed: it does not see what the present one sees\./);
  assert.match(refused.err, /! {2}monitor of web {2}running before, stopped with the new one/);
  assert.equal(locked()?.previous, undefined);
  assert.equal((await node.run(`plugin update ${directory}/second.ts --yes --force`)).code, 0);
  assert.equal(locked()?.current.unproven, true);
});

test("a version that another node rejects is refused, with that node's name and reason", async (t) => {
  const { node, locked } = await started(t);
  await node.run(`plugin add ${directory}/first.ts --yes`);
  const reason = "it did not say within 45 s whether it can run the new version.";
  node.plugins.otherSays = { node: "n2", state: "silent", text: reason };
  const refused = await node.run(`plugin update ${directory}/second.ts --yes`);
  assert.equal(refused.code, 1);
  assert.match(refused.err, new RegExp(`Nothing was changed: On n2: ${reason}`));
  assert.equal(locked()?.previous, undefined);
  node.plugins.otherSays = { node: "n2", state: "proven", text: "it starts, and nothing of it runs on this node." };
  const updated = await node.run(`plugin update ${directory}/second.ts --yes`);
  assert.equal(updated.code, 0, updated.err);
  assert.match(updated.out, /On n2: it starts, and nothing of it runs on this node\./);
});

test("a node that joins after the trial is consulted before the change commits", async (t) => {
  const { node, locked } = await started(t);
  await node.run(`plugin add ${directory}/first.ts --yes`);
  node.plugins.otherSays = { node: "n2", state: "absent", text: "it is not in the cluster now." };
  node.plugins.saysThen = { node: "n2", state: "refused", text: "it has no room for it." };
  const refused = await node.run(`plugin update ${directory}/second.ts --yes`);
  assert.equal(refused.code, 1, refused.out);
  assert.match(refused.err, /Nothing was changed: On n2: it has no room for it\./);
  assert.equal(locked()?.previous, undefined);
  node.plugins.otherSays = { node: "n2", state: "absent", text: "it is not in the cluster now." };
  node.plugins.saysThen = { node: "n2", state: "proven", text: "it starts." };
  assert.equal((await node.run(`plugin update ${directory}/second.ts --yes`)).code, 0);
  assert.ok(locked()?.previous !== undefined);
});

test("where signatures are required, only a signed bundle is added", async (t) => {
  const { node, locked } = await started(t);
  const { publicKey, privateKey } = generateKeyPairSync("ed25519");
  const [key, trusted, signature] = ["key.pem", "key.pub.pem", "lamp.sig"].map((file) => join(directory, file));
  assert.ok(key !== undefined && trusted !== undefined && signature !== undefined);
  writeFileSync(key, privateKey.export({ type: "pkcs8", format: "pem" }));
  writeFileSync(trusted, publicKey.export({ type: "spki", format: "pem" }));
  node.plugins.policy = "require";
  node.plugins.keys = [readTrustedKey(trusted)];
  const unsigned = await node.run(`plugin add ${directory}/first.ts --yes`);
  assert.match(unsigned.err, /Refused, nothing was changed: lamp is not signed\. Sign it with `systole plugin sign`/);
  assert.match(
    (await node.run(`plugin sign ${directory}/second.ts --key ${key} --out ${signature}`)).out,
    /has the signature of sha512-\S+ by SHA256:/,
  );
  const wrong = await node.run(`plugin add ${directory}/first.ts --yes --signature ${signature}`);
  assert.match(wrong.err, /not signed by a trusted key/);
  const printed = await node.run(`plugin sign ${directory}/first.ts --key ${key}`);
  assert.match(printed.out, /^[A-Za-z0-9+/]{86}==\n$/);
  writeFileSync(signature, printed.out);
  const added = await node.run(`plugin add ${directory}/first.ts --yes --signature ${signature}`);
  assert.match(added.out, /signature {3}signed by SHA256:/);
  assert.equal(locked()?.current.signatures?.length, 1);
});

test("a bundle is written, transferred and added unchanged", async (t) => {
  const { node, locked } = await started(t);
  const file = join(directory, "lamp.mjs");
  assert.match(
    (await node.run(`plugin bundle ${directory}/first.ts ${file}`)).out,
    /lamp\.mjs has the bundle, \d+ bytes, sha512-/,
  );
  const text = readFileSync(file, "utf8");
  assert.match(text, /lamp/);
  const added = await node.run(`plugin add ${file} --bundled --yes`);
  assert.equal(added.code, 0, added.err);
  const addedDigest = locked()?.current.sha512;
  assert.match(
    (await node.run(`plugin add ${directory}/first.ts`)).out,
    /has this version of the resource-agent lamp already/,
  );
  writeFileSync(file, `import "node:fs";\n${text}`);
  const tampered = await node.run(`plugin add ${file} --bundled --yes`);
  assert.equal(tampered.code, 65);
  assert.match(tampered.err, /imports "node:fs"; allowed are/);
  assert.equal(locked()?.current.sha512, addedDigest);
});
