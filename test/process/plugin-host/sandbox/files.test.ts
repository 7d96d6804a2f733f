// `ctx.fs` through the real sandbox, with real files, links and FIFOs.
//
// `plugin.add` defines a scenario that runs inside the sandbox, and returns a function that calls it. `outcome` gives
// "ok", an error code, or "denied" with the missing permission (scenarios.ts). The plugin may read and write `open`,
// only write `blind`, read parts of `some`, and not use `closed`.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import {
  chmodSync,
  existsSync,
  lchownSync,
  linkSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { proposePermissions } from "../../../../runtime/plugin-host/capabilities/audit.ts";
import { ROOT } from "../../../docs/pages.ts";
import { sandboxedPlugin } from "./scenarios.ts";

const LIMIT = { timeout: 300_000 };
const plugin = sandboxedPlugin({
  read: [
    "{directory}/open/**",
    "{directory}/some/*.conf",
    "{directory}/some/deep/one",
    "status {directory}/open/**",
    "content {directory}/open/*",
  ],
  write: ["{directory}/open/**", "{directory}/blind/*", "{directory}/far/away/**", "flush {directory}/open/*"],
});

/** A directory with a secret outside the grants, and links to it from inside. */
function prepare(): { directory: string; at: (path: string) => string } {
  const directory = plugin.directory();
  const at = (path: string): string => join(directory, path);
  for (const name of ["open", "blind/directory", "some/deep", "some/other", "closed/empty"])
    mkdirSync(at(name), { recursive: true });
  for (const name of ["closed/secret", "blind/secret", "some/a.conf", "some/b.key", "open/setuid", "open/plain"])
    writeFileSync(at(name), "secret", { mode: 0o600 });
  chmodSync(at("open/setuid"), 0o4755);
  symlinkSync(at("closed"), at("open/to-directory"));
  symlinkSync(at("closed/secret"), at("open/to-file"));
  symlinkSync(at("open/plain"), at("open/to-plain"));
  symlinkSync(directory, at("open/to-top"));
  linkSync(at("closed/secret"), at("open/hard"));
  execFileSync("mkfifo", [at("open/fifo")]);
  return { directory, at };
}

const systemCalls = plugin.add(async ({ fs, params }) => {
  const top = `${params.directory}/open`;
  const file = `${top}/plain`;
  await fs.flush?.(file);
  return [
    (await fs.status?.(file, { cached: true }))?.sizeBytes,
    (await fs.treeSize?.(file))?.sizeBytes,
    ((await fs.freeBytes?.(top, { timeoutMs: 60_000 })) ?? 0) > 0,
    await fs.canAccess?.(file, "read"),
    (await fs.realPath?.(`${top}/to-plain`))?.endsWith("/open/plain"),
    (await fs.listNames?.(top))?.[0],
    new TextDecoder().decode(await fs.readRange?.(file, { position: -3, length: 2 })),
    await fs.probeWrites?.([file]),
  ];
});

const ordinary = plugin.add(async ({ fs, params }, { bytes, outcome }) => {
  const top = `${params.directory}/open/a`;
  const large = new Uint8Array(1024 * 1024).map((_, at) => at % 251);
  await fs.makeDirectory(`${top}/b`, { recursive: true, mode: 0o777 });
  await fs.makeDirectory(`${top}/b`, { recursive: true });
  await fs.writeBytes(`${top}/large`, large, { mode: 0o666 });
  await fs.writeText(`${top}/log`, "one ", { append: true, mode: 0o640 });
  await fs.writeBytes(`${top}/log`, bytes("two"), { append: true });
  await fs.rename(`${top}/log`, `${top}/old`);
  await fs.chmod(top, 0o750);
  const modes = await Promise.all(["", "/b", "/large", "/old"].map(async (name) => (await fs.stat(top + name))?.mode));
  return {
    modes,
    same: Buffer.from(large).equals((await fs.readBytes(`${top}/large`)) ?? bytes("")),
    text: await fs.readText(`${top}/old`),
    list: (await fs.list(top))?.map(({ name, type }) => `${name} ${type}`),
    missing: [await fs.list(`${top}/no`), await fs.stat(`${top}/no`), await fs.readBytes(`${top}/no`)].map(String),
    codes: [
      await outcome(fs.writeText(`${top}/old`, "", { exclusive: true })),
      await outcome(fs.makeDirectory(top)),
      await outcome(fs.writeBytes(`${top}/huge`, new Uint8Array(3_000_000))),
      await outcome(fs.writeText(`${top}/no/file`, "")),
      await outcome(fs.rename(`${top}/no`, `${top}/new`)),
      await outcome(fs.list(`${top}/old`)),
      await outcome(fs.readBytes(top)),
      await outcome(fs.removeDirectory(top)),
      await outcome(fs.removeDirectory(`${top}/b`).then(() => fs.removeDirectory(`${top}/b`))),
    ],
  };
});

