// Tests running a plugin's command, with real programs.

import assert from "node:assert/strict";
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { runCommand } from "../../../../runtime/os/programs/run.ts";

const childEnvironment = { MARK: "n1" };
const context = { signal: new AbortController().signal, childEnvironment };
const sh = (script: string, options = {}, signal = context.signal) =>
  runCommand("sh", ["-c", script], options, { signal, childEnvironment });

test("output, input, environment, directory", async () => {
  assert.deepEqual(await sh("cat; echo oops >&2", { input: "hello" }), { code: 0, stdout: "hello", stderr: "oops\n" });
  assert.equal(
    (await sh('echo "$MARK $PASSWORD $LC_ALL $PWD"', { env: { PASSWORD: "p", MARK: "taken" }, directory: "/usr" }))
      .stdout,
    "n1 p C /usr\n",
  );
  assert.equal((await runCommand("printf", ["%s|", "a b", "$HOME", "*"], {}, context)).stdout, "a b|$HOME|*|");
});

test("without input a program reads EOF, and bash does not read its user's settings", async () => {
  const home = mkdtempSync(join(tmpdir(), "systole-run-"));
  try {
    writeFileSync(join(home, ".bashrc"), "echo settings\n");
    const { stdout } = await runCommand("bash", ["-c", "cat; echo done"], { env: { HOME: home } }, context);
    assert.equal(stdout, "done\n");
  } finally {
    rmSync(home, { recursive: true });
  }
});

test("an unexpected exit code is an error that quotes stderr", async () => {
  await assert.rejects(sh("echo reason >&2; exit 4"), {
    code: "generic",
    message: "sh failed with exit code 4: reason",
  });
  await assert.rejects(sh("exit 1"), { message: "sh failed with exit code 1 and no output" });
  await assert.rejects(sh("kill -9 $$"), { message: "sh failed with signal SIGKILL and no output" });
  assert.equal((await sh("exit 4", { allowFailure: true })).code, 4);
});

test("a program that cannot run reports the reason", async () => {
  await assert.rejects(runCommand("no-such-program", [], {}, context), {
    code: "not-installed",
    message: /install it/,
  });
  await assert.rejects(runCommand("/etc/passwd", [], {}, context), { code: "privileges", message: /EACCES/ });
  await assert.rejects(sh("true", { directory: "/no/such" }), { code: "arguments", message: /working directory/ });
});

test("a missing program is reported as missing, also with a directory in PATH that may not be searched", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-run-"));
  t.after(() => rmSync(directory, { recursive: true }));
  chmodSync(directory, 0o755);
  mkdirSync(join(directory, "closed"), { mode: 0o600 });
  writeFileSync(join(directory, "not-executable"), "");
  // Root may search any directory.
  const ordinary = process.getuid?.() === 0 ? { ...context, user: { uid: 65_534, gid: 65_534 } } : context;
  const env = { PATH: `${directory}/closed:${directory}` };
  await assert.rejects(runCommand("no-such-program", [], { env }, ordinary), { code: "not-installed" });
  await assert.rejects(runCommand("not-executable", [], { env }, ordinary), { code: "privileges" });
});

test("too much output terminates the command", async () => {
  await assert.rejects(sh("yes"), { code: "generic", message: /printed more than 1048576 bytes/ });
});

test("an aborted command and its children are terminated, and the caller does not wait", async () => {
  const controller = new AbortController();
  const running = sh("sleep 1000 & echo started >&2; wait", {}, controller.signal);
  setTimeout(() => controller.abort(new Error("enough")), 50);
  await assert.rejects(running, { message: "enough" });
});

test("a leftover process that holds the pipe does not block the call", async () => {
  const { stdout } = await sh("sleep 1000 & echo $!");
  assert.match(stdout, /^[1-9]\d*\n$/);
  assert.ok(process.kill(Number(stdout), "SIGKILL"), "it still ran when the call returned");
});

test("a script that its first line keeps from starting is explained, and no other is refused", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-run-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const run = (text: string) => {
    writeFileSync(join(directory, "script"), text, { mode: 0o755 });
    return runCommand(join(directory, "script"), [], { allowFailure: true }, context);
  };
  writeFileSync(join(directory, "wrapper"), "#!/no/such/inner\n", { mode: 0o755 });

  for (const [text, message] of [
    ["#!/bin/sh\r\necho\r\n", /CRLF/],
    ["#!/bin/sh -e\r\necho\r\n", /CRLF/],
    ["#!/usr/bin/env sh\r\necho\r\n", /CRLF/],
    ["#! /no/such/shell -x\n", /interpreter \/no\/such\/shell,/],
    ["#!/usr/bin/env no-such-shell\n", /interpreter no-such-shell,/],
    [`#!${directory}/wrapper\n`, /interpreter \/no\/such\/inner,/],
  ] as const)
    await assert.rejects(run(text), { code: "not-installed", message }, text);

  for (const text of ["#!/usr/bin/env sh\n", "#!/usr/bin/env -S sh -e\n", "#!/bin/echo option\r\n", "exit 0\n"])
    assert.equal((await run(text)).code, 0, text);
});
