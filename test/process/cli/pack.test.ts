// Packs and publishes plugin projects with the real npm, against a registry on loopback, and loads what a user would
// get.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { json } from "node:stream/consumers";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { gunzipSync } from "node:zlib";
import Type from "typebox";
import { Value } from "typebox/value";
import { createProject } from "../../../runtime/authoring/new.ts";
import { packPlugin, writeTarball } from "../../../runtime/authoring/project/pack.ts";
import { writeSettings } from "../../../runtime/authoring/project/settings.ts";
import { TEMPLATES } from "../../../runtime/authoring/project/templates.ts";
import { bundlePlugin } from "../../../runtime/client/plugins/bundle.ts";
import { readTar } from "../../../runtime/plugin-host/bundling.ts";
import { createLoader } from "../../../runtime/plugin-host/catalogue/loader.ts";
import { describeInSandbox } from "../../../runtime/plugin-host/sandbox/describe.ts";
import { fingerprintOf, signersOf } from "../../../runtime/plugin-host/trust/signature.ts";
import { systole } from "../../unit/cli/fake-node.ts";

const scratch = mkdtempSync(join(tmpdir(), "systole-pack-"));

const Publication = Type.Object({
  name: Type.String(),
  versions: Type.Record(Type.String(), Type.Object({ dist: Type.Object({ tarball: Type.String() }) })),
  _attachments: Type.Record(Type.String(), Type.Object({ data: Type.String() })),
});

/** What the fake registry serves, by URL path: package documents and tarballs. */
const published = new Map<string, Buffer>();
const registry = createServer(async (request, response) => {
  if (request.method !== "PUT") {
    const body = published.get(decodeURIComponent(request.url ?? ""));
    response.writeHead(body === undefined ? 404 : 200).end(body ?? "{}");
    return;
  }

  const document = await json(request);
  assert.ok(Value.Check(Publication, document));
  const [version] = Object.values(document.versions);
  const [attachment] = Object.values(document._attachments);
  assert.ok(version && attachment);
  published.set(`/${document.name}`, Buffer.from(JSON.stringify(document)));
  published.set(new URL(version.dist.tarball).pathname, Buffer.from(attachment.data, "base64"));
  response.writeHead(201).end("{}");
});
let registryUrl = "";

before(async () => {
  await once(registry.listen(0, "127.0.0.1"), "listening");
  const address = registry.address();
  assert.ok(typeof address === "object" && address !== null);
  registryUrl = `http://127.0.0.1:${address.port}/`;

  const settings = [`registry=${registryUrl}`, `//127.0.0.1:${address.port}/:_authToken=test`, "noproxy=127.0.0.1"];
  write({ npmrc: [...settings, "update-notifier=false", "audit=false", "fetch-retries=0"].join("\n") });
  for (const name of Object.keys(process.env)) if (/^npm_config_/i.test(name)) delete process.env[name];
  process.env["npm_config_userconfig"] = join(scratch, "npmrc");
  process.env["npm_config_registry"] = registryUrl;
  process.env["npm_config_cache"] = join(scratch, "cache");
});
after(() => {
  registry.close();
  rmSync(scratch, { recursive: true, force: true });
});

function write(files: Readonly<Record<string, string | object>>): void {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(scratch, path)), { recursive: true });
    writeFileSync(join(scratch, path), typeof content === "string" ? content : JSON.stringify(content));
  }
}

function npm(directory: string, ...args: string[]) {
  return promisify(execFile)("npm", [...args, "--registry", registryUrl], { cwd: join(scratch, directory) });
}

async function filesIn(tarball: Buffer | undefined): Promise<Map<string, string>> {
  assert.ok(tarball);
  const entries = await readTar(gunzipSync(tarball), "the package");
  return new Map(entries.map(({ path, bytes = [] }) => [path.replace("package/", ""), Buffer.from(bytes).toString()]));
}

/** Writes a small npm package with a licence. */
function library(directory: string, name: string): void {
  write({
    [`${directory}/package.json`]: { name, version: "1.0.0", license: "MIT" },
    [`${directory}/index.js`]: `globalThis.mark = "code of ${name}";`,
    [`${directory}/LICENSE`]: `Terms of ${name}`,
  });
}

const CONTENT = ["README.md", "package.json", "packed/LICENSES.txt", "packed/plugin.d.ts", "packed/plugin.mjs"];

test("npm publish gives a package without sources or dependencies, which loads by its name", async () => {
  const project = await createProject("resource-agent", "lamp", scratch);
  library("lamp/node_modules/used", "used");
  library("lamp/node_modules/unused", "unused");
  appendFileSync(join(project, "lamp.ts"), 'import "used";\n');
  await npm("lamp", "publish");

  const files = await filesIn(published.get("/lamp/-/lamp-0.1.0.tgz"));
  assert.deepEqual([...files.keys()].sort(), CONTENT);
  const licences = files.get("packed/LICENSES.txt") ?? "";
  assert.deepEqual(licences.match(/^\w+(?= \d\S*: )/gm), ["used", "systole", "typebox"]);
  assert.match(licences, /Terms of used/);

  const fetched = await bundlePlugin("lamp");
  assert.equal(fetched.source, "lamp@0.1.0");
  assert.equal(Buffer.from(fetched.bytes).toString(), files.get("packed/plugin.mjs"));
  assert.match(files.get("packed/plugin.mjs") ?? "", /code of used/);

  // The project has packed/ now, which must not hide a change, or a missing entry.
  appendFileSync(join(project, "lamp.ts"), 'console.log("changed");\n');
  assert.notEqual((await bundlePlugin(project)).sha512, fetched.sha512);
  rmSync(join(project, "lamp.ts"));
  await assert.rejects(bundlePlugin(project), { code: "plugin-package" });
});