test("system calls", LIMIT, async () => {
  // In the order of the scenario. The file contains "secret", which has 6 bytes.
  assert.deepEqual(await systemCalls({ directory: prepare().directory }), [6, 6, true, true, true, "fifo", "re", []]);
});

test("bytes, directories and modes", LIMIT, async () => {
  assert.deepEqual(await ordinary({ directory: prepare().directory }), {
    modes: [0o750, 0o777, 0o666, 0o640],
    same: true,
    text: "one two",
    list: ["b directory", "large file", "old file"],
    missing: ["undefined", "undefined", "undefined"],
    codes: ["EEXIST", "EEXIST", "EFBIG", "ENOENT", "ENOENT", "ENOTDIR", "EISDIR", "ENOTEMPTY", "ok"],
  });
  assert.ok(JSON.stringify(plugin.trace).length < 20_000, "the trace has no bytes");
  assert.ok(plugin.trace.some(({ name, result }) => name === "fs.readBytes" && result === "1048576 bytes"));
});

const visible = plugin.add(async ({ fs, params: { directory } }, { outcome }) => [
  (await fs.list(directory))?.map(({ name }) => name),
  (await fs.list(`${directory}/some`))?.map(({ name }) => name),
  (await fs.list(`${directory}/open/to-top/some`))?.map(({ name }) => name),
  (await fs.stat(`${directory}/some`))?.type,
  (await fs.stat(`${directory}/open/to-plain`))?.type,
  (await fs.stat(`${directory}/open/to-file`, { followLinks: false }))?.type,
  await outcome(fs.list(`${directory}/closed`)),
  await outcome(fs.stat(`${directory}/some/b.key`)),
]);

test("a listing shows only what may be read, or leads to it", LIMIT, async () => {
  const { directory } = prepare();
  assert.deepEqual(await visible({ directory }), [
    ...[["open", "some"], ["a.conf", "deep"], ["a.conf", "deep"], "directory", "file", "symlink"],
    ...[`denied read: ["${directory}/closed/*"]`, `denied read: ["${directory}/some/b.key"]`],
  ]);
  const { proposals } = proposePermissions(plugin.uses.map((use) => JSON.stringify(use)).join("\n"));
  assert.ok(proposals[0]?.permissions.read?.includes("{directory}/closed/*"));
});

