// Tests downloading plugins from an HTTPS URL, and describing plugins without a node. The server is on loopback.

import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { bundlePlugin } from "../../../runtime/client/plugins/bundle.ts";
import { download } from "../../../runtime/client/plugins/download.ts";
import { digestOf, PACKED_FILES, TARBALL_LIMITS } from "../../../runtime/plugin-host/bundling.ts";
import { createCertificate } from "../../devices/certificate.ts";
import { systole } from "../../unit/cli/fake-node.ts";
import { tarball } from "../../unit/plugin-host/package/tar.ts";

const scratch = mkdtempSync(join(tmpdir(), "systole-download-"));
after(() => rmSync(scratch, { recursive: true }));
const certificate = createCertificate(scratch, ["127.0.0.1"]);
process.env["NODE_EXTRA_CA_CERTS"] = certificate.file;

const NO_NODE = ["--socket", join(scratch, "none"), "--json"];
const CODE = "export default {};";
const SCRIPT = `touch ${scratch}/ran`;
const BODIES: Readonly<Record<string, Buffer>> = {
  "/lamp.tgz": tarball([
    { path: "package/package.json", text: JSON.stringify({ scripts: { prepare: SCRIPT, postinstall: SCRIPT } }) },
    { path: `package/${PACKED_FILES.bundle}`, text: CODE },
  ]),
  "/escape": tarball([{ path: "../outside" }]),
  "/trust": tarball([{ path: "package.json", text: '{"systole":{"fullTrust":true}}' }, { path: "mod.ts" }]),
  "/large": Buffer.alloc(TARBALL_LIMITS.packedBytes + 1),
};

const authorizations: (string | undefined)[] = [];

async function serve(identity = certificate): Promise<string> {
  const server = createServer(identity, (request, response) => {
    authorizations.push(request.headers.authorization);
    const { pathname, searchParams } = new URL(request.url ?? "", "https://127.0.0.1");
    if (pathname === "/redirect") response.writeHead(302, { location: searchParams.get("to") ?? pathname }).end();
    else if (pathname === "/stall") response.write("a");
    else response.writeHead(pathname in BODIES ? 200 : 404).end(BODIES[pathname]);
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");

  const address = server.address();
  assert.ok(typeof address === "object" && address !== null);
  return `127.0.0.1:${address.port}`;
}

const host = await serve();

test("a download has the packed digest, runs no script, and gives its credentials only to its origin", async () => {
  const sha512 = digestOf(Buffer.from(CODE));
  const redirects = `redirect?to=https://${host}/redirect?to=https://${await serve()}/lamp.tgz`;
  const bundle = await bundlePlugin(`https://me:hunter2@${host}/${redirects}#hunter2`, { sha512 });

  assert.deepEqual([bundle.sha512, bundle.source], [sha512, `https://${host}/redirect`]);
  const basic = `Basic ${btoa("me:hunter2")}`;
  assert.deepEqual(authorizations, [basic, basic, undefined]);
  assert.ok(!existsSync(join(scratch, "ran")));
});

test("a bad download is refused before a node is asked, and the error has no credentials", async () => {
  const base = `https://me:hunter2@${host}`;
  const untrusted = await serve(createCertificate(mkdtempSync(join(scratch, "other-")), ["127.0.0.1"]));
  const cases = [
    [`${base}/lamp.tgz?`, "plugin-other-bytes"],
    [`${base}/escape?`, "plugin-package"],
    [`${base}/trust?`, "plugin-trust"],
    [`${base}/large?`, "plugin-unreadable"],
    [`${base}/missing?`, "plugin-unreadable"],
    [`${base}/redirect?`, "plugin-unreadable"],
    [`${base}/redirect?to=http://${host}/lamp.tgz&`, "plugin-unreadable"],
    [`http://${host}/lamp.tgz?`, "plugin-unreadable"],
    [`https://${untrusted}/lamp.tgz?`, "plugin-unreadable"],
  ];

  for (const [url, code] of cases) {
    const { out, err } = await systole(["plugin", "add", `${url}token=hunter2`, "--sha512", "other", ...NO_NODE]);
    assert.equal(JSON.parse(out).error.code, code, url);
    assert.doesNotMatch(out + err, /hunter2/);
  }
});

test("a stalled download times out", async () => {
  await assert.rejects(download(`https://${host}/stall`, 500), { code: "plugin-unreadable" });
});

test("without a node, bundled plugins and installed agents are described", async () => {
  const describe = async (...words: string[]) =>
    JSON.parse((await systole(["plugin", "describe", ...words, ...NO_NODE])).out);

  assert.equal((await describe("ip-address")).origin, "bundled");
  assert.equal((await describe("dummy", "--kind", "fence-device")).kind, "fence-device");
  assert.equal((await describe("dummy")).error.code, "ambiguous");
  assert.equal((await describe("ocf:nobody:nothing")).error.code, "not-found");
  assert.equal((await describe("lamp")).error.code, "not-running");
});
