// `systole conform --real` changes nothing on the machine, reaches nothing of it and leaves nothing, or it refuses. The
// setup script is the probe inside.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type ListenOptions } from "node:net";
import { dirname, join, relative } from "node:path";
import { type TestContext, test } from "node:test";
import { isolationProblems, ownNamespaces } from "../../../runtime/authoring/real-service/isolation/verify.ts";
import { shellWords } from "../../../runtime/model/command-line.ts";
import { eventually } from "../../eventually.ts";
import { allowed, attempt, type Command, runSync } from "../../lab/command.ts";
import { inNamespaces } from "../../lab/namespaces.ts";
import { requires } from "../../lab/requires.ts";
import { ROOT } from "../../runner/suites.ts";

/** The installation of Node.js, with the libraries that it may need. */
const NODE_PREFIX = dirname(dirname(process.execPath));
/** All of /srv is this test's own. Any user can reach the release and Node.js there. */
const NODE = join("/srv/node", relative(NODE_PREFIX, process.execPath));
const CONFORM = [NODE, "/srv/release/dist/systole.mjs", "conform", "dummy", "--real", "--json"];
const PROJECT = "/srv/project";
/** A writable mount besides the root, with characters that are special in mount options and in a shell. */
const DISK = "/srv/it's a:disk,1";
const READ_ONLY = "/srv/read-only";
const PORT = 7001;

const USERS: Readonly<Record<string, Command>> = {
  root: [],
  "an unprivileged user": ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"],
};

/** Succeeds if the path or port accepts a connection. A leading @ is the abstract namespace. */
const CONNECTS = `connects() {
  ${NODE} -e 'require("net").connect(process.argv[1].replace("@", "\\0"), () => process.exit(0)).on("error", () => process.exit(1))' "$1"
}`;

function prepareMachine(): void {
  runSync([
    "sh",
    "-ec",
    `mount -t tmpfs -o mode=755 test /srv
    mkdir /srv/node /srv/release ${READ_ONLY} "$2"
    mount --bind "$0" /srv/release
    mount --bind "$1" /srv/node
    mount -t tmpfs test "$2"
    mount --bind -o ro "$2" ${READ_ONLY}
    mknod -m 666 "$2/zero" c 1 5
    install -d -o 65534 -g 65534 ${PROJECT}
    for directory in ${PROJECT} "$2"; do echo original | install -o 65534 -g 65534 /dev/stdin "$directory/file"; done`,
    ROOT,
    NODE_PREFIX,
    DISK,
  ]);
}

async function conform(user: Command, setup: string, env = process.env) {
  const { out, err } = await attempt([...user, ...CONFORM, "--rule", "start-works", "--setup", setup], {
    cwd: PROJECT,
    env,
  });
  const result: { ok: boolean; error?: { code: string; message: string } } = JSON.parse(out || err);
  return result;
}

/** Each command must succeed inside. */
async function expectInside(user: Command, commands: readonly string[]): Promise<void> {
  const lines = commands.map((command) => `${command} || { echo ${shellWords(`not true: ${command}`)}; exit 1; }`);
  const result = await conform(user, [CONNECTS, ...lines].join("\n"));
  assert.ok(result.ok, JSON.stringify(result));
}

async function listen(t: TestContext, options: ListenOptions): Promise<void> {
  const server = createServer((socket) => socket.destroy()).listen(options);
  t.after(() => server.close());
  await once(server, "listening");
}

function liveProcesses(): string[] {
  const isLive = (pid: string) => attemptRead(`/proc/${pid}/cmdline`) !== "";
  return readdirSync("/proc").filter((name) => /^\d+$/.test(name) && isLive(name));
}

function attemptRead(file: string): string {
  try {
    return readFileSync(file, "utf8");
  } catch {
    return "";
  }
}