const guards = plugin.add(async ({ fs, params: { directory } }, { outcome }) => {
  const [open, blind] = [`${directory}/open`, `${directory}/blind`];
  const append = (path: string) => fs.writeText(path, "more", { append: true });
  const chown = async (path: string) => fs.chown?.(path, { user: 1234, group: 1234 });
  const attempts = {
    "list a link": () => fs.list(`${open}/to-directory`),
    "read a link": () => fs.readText(`${open}/to-file`),
    "list behind a link": () => fs.list(`${open}/to-directory/empty`),
    "stat a link": () => fs.stat(`${open}/to-file`),
    "stat behind a link": () => fs.stat(`${open}/to-directory/secret`),
    "append to a link": () => append(`${open}/to-file`),
    "append behind a link": () => append(`${open}/to-directory/secret`),
    "append to a hard link": () => append(`${open}/hard`),
    "append to setuid": () => append(`${open}/setuid`),
    "append to a FIFO": () => append(`${open}/fifo`),
    "replace a FIFO": () => fs.writeText(`${open}/fifo`, ""),
    "chmod a link": () => fs.chmod(`${open}/to-file`, 0o666),
    "chown a link": () => chown(`${open}/to-file`),
    "chown behind a link": () => chown(`${open}/to-directory/secret`),
    "chown a hard link": () => chown(`${open}/hard`),
    "chown setuid": () => chown(`${open}/setuid`),
    "chown a FIFO": () => chown(`${open}/fifo`),
    "chown a directory": () => chown(`${blind}/directory`),
    "chown what is only readable": () => chown(`${directory}/some/a.conf`),
    "remove an existing file behind a link": async () => fs.removeExisting?.(`${open}/to-directory/secret`, "file"),
    "chmod a hard link": () => fs.chmod(`${open}/hard`, 0o666),
    "chmod setuid": () => fs.chmod(`${open}/setuid`, 0o777),
    "chmod a FIFO": () => fs.chmod(`${open}/fifo`, 0o666),
    "chmod a directory": () => fs.chmod(`${blind}/directory`, 0o777),
    "set setuid": () => fs.chmod(`${open}/plain`, 0o4755),
    "write setgid": () => fs.writeText(`${open}/new`, "", { mode: 0o2755 }),
    "make sticky": () => fs.makeDirectory(`${open}/new`, { mode: 0o1777 }),
    "make behind a link": () => fs.makeDirectory(`${open}/to-directory/a/b`, { recursive: true }),
    "make parents": () => fs.makeDirectory(`${directory}/far/away/a`, { recursive: true }),
    "remove behind a link": () => fs.removeDirectory(`${open}/to-directory/empty`),
    "rename in": () => fs.rename(`${directory}/closed/secret`, `${open}/new`),
    "rename out": () => fs.rename(`${open}/plain`, `${open}/to-directory/new`),
    "rename to read": () => fs.rename(`${blind}/secret`, `${open}/new`),
    "rename to read, by a link": () => fs.rename(`${open}/to-top/blind/secret`, `${open}/new`),
    "chmod a directory, by a link": () => fs.chmod(`${open}/to-top/blind/directory`, 0o777),
    "rename a link": () => fs.rename(`${open}/to-file`, `${open}/new`),
    "rename a directory": () => fs.rename(`${blind}/directory`, `${blind}/new`),
  };
  const outcomes: Record<string, string> = {};
  for (const [name, attempt] of Object.entries(attempts))
    outcomes[name] = (await outcome(attempt())).replace(directory, "");
  return outcomes;
});

test("no operation reaches beyond its grant, through links, modes or special files", LIMIT, async () => {
  const { directory, at } = prepare();
  assert.deepEqual(await guards({ directory }), {
    "list a link": 'denied read: ["/closed/*"]',
    "read a link": 'denied read: ["/closed/secret"]',
    "list behind a link": 'denied read: ["/closed/empty/*"]',
    "stat a link": 'denied read: ["/closed/secret"]',
    "stat behind a link": 'denied read: ["/closed/secret"]',
    "append to a link": "ELOOP",
    "append behind a link": 'denied write: ["/closed/secret"]',
    "append to a hard link": "EPERM",
    "append to setuid": "EPERM",
    "append to a FIFO": "EINVAL",
    "replace a FIFO": "EINVAL",
    "chmod a link": 'denied write: ["/closed/secret"]',
    "chown a link": 'denied write: ["/closed/secret"]',
    "chown behind a link": 'denied write: ["/closed/secret"]',
    "chown a hard link": "EPERM",
    "chown setuid": "EPERM",
    "chown a FIFO": "EINVAL",
    "chown a directory": 'denied write: ["/blind/directory/**"]',
    "chown what is only readable": 'denied write: ["/some/a.conf"]',
    "remove an existing file behind a link": 'denied write: ["/closed/secret"]',
    "chmod a hard link": "EPERM",
    "chmod setuid": "EPERM",
    "chmod a FIFO": "EINVAL",
    "chmod a directory": 'denied write: ["/blind/directory/**"]',
    "set setuid": "EPERM",
    "write setgid": "EPERM",
    "make sticky": "EPERM",
    "make behind a link": 'denied write: ["/closed/a"]',
    "make parents": 'denied write: ["/far"]',
    "remove behind a link": 'denied write: ["/closed/empty"]',
    "rename in": 'denied write: ["/closed/secret"]',
    "rename out": 'denied write: ["/closed/new"]',
    "rename to read": 'denied read: ["/blind/secret"]',
    "rename to read, by a link": 'denied read: ["/blind/secret"]',
    "chmod a directory, by a link": 'denied write: ["/blind/directory/**"]',
    "rename a link": "EINVAL",
    "rename a directory": "EISDIR",
  });
  assert.deepEqual(
    [readFileSync(at("closed/secret"), "utf8"), statSync(at("closed/secret")).mode & 0o777],
    ["secret", 0o600],
  );
  assert.deepEqual(["open/new", "far", "closed/a"].map(at).filter(existsSync), []);
});