test("a member of a workspace is packed with its hoisted dependencies and its siblings, signed", async () => {
  library("hoisted", "hoisted");
  await npm("hoisted", "publish");
  library("shop/packages/sibling", "sibling");
  const dependencies = { hoisted: "1.0.0", sibling: "1.0.0" };
  const agent = readFileSync(join(TEMPLATES, "resource-agent/example-agent.ts"), "utf8");
  write({
    "shop/package.json": { name: "shop", private: true, workspaces: ["packages/*"] },
    "shop/packages/till/package.json": { name: "@shop/till", version: "2.0.0", type: "module", dependencies },
    "shop/packages/till/till.ts": `${agent}import "hoisted";\nimport "sibling";\n`,
    "shop/packages/till/README.md": "# till",
  });
  await npm("shop", "install");

  const { privateKey, publicKey } = generateKeyPairSync("ed25519");
  write({ "key.pem": privateKey.export({ type: "pkcs8", format: "pem" }).toString() });
  const [project, tarball] = [join(scratch, "shop/packages/till"), join(scratch, "till.tgz")];
  const ran = await systole(["plugin", "pack", project, "--out", tarball, "--key", join(scratch, "key.pem"), "--json"]);
  assert.equal(ran.code, 0, ran.out + ran.err);
  const { sha512, libraries } = JSON.parse(ran.out);
  assert.deepEqual(libraries, ["hoisted 1.0.0", "sibling 1.0.0"]);

  const files = await filesIn(readFileSync(tarball));
  assert.deepEqual([...files.keys()].sort(), [...CONTENT, "packed/plugin.mjs.sig"]);
  assert.match(files.get("packed/LICENSES.txt") ?? "", /Terms of hoisted[\s\S]*Terms of sibling/);
  assert.equal(JSON.parse(files.get("package.json") ?? "").dependencies, undefined);

  await npm(".", "publish", tarball);
  const fetched = await bundlePlugin("@shop/till@2.0.0");
  assert.deepEqual([fetched.sha512, fetched.source], [sha512, "@shop/till@2.0.0"]);
  const trusted = { file: "key.pem", key: publicKey, fingerprint: fingerprintOf(publicKey) };
  assert.equal(signersOf(sha512, fetched.signatures ?? [], [trusted]).length, 1);

  assert.equal((await bundlePlugin(project)).sha512, sha512);
  await assert.rejects(bundlePlugin(project, { workspace: false }), { code: "plugin-outside" });
  // Without its link, the directory is no member.
  rmSync(join(scratch, "shop/node_modules/@shop/till"));
  await assert.rejects(bundlePlugin(project), { code: "plugin-outside" });
});

test("a new project in a workspace is packed with a hoisted library, and is strict", async () => {
  write({ "mall/package.json": { name: "mall", private: true, workspaces: ["packages/*"] } });
  library("mall/node_modules/common", "common");
  const project = await createProject("resource-agent", "kiosk", join(scratch, "mall/packages"));
  // As `npm install` links it. This registry lacks the project's tools.
  symlinkSync(project, join(scratch, "mall/node_modules/kiosk"));
  appendFileSync(join(project, "kiosk.ts"), 'import "common";\n');

  const tarball = join(scratch, "kiosk.tgz");
  await writeTarball(await packPlugin(project), tarball);
  assert.match((await filesIn(readFileSync(tarball))).get("packed/plugin.mjs") ?? "", /code of common/);

  const options = { pluginsBase: scratch, bundleFolder: join(scratch, "bundles"), evaluate: describeInSandbox };
  const loaded = (await createLoader({ plugins: ["./kiosk.tgz"], ...options }).all()).find(
    ({ name }) => name === "kiosk",
  );
  assert.equal(loaded?.manifest?.strict, "declared");
});

test("every template of a plugin can be packed, and a node loads the tarball", async () => {
  const names: string[] = [];
  for (const template of readdirSync(TEMPLATES).filter((one) => one !== "cluster")) {
    const project = join(scratch, template);
    cpSync(join(TEMPLATES, template), project, { recursive: true });
    const name =
      readdirSync(project)
        .find((file) => file.endsWith(".test.ts"))
        ?.replace(".test.ts", "") ?? "";
    writeSettings(project, name, true);

    assert.ok((await writeTarball(await packPlugin(project), join(scratch, `${name}.tgz`))) < 200_000, template);
    names.push(name);
  }

  const plugins = names.map((name) => `./${name}.tgz`);
  const loader = createLoader({
    plugins,
    pluginsBase: scratch,
    bundleFolder: join(scratch, "bundles"),
    evaluate: describeInSandbox,
  });
  const loaded = (await loader.all()).filter(({ origin }) => origin === "configured");
  assert.deepEqual(loaded.map(({ name, problem }) => problem?.message ?? name).sort(), names.sort());
});

test("a plugin with full trust, and one that does not load, are not packed", async () => {
  write({
    "trusted/package.json": { name: "trusted", version: "1.0.0", systole: { fullTrust: true } },
    "trusted/trusted.ts": "export default 1;",
    "empty/package.json": { name: "empty", version: "1.0.0" },
    "empty/empty.ts": "export default 1;",
  });

  await assert.rejects(packPlugin(join(scratch, "trusted")), { code: "plugin-trust" });
  await assert.rejects(packPlugin(join(scratch, "empty")), { code: "plugin-kind" });
});
