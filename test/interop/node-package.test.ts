// The Node.js of the packages: what it needs from a machine, and which sources the build accepts.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { type TestContext, test } from "node:test";
import { condaNode } from "../../runtime/packaging/node-conda.ts";
import { CONDA_NODE_VERSION, CONDA_PACKAGES } from "../../runtime/packaging/node-conda-pins.ts";
import { nodeRelease } from "../../runtime/packaging/node-release.ts";
import { filesBelow, put } from "../../runtime/packaging/tree.ts";
import { ROOT } from "../docs/pages.ts";
import { runSync } from "../lab/command.ts";
import { requires } from "../lab/requires.ts";
import { writeNodeArchive } from "./node-archive.ts";

const GLIBC = /^(lib(c|m|dl|rt|pthread)\.so|ld-linux)/;
/** The minor version of glibc that the packages require: that of RHEL 8. */
const GLIBC_MINOR = 28;

function scratch(t: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), "systole-node-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

function captures(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].flatMap(([, captured]) => captured ?? []);
}

test("conda-forge's build brings every library but glibc 2.28, and their licences", {
  skip: requires({ readelf: "binutils" }),
}, async () => {
  const directory = await condaNode();
  const binaries = filesBelow(directory).filter((file) => file !== "LICENSE");

  const headers = runSync(["readelf", "--dynamic", "--version-info", ...binaries], { cwd: directory });

  const needed = new Set(captures(headers, /\(NEEDED\).*\[(.*)\]/g).filter((name) => !GLIBC.test(name)));
  assert.deepEqual(["bin/node", ...[...needed].sort().map((name) => `lib/${name}`)], binaries);
  assert.equal(Math.max(...captures(headers, /Name: GLIBC_2\.(\d+)/g).map(Number)), GLIBC_MINOR);
  assert.deepEqual(
    binaries.filter((file) => readFileSync(join(directory, file)).includes(basename(directory))),
    [],
    "no path of this machine",
  );

  const licences = readFileSync(join(directory, "LICENSE"), "utf8");
  for (const { name } of CONDA_PACKAGES) assert.match(licences, new RegExp(`=\\n${name} .*\\n=+\\n\\n\\S`));
  assert.match(licences, /GCC RUNTIME LIBRARY EXCEPTION[\s\S]+GNU GENERAL PUBLIC LICENSE/);
});

test("a copy of conda-forge's build uses the machine's /etc/ssl", {
  skip: requires("namespaces", { openssl: "openssl" }),
}, async (t) => {
  const directory = scratch(t);
  cpSync(await condaNode(), join(directory, "copy"), { recursive: true });
  mkdirSync(join(directory, "ssl"));
  const subject = ["-subj", "/CN=localhost", "-addext", "subjectAltName=IP:127.0.0.1"];
  const files = ["-keyout", "key.pem", "-out", "ssl/cert.pem"];
  runSync(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", ...subject, ...files], { cwd: directory });
  const machine = 'ip link set lo up; mount --bind ssl /etc/ssl; exec env -i copy/bin/node "$@"';
  const node = (...args: string[]) =>
    runSync(["unshare", "--mount", "--net", "sh", "-ec", machine, "sh", ...args], { cwd: directory }).trim();
  assert.equal(node("--version"), `v${CONDA_NODE_VERSION}`);

  const handshake = `const options = { key: fs.readFileSync("key.pem"), cert: fs.readFileSync("ssl/cert.pem") };
    tls.createServer(options).listen(443, () => {
      const socket = tls.connect(443, "127.0.0.1", { rejectUnauthorized: false }, () => {
        console.log(socket.authorized);
        process.exit();
      });
    });`;
  assert.equal(node("--eval", handshake), "false");
  assert.equal(node("--use-openssl-ca", "--eval", handshake), "true");

  assert.equal(node("--print", "crypto.getFips()"), "0");
  const fips = "nodejs_conf = init\n[init]\nalg_section = algorithms\n[algorithms]\ndefault_properties = fips=yes\n";
  const providers = "[init]\nproviders = providers\n[providers]\ndefault = builtin\n[builtin]\nactivate = 1\n";
  const randomness = "[init]\nrandom = random\n[random]\nproperties = -fips\nseed_properties = -fips\n";
  writeFileSync(join(directory, "ssl/openssl.cnf"), fips + providers + randomness);
  assert.equal(node("--print", "crypto.getFips()"), "1");
});

test("an archive of the Node.js project is used only with its checksum", async (t) => {
  const directory = scratch(t);
  const archives = join(directory, "archives");
  const text = createHash("sha256").update(directory).digest("hex");
  put(directory, "program", { text });
  await assert.rejects(nodeRelease("arm64", archives), /linux-arm64\.tar\.xz/);
  const archive = writeNodeArchive(archives, "arm64", join(directory, "program"));

  const node = await nodeRelease("arm64", archives);
  t.after(() => rmSync(node.directory, { recursive: true }));

  assert.equal(node.version, "24.0.0");
  assert.equal(readFileSync(node.program, "utf8"), text);
  await assert.rejects(nodeRelease("x64", archives), /linux-x64\.tar\.xz/, "it does not fall back to conda-forge");
  writeFileSync(archive, "\0\0\0\0", { flag: "a" });
  await assert.rejects(nodeRelease("arm64", archives), /SHASUMS256\.txt/);
});

test("without a source of Node.js, the build stops and names the alternative", (t) => {
  const directory = scratch(t);
  for (const path of ["package.json", "runtime/packaging", "node_modules/zx"])
    cpSync(join(ROOT, path), join(directory, path), { recursive: true });
  mkdirSync(join(directory, "bin"));
  cpSync("/bin/bash", join(directory, "bin/bash"));
  const args = ["--import", import.meta.resolve("tsx"), "runtime/packaging/node-release.ts"];

  const { status, stderr } = spawnSync(process.execPath, args, {
    cwd: directory,
    env: { PATH: join(directory, "bin") },
    encoding: "utf8",
  });

  assert.equal(status, 1);
  assert.match(stderr, /^micromamba .*SYSTOLE_NODE_ARCHIVES.*\n$/);
});
