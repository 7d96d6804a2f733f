// Snippets for node:child_process.

import { type ChildProcess, type ExecFileOptions, exec, execFile, type SpawnOptions, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { text } from "node:stream/consumers";
import { pathToFileURL } from "node:url";
import { pick, type Snippets, unsupported } from "./snippet.ts";

function reported(start: (done: (error: Error | null, stdout: unknown, stderr: unknown) => void) => unknown) {
  return new Promise((resolve) => {
    start((error, stdout, stderr) =>
      resolve({ error: error && pick(error, "name", "code", "signal", "killed", "cmd"), stdout, stderr }),
    );
  });
}

/** Unlike `once`, it does not reject with an `error` event. */
function closed(child: ChildProcess): Promise<unknown[]> {
  return new Promise((resolve) => child.once("close", (...status) => resolve(status)));
}

async function spawned(program: string, args: readonly string[], options: SpawnOptions) {
  const child = spawn(program, args, options);
  const errors: unknown[] = [];
  child.on("error", (error) => errors.push(pick(error, "name", "code", "errno", "syscall", "path")));
  const [status, stdout] = await Promise.all([closed(child), child.stdout && text(child.stdout)]);
  return { status, stdout, errors };
}

/**
 * Runs a script with each of the three functions. `exec` keeps a shell from waiting for a program that a signal has
 * missed.
 */
function inAll(script: string, options: () => Omit<ExecFileOptions, "shell">) {
  return Promise.all([
    spawned("sh", ["-c", script], options()),
    reported((done) => execFile("sh", ["-c", script], options(), done)),
    reported((done) => exec(script, options(), done)),
  ]);
}

export const CHILD_PROCESS: Snippets = {
  "spawn exec execFile: cwd": ({ directory }) =>
    Promise.all([inAll("pwd", () => ({ cwd: directory })), inAll("pwd", () => ({ cwd: pathToFileURL(directory) }))]),
  "spawn exec execFile: env (replaces the environment)": () =>
    Promise.all([
      inAll('echo "$A/$B/$HOME"', () => ({ env: { A: "1", B: undefined } })),
      spawned("env", ["-u", "SYSTOLE_NODE"], { env: { A: "1" } }),
    ]),
  "env made from process.env adds to the environment": () =>
    inAll('echo "$A/$HOME"', () => ({ env: { ...process.env, A: "1" } })),
  "spawn exec execFile: timeout killSignal": () =>
    Promise.all([
      inAll("exec sleep 60", () => ({ timeout: 20 })),
      inAll("exec sleep 60", () => ({ timeout: 20, killSignal: 12 })),
    ]),
  "spawn exec execFile: signal": () => inAll("exec sleep 60", () => ({ signal: AbortSignal.timeout(20) })),
  "spawn exec execFile: windowsHide windowsVerbatimArguments": () =>
    inAll("echo a", () => ({ windowsHide: true, windowsVerbatimArguments: true })),
  "exec execFile: encoding": () =>
    Promise.all(["hex", "latin1", "buffer", null].map((encoding) => inAll("printf é", () => ({ encoding })))),
  "exec execFile: maxBuffer": () => inAll("printf 123456", () => ({ maxBuffer: 4 })),
  "spawn exec execFile: shell": () =>
    Promise.all([
      spawned("echo", ["a", "|", "tr a b"], { shell: true }),
      reported((done) => execFile("echo", ["$((1 + 1))"], { shell: "/bin/sh" }, done)),
      reported((done) => exec("echo {a,b}", { shell: "/bin/bash" }, done)),
    ]),
  "the default shell is sh": () =>
    Promise.all(
      ["echo {a,b} $0", "echo 'a\\nb'", "echo -e a | cat"].map((line) => reported((done) => exec(line, done))),
    ),
  "the output of a background process is waited for": () => inAll("(sleep 0.6; echo late) & echo early", () => ({})),
  "a background process that holds no pipe is not waited for": () =>
    spawned("sh", ["-c", "sleep 25 >/dev/null & echo a"], { stdio: ["ignore", "pipe", "ignore"] }),
  "the timeout of exec ends the wait for a background process": () =>
    reported((done) => exec("sleep 25 &", { timeout: 1_000 }, done)),
  "a change of process.env reaches a program": async () => {
    process.env["ADDED"] = "1";
    try {
      return await inAll('echo "$ADDED/$HOME"', () => ({}));
    } finally {
      delete process.env["ADDED"];
    }
  },
  "removing a variable of the node": unsupported(() => spawn("true", { env: { ...process.env, HOME: undefined } })),
  "another shell": unsupported(() => exec("true", { shell: "/usr/bin/python3" })),
  "spawn exec execFile: uid": unsupported(() => exec("true", { uid: 1 })),
  "spawn exec execFile: gid": unsupported(() => execFile("true", { gid: 1 })),
  "spawn: argv0": unsupported(() => spawn("true", { argv0: "other" })),
  "spawn: detached": unsupported(() => spawn("true", { detached: true })),
  "spawn: serialization": () => spawned("true", [], { serialization: "advanced", detached: false }),
  "spawn: stdio": () =>
    Promise.all([
      spawned("cat", [], { stdio: ["ignore", "overlapped", "ignore"] }),
      spawned("echo", [], { stdio: "ignore" }),
    ]),
  "a fourth pipe": unsupported(() => spawn("true", { stdio: ["pipe", "pipe", "pipe", "pipe"] })),
  "an IPC channel": unsupported(() => once(spawn("true", { stdio: ["pipe", "pipe", "pipe", "ipc"] }), "close")),

  "ChildProcess: channel connected exitCode killed signalCode spawnargs spawnfile": async () => {
    const fields = ["channel", "connected", "exitCode", "killed", "signalCode", "spawnargs", "spawnfile"];
    const [child, shell] = [spawn("sleep", ["60"]), spawn("exit", ["3"], { shell: true })];
    const before = pick(child, ...fields);
    child.kill("SIGUSR2");
    await Promise.all([child, shell].map(closed));
    return [before, pick(child, ...fields), pick(shell, ...fields), child.kill()];
  },
  "ChildProcess: pid": async () => {
    const child = spawn("sh", ["-c", "echo $$"]);
    return Number(await text(child.stdout)) === child.pid;
  },
  "the pid before the start": unsupported(() => spawn("true").pid),
  "ChildProcess: stdin stdout stderr stdio": async () => {
    const child = spawn("sh", ["-c", "cat; echo problem >&2"]);
    child.stdin.end("input");
    return [await Promise.all([text(child.stdout), text(child.stderr)]), child.stdio.length];
  },
  "stdin closes when the program exits": async () => {
    const child = spawn("true");
    await once(child.stdin, "close");
    return child.stdin.destroyed;
  },
  "the streams of exec give text": async () => {
    const { stdout } = exec("echo a");
    return stdout && (await once(stdout, "data"));
  },
  "ExecException: cmd code killed signal stdout stderr": () => inAll("echo a; echo b >&2; exit 3", () => ({})),
  "a missing program": () =>
    Promise.all([spawned("no-such-program", ["a"], {}), reported((done) => execFile("no-such-program", done))]),
  "a shell reports what it cannot start by its exit code": async ({ directory }) => {
    await writeFile(`${directory}/plain`, "");
    const exitCode = (command: string) =>
      new Promise((resolve) => exec(command, (error, _, stderr) => resolve([error?.code, stderr.includes(command)])));
    return [await exitCode("no-such-program"), await exitCode(`${directory}/plain`)];
  },
};
