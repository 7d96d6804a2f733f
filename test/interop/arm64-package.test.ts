// Builds the package for arm64, whatever this machine is, and runs a node from it under qemu-user, with a plugin in its
// sandbox.
//
// No Node.js is pinned for arm64. Unless SYSTOLE_NODE_ARCHIVES supplies the release, Debian 13's build takes its place.
// That tests everything in the package but the release of Node.js, and the name of the test says so.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, readSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createKeyFile } from "../../runtime/node/config/key.ts";
import { releaseVersion } from "../../runtime/os/version.ts";
import { filesBelow } from "../../runtime/packaging/tree.ts";
import { ROOT } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import { PROGRAM } from "../lab/cluster.ts";
import { allowed, attempt, outputOf, PID_NAMESPACE, runSync } from "../lab/command.ts";
import { requires } from "../lab/requires.ts";
import { writeNodeArchive } from "./node-archive.ts";

const HANDLER = "/usr/lib/binfmt.d/qemu-aarch64.conf";
const ARCHIVES = process.env["SYSTOLE_NODE_ARCHIVES"];
const DEBIAN_NODE = join(process.env["XDG_CACHE_HOME"] || join(homedir(), ".cache"), "systole/node-arm64/usr");
const LIBRARIES = ARCHIVES ? "/usr/aarch64-linux-gnu/lib" : join(DEBIAN_NODE, "lib/aarch64-linux-gnu");
const ELF_AARCH64 = 183;
const BUILD_TIMEOUT_MS = 600_000;

const skip =
  requires("namespaces", "overlays", {
    "dpkg-deb": "dpkg",
    [HANDLER]: "qemu-user-static",
    [`${LIBRARIES}/libstdc++.so.6`]: ARCHIVES ? "libstdc++6-arm64-cross" : "nodejs:arm64, which .ci/install unpacks",
  }) ||
  (!allowed("unshare", "--map-root-user", "--mount", "mount", "-t", "binfmt_misc", "none", "/mnt") &&
    "not on this kernel: a user namespace cannot have its own binfmt_misc");

/**
 * The script of the emulated machine. It prints a line, and waits for a line that says that its user map is written.
 * The handler for arm64 is registered in this user namespace only.
 */
const MACHINE = `echo; read -r _; exec sh -ec '
  cp -a ${LIBRARIES} root/usr/lib/aarch64-linux-gnu
  ln -s aarch64-linux-gnu/ld-linux-aarch64.so.1 root/usr/lib/
  ${ARCHIVES ? "" : `cp -a ${DEBIAN_NODE}/share/nodejs root/usr/share/`}
  ln -s release root/usr/lib/systole/current
  mount -t overlay overlay -o "lowerdir=$PWD/root/usr:/usr" /usr
  mount -t binfmt_misc none /mnt
  cat ${HANDLER} >/mnt/register
  ip link set lo up
  /usr/bin/systole node node.json >log 2>&1'`;

const AGENT = `import { defineResourceAgent, Type } from "systole/sdk";
import { arch } from "node:os";

export default defineResourceAgent({
  name: "processor",
  summary: "Reports its processor",
  parameters: Type.Object({}),
  permissions: { daemon: ["sleep infinity"] },
  start: async ({ daemon }) => void (await daemon.start("sleep", ["infinity"])),
  stop: ({ daemon }) => daemon.stop(),
  monitor: async ({ daemon }) => ((await daemon.adopt()).identity ? { state: "running", detail: "on " + arch() } : "stopped"),
});
`;

/** The node's configuration. Its timeouts are long, because the emulator is some ten times slower than a machine. */
const NODE = {
  cluster: "arm",
  node: "n1",
  nodes: [{ id: 1, name: "n1", links: [{ address: "127.0.0.1", port: 7405 }] }],
  keyFile: "cluster.key",
  stateDirectory: "state",
  socket: "control.sock",
  plugins: ["./processor.ts"],
  detectionTimeoutMs: 30_000,
  mainSilenceMs: 120_000,
  persistTimeoutMs: 60_000,
  realTimePriority: false,
};

/** The `e_machine` of an ELF file. */
function processorOf(file: string): number | undefined {
  const header = Buffer.alloc(20);
  const descriptor = openSync(file, "r");
  readSync(descriptor, header);
  closeSync(descriptor);
  return header.toString("latin1", 0, 4) === "\x7fELF" ? header.readUInt16LE(18) : undefined;
}

const WITH_NODE = ARCHIVES ? "with the supplied Node.js" : "with Debian's Node.js in place of the release";

test(`the package for arm64, ${WITH_NODE}, has no other binary, and its node runs a plugin`, { skip }, async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-arm-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const archives = ARCHIVES || join(directory, "archives");
  if (!ARCHIVES) writeNodeArchive(archives, "arm64", join(DEBIAN_NODE, "bin/node"));
  const buildEnv = { ...process.env, SYSTOLE_NODE_ARCHIVES: archives };
  const build = [process.execPath, "--import", "tsx", "runtime/packaging/main.ts", "--arch", "arm64", "--quick"];
  runSync([...build, "--folder", directory], { cwd: ROOT, env: buildEnv, timeout: BUILD_TIMEOUT_MS });
  const root = join(directory, "root");
  runSync(["dpkg-deb", "--extract", join(directory, `systole_${releaseVersion()}_arm64.deb`), root]);

  const processors = filesBelow(root).flatMap((path) => processorOf(join(root, path)) ?? []);
  assert.deepEqual(processors, Array(5).fill(ELF_AARCH64), "Node.js and its link, Deno, esbuild and koffi");

  createKeyFile(join(directory, "cluster.key"));
  writeFileSync(join(directory, "processor.ts"), AGENT);
  writeFileSync(join(directory, "node.json"), JSON.stringify(NODE));
  writeFileSync(join(directory, "log"), "");
  const [unshare = "", ...namespaces] = [...PID_NAMESPACE, "--user", "--keep-caps", "--net"];
  const machine = spawn(unshare, [...namespaces, "sh", "-c", MACHINE], {
    cwd: directory,
    stdio: ["pipe", "pipe", "inherit"],
  });
  t.after(() => machine.kill("SIGKILL"));
  await once(machine.stdout, "data");
  for (const map of ["uid_map", "gid_map"]) writeFileSync(`/proc/${machine.pid}/${map}`, "0 0 65536");
  machine.stdin.end("\n");

  const log = () => readFileSync(join(directory, "log"), "utf8");
  const env = { ...process.env, SYSTOLE_SOCKET: join(directory, NODE.socket) };
  const systole = async (line: string) =>
    outputOf(await attempt([process.execPath, PROGRAM, ...line.split(" ")], { env }), `${line}\n${log()}`);
  await eventually(() => log().includes('"code":"primary"'), "the node has quorum", { state: log });
  await systole("property set stonith-enabled false --yes");
  await eventually(() => log().includes(": sandboxed."), "the sandbox has started", { state: log });
  // The emulator may need longer to load the plugin than the command waits for its check.
  const create = "resource create app processor --op monitor timeout=2min --op start timeout=2min --if-missing --wait";
  await eventually(() => systole(create), "the resource is created", { timeoutMs: BUILD_TIMEOUT_MS });

  await eventually(async () => (await systole("status --full")).includes("on arm64"), "the agent reports", {
    state: log,
  });
});