const overwrite = plugin.add(async ({ fs, params: { directory, input } }, { outcome }) => {
  const outcomes: string[] = [];
  for (const name of input)
    outcomes.push(await outcome(fs.writeText(`${directory}/open/${name}`, "new", { preserve: true })));
  return outcomes.map((one) => one.replace(directory, ""));
});

test("preserve follows links only within the grant, and keeps no setuid bit and no hard link", LIMIT, async () => {
  const { directory, at } = prepare();
  symlinkSync("made", at("open/dangling"));
  symlinkSync("loop", at("open/loop"));
  symlinkSync("../closed/made", at("open/dangling-out"));
  const long = "n".repeat(250);
  writeFileSync(at(`open/${long}`), "old");
  const expected = {
    "to-plain": "ok",
    dangling: "ok",
    setuid: "ok",
    hard: "ok",
    [long]: "ok",
    fifo: "EINVAL",
    loop: "ELOOP",
    "to-file": 'denied write: ["/closed/secret"]',
    "dangling-out": 'denied write: ["/closed/made"]',
  };
  assert.deepEqual(await overwrite({ directory, input: Object.keys(expected) }), Object.values(expected));
  for (const name of ["plain", "made", "setuid", "hard", long])
    assert.equal(readFileSync(at(`open/${name}`), "utf8"), "new");
  assert.ok(lstatSync(at("open/to-plain")).isSymbolicLink());
  assert.deepEqual(await overwrite({ directory: at("open/to-top"), input: ["to-plain"] }), ["ok"]);
  assert.equal(statSync(at("open/setuid")).mode & 0o7777, 0o755);
  assert.equal(readFileSync(at("closed/secret"), "utf8"), "secret");
});

const AS_ROOT = { ...LIMIT, skip: process.getuid?.() !== 0 && "needs root" };

test("preserve refuses the link of another user, and that user's file in a shared directory", AS_ROOT, async () => {
  const { directory, at } = prepare();
  lchownSync(at("open/to-plain"), 1234, 1234);
  lchownSync(at("open/plain"), 1234, 1234);
  chmodSync(at("open"), 0o1777);
  assert.deepEqual(await overwrite({ directory, input: ["to-plain", "plain"] }), ["ELOOP", "EACCES"]);
  assert.equal(readFileSync(at("open/to-plain"), "utf8"), "secret");
});

const useLink = plugin.add(async ({ fs, params: { directory } }, { outcome }) => {
  const link = `${directory}/open/to-plain`;
  const chown = async (owner: object) => fs.chown?.(link, owner);
  return [
    await outcome(fs.readText(link)),
    await outcome(chown({ user: "daemon" })),
    await outcome(chown({ group: 1234 })),
    await outcome(chown({ user: "nobody-has-this-name" })),
  ];
});

