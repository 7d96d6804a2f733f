// Tests the agent of the template `command` against a real Redis. Each operation is a new process of Systole, as after
// a restart.

import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import {
  copyFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { processFacts } from "../../runtime/os/processes/proc.ts";
import { ROOT } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import { PROGRAM } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";

const AGENT = join(ROOT, "templates/resource-agent-command/example-service.ts");
const REDIS = spawnSync("sh", ["-c", "command -v redis-server"], { encoding: "utf8" }).stdout.trim();
const skip = requires({ "redis-server": "redis-server" });
/** OCF exit codes. */
const [OK, FAILED, STOPPED] = [0, 1, 7];

const isAlive = (pid: number): boolean => processFacts(pid)?.ended === false;

/** A directory whose `current` link points to a release with a copy of the server. */
function deployment(t: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), "systole-command-"));
  const path = (name: string): string => join(directory, name);
  for (const release of ["v1", "v2"]) {
    mkdirSync(path(release));
    copyFileSync(REDIS, path(`${release}/server`));
  }
  symlinkSync("v1", path("current"));
  const pids: number[] = [];
  t.after(() => {
    for (const pid of pids.filter(isAlive)) process.kill(pid, "SIGKILL");
    rmSync(directory, { recursive: true, force: true });
  });
  /** One resource. `expect` runs an operation and asserts its exit code; `start` and `pid` return the server's pid. */
  const instance = (resource: string, program = path("current/server")) => {
    const socket = path(`${resource}.sock`);
    const options = ["--resource", resource, "--state", path("state")];
    const command = (verb: string, timeout = "2min") => [
      PROGRAM,
      "agent",
      "run",
      verb,
      AGENT,
      ...options,
      "--timeout",
      timeout,
      "--params",
      `program=${program}`,
      `socket=${socket}`,
    ];
    const expect = (verb: string, exitCode: number, timeout?: string): void => {
      const { status, stdout, stderr } = spawnSync(process.execPath, command(verb, timeout), { encoding: "utf8" });
      assert.equal(status, exitCode, `${verb}: ${stdout}${stderr}`);
    };
    const pid = (): number => {
      const info = execFileSync("redis-cli", ["-s", socket, "INFO", "server"], { encoding: "utf8" });
      pids.push(Number(/^process_id:(\d+)/m.exec(info)?.[1]));
      return pids.at(-1) ?? 0;
    };
    const start = (): number => {
      expect("start", OK);
      return pid();
    };
    return { command, expect, pid, start };
  };
  return { path, instance };
}

test("a server whose files were replaced or removed is seen and stopped, and its sibling stays", { skip }, (t) => {
  const { path, instance } = deployment(t);
  const [one, other] = [instance("one"), instance("other")];
  const [pid, sibling] = [one.start(), other.start()];
  renameSync(path("v1/server"), path("v1/server.old"));
  copyFileSync(REDIS, path("v1/server"));
  one.expect("monitor", OK);
  rmSync(path("current"));
  symlinkSync("v2", path("current"));
  one.expect("monitor", OK);
  rmSync(path("one.sock"));
  one.expect("monitor", FAILED);
  rmSync(path("current"));
  one.expect("stop", OK);
  assert.deepEqual([isAlive(pid), isAlive(sibling)], [false, true]);
});

test("a script can be the program, and what it leaves behind is stopped", { skip }, async (t) => {
  const { path, instance } = deployment(t);
  writeFileSync(path("script"), `#!/bin/sh\necho $$ > "$0.pid"\n${REDIS} "$@" &\nwait\n`, { mode: 0o755 });
  const one = instance("one", path("script"));
  const pid = one.start();
  const script = Number(readFileSync(path("script.pid"), "utf8"));
  process.kill(script, "SIGKILL");
  await eventually(() => !isAlive(script), "the end of the script");
  one.expect("monitor", FAILED);
  one.expect("stop", OK);
  assert.equal(isAlive(pid), false);
});

test("a server that neither responds nor obeys SIGTERM has failed, and is killed", { skip }, (t) => {
  const { path, instance } = deployment(t);
  // The script outlasts both SIGTERM and the server.
  writeFileSync(path("script"), `#!/bin/sh\necho $$ > "$0.pid"\ntrap "" TERM\n${REDIS} "$@"\nexec sleep 300\n`, {
    mode: 0o755,
  });
  const one = instance("one", path("script"));
  const pids = [one.start(), Number(readFileSync(path("script.pid"), "utf8"))];
  process.kill(one.pid(), "SIGSTOP");
  // The check waits for most of the timeout.
  one.expect("monitor", FAILED, "10s");
  one.expect("stop", OK);
  assert.deepEqual(pids.filter(isAlive), []);
});

test("a server that is out of connections keeps running", { skip }, async (t) => {
  const { path, instance } = deployment(t);
  const one = instance("one");
  one.start();
  const client = connect(path("one.sock"));
  t.after(() => client.destroy());
  client.write("CONFIG SET maxclients 1\r\n");
  await once(client, "data");
  one.expect("monitor", OK);
});

/** Runs a command, adopts its orphans (PR_SET_CHILD_SUBREAPER), and reaps none of them until stdin is closed. */
const NO_REAPER = `import ctypes, subprocess, sys
ctypes.CDLL(None).prctl(36, 1, 0, 0, 0)
print(subprocess.call(sys.argv[1:], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL), flush=True)
sys.stdin.read()`;

test("a server that died is stopped, also as a zombie and without its program", {
  skip: skip || requires({ python3: "python3" }),
}, async (t) => {
  const { path, instance } = deployment(t);
  const one = instance("one");
  const parent = spawn("python3", ["-c", NO_REAPER, process.execPath, ...one.command("start")]);
  t.after(() => parent.stdin.end());
  assert.equal(Number.parseInt(String(await once(parent.stdout, "data")), 10), OK);
  const pid = one.pid();
  process.kill(pid, "SIGKILL");
  await eventually(() => !isAlive(pid), "the end of the server");
  rmSync(path("v1/server"));
  one.expect("monitor", STOPPED);
  one.expect("stop", OK);
  assert.equal(processFacts(pid)?.ended, true);
});