/** Defines the tests for one user. `user` is the command prefix that switches to that user. */
function defineFor(name: string, user: Command): void {
  const skip = !allowed("env", ...user, "unshare", "--map-root-user", "true") && "not on this kernel: user namespaces";

  test(`${name}: changes to files and mounts stay inside`, { skip }, async () => {
    const added = ["/", "/etc/", "/run/", "/tmp/", "/var/tmp/", "/dev/shm/", `${PROJECT}/`, `${DISK}/`].map(
      (directory) => directory + randomUUID(),
    );
    const mounts = readFileSync("/proc/self/mountinfo", "utf8");

    await expectInside(user, [
      ...[PROJECT, DISK].map((directory) => shellWords("grep", "-q", "original", `${directory}/file`)),
      "echo changed >file",
      shellWords("rm", `${DISK}/file`),
      shellWords("touch", ...added),
      "mkdir mounted && mount -t tmpfs inside mounted",
      "ip address add 192.0.2.1/32 dev lo",
    ]);

    assert.deepEqual(added.filter(existsSync), []);
    for (const directory of [PROJECT, DISK]) assert.equal(readFileSync(`${directory}/file`, "utf8"), "original\n");
    assert.equal(readFileSync("/proc/self/mountinfo", "utf8"), mounts);
    assert.doesNotMatch(runSync(["ip", "address"]), /192\.0\.2\.1/);
  });

  test(`${name}: sockets, devices and the kernel's settings are out of reach`, { skip }, async (t) => {
    for (const path of [`${PROJECT}/socket`, `${DISK}/socket`, "/srv/socket"]) {
      await listen(t, { path });
      chmodSync(path, 0o777);
    }
    await listen(t, { path: "\0systole-test" });
    await listen(t, { host: "127.0.0.1", port: PORT });
    const peers = [
      `${PROJECT}/socket`,
      `${DISK}/socket`,
      `${READ_ONLY}/socket`,
      "/srv/socket",
      "@systole-test",
      `${PORT}`,
    ];
    const connections = peers.map((peer) => shellWords("connects", peer));
    const device = shellWords("head", "-c", "1", `${DISK}/zero`);
    // Outside, all of this works.
    assert.equal((await attempt([...user, "sh", "-ec", [CONNECTS, ...connections, device].join("\n")])).code, 0);

    await expectInside(user, [
      ...[...connections, device, "mknod /tmp/zero c 1 5"].map((command) => `! ${command}`),
      'test -z "$(find /dev -type b)"',
      'test -z "$(find /sys /proc/sys/vm /proc/sys/fs/file-max /proc/sys/kernel/core_pattern -type f -writable)"',
      "! mount -o remount,bind,rw /sys",
      "! mount -o remount,bind,rw /dev/null",
      ...(user.length === 0 ? ["! umount --lazy /proc/sys", "! unshare --pid --fork --mount-proc true"] : []),
      "echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind",
    ]);
  });

  test(`${name}: a file of another group can be removed for a check`, { skip }, async () => {
    const file = join(PROJECT, randomUUID());
    runSync(["install", "-m", "644", "-o", "65534", "-g", "0", "/dev/null", file]);
    const agent = [NODE, "/srv/release/dist/systole.mjs", "conform", "/srv/release/test/process/real-service/roles.ts"];
    const flags = ["--real", "--rule", "probes-without-software", "--params", `mistake=${file}`];

    const { out, err } = await attempt([...user, ...agent, ...flags], { cwd: PROJECT });

    assert.match(out + err, /^Kept: probes-without-software/);
  });

  for (const signal of ["SIGINT", "SIGKILL"] as const)
    test(`${name}: no process is left after ${signal}`, { skip }, async () => {
      const before = liveProcesses();
      const added = () => liveProcesses().filter((pid) => !before.includes(pid));
      // The setup suspends the program inside, so that it cannot help with the cleanup.
      const setup = "setsid --fork sleep 1001; kill -STOP $(pgrep systole); sleep 1002";
      const [program = "", ...words] = [...user, ...CONFORM, "--setup", setup];
      const command = spawn(program, words, { cwd: PROJECT, stdio: "ignore" });
      const isWaiting = (pid: string) => attemptRead(`/proc/${pid}/cmdline`) === "sleep\u00001002\0";
      await eventually(() => added().some(isWaiting), "the setup runs");

      command.kill(signal);
      await eventually(() => added().length === 0, "all processes are gone", { state: added });
    });
}

/** The environment in which a program is replaced by this script. */
function replacing(program: string, script: string): NodeJS.ProcessEnv {
  const directory = join("/srv", randomUUID());
  mkdirSync(directory);
  writeFileSync(join(directory, program), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return { ...process.env, PATH: `${directory}:${process.env["PATH"]}` };
}

inNamespaces("the isolation of conform --real", { skip: requires("overlays", { pgrep: "procps" }) }, () => {
  prepareMachine();
  for (const [name, user] of Object.entries(USERS)) defineFor(name, user);

  // In the next two tests, the setup is `false`. If it ran, the error would have another code.
  test("without namespaces, nothing runs", async () => {
    const { error } = await conform([], "false", replacing("unshare", "echo 'not permitted' >&2; exit 1"));

    assert.equal(error?.code, "isolation-failed");
    assert.match(error.message, /not permitted/);
  });

  test("an isolation with a gap is noticed from inside, and nothing runs", async () => {
    const mount = runSync(["sh", "-c", "command -v mount"]).trim();
    const { error } = await conform(
      [],
      "false",
      replacing("mount", `case "$*" in *remount*) ;; *) exec ${mount} "$@"; esac`),
    );

    assert.equal(error?.code, "isolation-failed");
    assert.match(error.message, /\/dev\/null .*\/proc\/sys\/kernel/);
  });

  test("the machine itself passes no part of the verification", () => {
    const problems = isolationProblems({ label: "none", namespaces: ownNamespaces() }).join("\n");

    for (const part of ["user:", "mnt:", "pid:", "net:", "ipc:", "uts:", DISK])
      assert.ok(problems.includes(part), part);
  });
});