test("reading and chown follow a link of root within the grant, and none of another user", AS_ROOT, async () => {
  const { directory, at } = prepare();
  const owner = () => execFileSync("stat", ["-c", "%U %g", at("open/plain")], { encoding: "utf8" }).trim();
  lchownSync(at("open/to-plain"), 1234, 1234);
  assert.deepEqual(await useLink({ directory }), ["ELOOP", "ELOOP", "ELOOP", "ELOOP"]);
  assert.equal(owner(), "root 0");

  lchownSync(at("open/to-plain"), 0, 0);
  assert.deepEqual(await useLink({ directory }), ["ok", "ok", "ok", "EINVAL"]);
  assert.equal(owner(), "daemon 1234");
});

const replace = plugin.add(async ({ fs, params: { directory } }) => {
  for (const name of ["setuid", "to-file"]) await fs.writeText(`${directory}/open/${name}`, "new");
});

test("without preserve, a file or a link is replaced by a private file", LIMIT, async () => {
  const { directory, at } = prepare();
  await replace({ directory });
  for (const name of ["setuid", "to-file"]) assert.equal(lstatSync(at(`open/${name}`)).mode, 0o100600);
  assert.equal(readFileSync(at("closed/secret"), "utf8"), "secret");
});

const KERNEL_AGENT = `import { writeFile } from "node:fs/promises";
import { defineResourceAgent, Type } from "systole/sdk";
const SYSCTL = "/proc/sys/net/ipv4/ip_nonlocal_bind";
export default defineResourceAgent({
  name: "kernel", summary: "Writes files that cannot be replaced", parameters: Type.Object({ directory: Type.String() }),
  permissions: { write: ["/proc/sys/net/ipv4/*", "/sys/class/net/lo/mtu", "{directory}/*"] },
  async monitor({ fs, params: { directory } }) {
    const code = (work) => work.then(() => "ok", (error) => error.code === "generic" ? error.systemCode : error.code);
    const codes = [
      await code(fs.writeText(SYSCTL, "1")),
      await code(writeFile(SYSCTL, "1")),
      await code(writeFile(SYSCTL, "no number")),
      await code(writeFile("/proc/sys/net/ipv4/no_such_setting", "1")),
      await code(writeFile("/sys/class/net/lo/mtu", "1400")),
      await code(writeFile(directory + "/mounted", "new")),
      await code(writeFile(directory + "/setuid", "new")),
    ];
    await writeFile(directory + "/codes", codes.join(" "));
    return "running";
  },
  async start() {}, async stop() {},
});`;

const NAMESPACES = ["--net", "--mount", "--propagation", "private"];
const hasNamespaces = spawnSync("unshare", [...NAMESPACES, "mount", "-t", "sysfs", "sysfs", "/sys"]).status === 0;
const IN_NAMESPACES = { ...LIMIT, skip: !hasNamespaces && "needs network and mount namespaces" };

test("kernel settings and mount points are written in place", IN_NAMESPACES, () => {
  const { directory, at } = prepare();
  writeFileSync(at("kernel.ts"), KERNEL_AGENT);
  const script = `set -e; mount -t sysfs sysfs /sys; touch blind/mounted blind/setuid
    mount --bind open/plain blind/mounted; mount --bind open/setuid blind/setuid
    "$@" >&2; cat /proc/sys/net/ipv4/ip_nonlocal_bind /sys/class/net/lo/mtu blind/codes`;
  const systole = [process.execPath, join(ROOT, "dist/systole.mjs"), "agent", "run", "monitor", "./kernel.ts"];
  const args = [...systole, "--state", at("state"), "--params", `directory=${at("blind")}`];
  const { stdout, stderr } = spawnSync("unshare", [...NAMESPACES, "sh", "-c", script, "sh", ...args], {
    cwd: directory,
    encoding: "utf8",
  });
  assert.equal(stdout, "1\n1400\nENOTSUP ok EINVAL ENOENT ok ok EPERM", stderr);
  assert.deepEqual(
    ["plain", "setuid"].map((name) => readFileSync(at(`open/${name}`), "utf8")),
    ["new", "secret"],
  );
  assert.deepEqual(
    readdirSync(at("blind")).filter((name) => name.startsWith(".")),
    [],
  );
});
