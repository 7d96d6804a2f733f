// Tests reading the output of daemons: across restarts, cuts and rotations, in bounded pages, and never from another
// file.

import assert from "node:assert/strict";
import {
  appendFileSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { truncateOutput } from "../../../../runtime/plugin-host/capabilities/daemon-output.ts";
import { openDaemons } from "../../../../runtime/plugin-host/capabilities/daemons.ts";
import { OutputAppender } from "../../../../runtime/plugin-host/capabilities/output-appender.ts";
import { type PageRequest, readPage } from "../../../../runtime/plugin-host/capabilities/output-reader.ts";
import { openStateStore } from "../../../../runtime/plugin-host/capabilities/state.ts";
import { redact } from "../../../../runtime/plugin-host/catalogue/redact.ts";
import type { DaemonOptions } from "../../../../sdk/mod.ts";
import { eventually } from "../../../eventually.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-reader-"));
const outputFolder = join(directory, "output");
const open = () =>
  openDaemons({ states: openStateStore(join(directory, "state")), outputFolder, childEnvironment: {} });
const daemons = open();
after(async () => {
  await daemons.stopAll(new AbortController().signal);
  daemons.close();
  rmSync(directory, { recursive: true, force: true });
});

const same = (text: string): string => text;
const TAIL: PageRequest = {
  lines: 100,
  cursor: undefined,
  holdsPartialLine: false,
  parameters: () => ({}),
  redact: same,
};

/** Runs the script as a daemon until it exits, and resolves to the description of its end. */
async function runOnce(instance: string, script: string, options: DaemonOptions = {}, clean = same): Promise<string> {
  const daemon = daemons.of(instance, new AbortController().signal, clean);
  await daemon.start("sh", ["-c", script], options);
  const ended = await eventually(async () => (await daemon.adopt()).ended, "it ends");
  await daemon.stop();
  return ended;
}

async function linesOf(instance: string, from = daemons): Promise<readonly string[] | "problem" | undefined> {
  const page = await from.output.read(instance, TAIL);
  return page && ("lines" in page ? page.lines : "problem");
}

/** A file of the host, with a reader that follows it. */
function followed(name: string, text: string) {
  const logFile = { path: join(directory, name), pid: 0, named: false };
  writeFileSync(logFile.path, text);
  let cursor: PageRequest["cursor"];
  const read = async (request: Partial<PageRequest> = {}) => {
    const page = await readPage(name, logFile, { ...TAIL, holdsPartialLine: true, cursor, ...request });
    assert.ok(page !== undefined && "lines" in page);
    cursor = page.cursor;
    return page;
  };
  return { logFile, read, append: (more: string) => appendFileSync(logFile.path, more) };
}

const agentLine = (text: string): string => `[agent 2026-01-01T00:00:00.000Z info] ${text}\n`;
const withoutTimes = (lines: unknown): string => String(lines).replace(/ \d{4}-\S+Z/g, "");

test("an agent's lines are in order with the output, and neither quoted nor taken for an earlier run", async () => {
  daemons.agentLog.begin("talker", "start");
  daemons.agentLog.write("talker", "info", "before");
  const daemon = daemons.of("talker", new AbortController().signal);
  await daemons.flushAgentLog();
  await eventually(() => linesOf("talker"), "it is written");
  await daemon.start("sh", ["-c", "echo served; exec sleep 600"]);
  await eventually(async () => (await linesOf("talker"))?.includes("served"), "it serves");

  daemons.agentLog.write("talker", "error", "after\n  at it");
  await eventually(async () => (await linesOf("talker"))?.length === 4, "it is written");
  const expected = "[agent info] before,served,[agent error] after,[agent error]   at it";
  assert.equal(withoutTimes(await linesOf("talker")), expected);

  await daemon.signal("SIGUSR1");
  assert.match(await eventually(async () => (await daemon.adopt()).ended, "it ends"), /: `served`$/);
  assert.equal(statSync(join(outputFolder, "talker.log")).mode & 0o777, 0o600);
});

test("a line that an agent interrupts is rejoined before it is redacted, also across pages", async () => {
  const { read, append } = followed("interrupted", `key kiwi${agentLine("first")}`);
  const request = { redact: (text: string) => redact(text, ["kiwi-lime"]) };
  assert.equal(withoutTimes((await read(request)).lines), "[agent info] first");

  append(`-li${agentLine("second")}me\n`);
  assert.equal(withoutTimes((await read(request)).lines), "[agent info] second,key ******");
});

test("an agent's lines stay out of a file that the operator has named", async () => {
  await runOnce("renamed", "echo managed");
  await runOnce("renamed", "echo named", { logFile: join(directory, "renamed.log") });
  daemons.agentLog.begin("renamed", "stop");
  daemons.agentLog.write("renamed", "warn", "stopped");

  const read = async () => Reflect.get(Object(await daemons.output.readAgentLines("renamed", TAIL)), "lines");
  await eventually(async () => withoutTimes(await read()) === "[agent warn] stopped", "it is kept apart");
  assert.deepEqual(await linesOf("renamed"), ["named"]);
});

test("a file without a daemon is bounded, and one that cannot be written holds up no other", async () => {
  const appender = new OutputAppender(outputFolder);
  mkdirSync(join(outputFolder, "blocked.log"), { recursive: true });
  writeFileSync(join(outputFolder, "full.log"), "line\n".repeat(300_000));
  appender.append("blocked", agentLine("lost"));
  appender.append("full", agentLine("last"));

  await eventually(() => statSync(join(outputFolder, "full.log")).size < 300_000, "it is cut");
  await eventually(async () => withoutTimes(await linesOf("full")).endsWith("line,[agent info] last"), "it is kept");
});

test("output survives restarts, and a failure quotes only that of its own run", async () => {
  assert.match(await runOnce("again", "printf first; exit 3"), /exit code 3.*first/);
  assert.match(await runOnce("again", "kill -9 $$"), /by SIGKILL$/);
  assert.match(await runOnce("again", "echo third"), /: `third`$/);

  const restartedNode = open();
  restartedNode.close();
  assert.match(`${await linesOf("again", restartedNode)}`, /^first,\[Systole [^,]*\],\[Systole [^,]*\],third$/);
  assert.equal(await linesOf("never-started"), undefined);
});

test("the last output is redacted before it is truncated", async () => {
  const secret = "kiwi lime plum pear fig";
  const ended = await runOnce("secret", `yes '${secret}' | head -n 100`, {}, (text) => redact(text, [secret]));
  assert.match(ended, /`…[* ]+`$/);
});

test("a logFile is read after the stop, but no other file under its name", async () => {
  const [logFile, other] = [join(directory, "app.log"), join(directory, "private")];
  writeFileSync(other, "not its output\n");
  await runOnce("named", "echo mine", { logFile });
  assert.deepEqual(await linesOf("named"), ["mine"]);

  renameSync(logFile, `${logFile}.1`);
  for (const replace of [symlinkSync, linkSync, renameSync]) {
    replace(other, logFile);
    assert.equal(await linesOf("named"), "problem", replace.name);
    rmSync(logFile);
  }

  writeFileSync(join(directory, "outside.log"), "not its output\n");
  assert.equal(await linesOf("../outside"), undefined);

  await runOnce("named", "echo elsewhere now");
  assert.deepEqual(await linesOf("named"), ["elsewhere now"]);
});

test("a logFile that is renamed while its daemon runs is still read", async () => {
  const logFile = join(directory, "rotated.log");
  await daemons
    .of("rotated", new AbortController().signal)
    .start("sh", ["-c", "echo mine; exec sleep 600"], { logFile });
  await eventually(async () => `${await linesOf("rotated")}` === "mine", "it has printed");

  renameSync(logFile, `${logFile}.1`);
  writeFileSync(logFile, "not its output\n");
  assert.deepEqual(await linesOf("rotated"), ["mine"]);
});

test("a follower gets each line once across cuts, and whole", async () => {
  const { logFile, read, append } = followed("cut", "");
  for (const round of [1, 2]) {
    append(`${"x".repeat(1023)}\n`.repeat(1_100));
    await read({ cursor: undefined, lines: 0 });
    append(`before ${round}\naf`);
    assert.ok(((await truncateOutput(logFile)) ?? 0) < 300_000);
    assert.deepEqual((await read()).lines, [`before ${round}`]);

    append(`ter ${round}\n`);
    assert.deepEqual((await read()).lines, [`after ${round}`]);
  }

  writeFileSync(logFile.path, "emptied\n");
  assert.deepEqual((await read()).lines, ["emptied"]);
});

test("a flood comes in bounded pages, and what is skipped is counted", async () => {
  const { read, append } = followed("flood", "a\nb\nc\n");
  assert.deepEqual((await read({ lines: 2 })).lines, ["b", "c"]);

  append("y\n".repeat(2_000_000));
  const page = await read();
  assert.equal(page.skippedBytes + 2 * page.lines.length, 4_000_000);

  append("z".repeat(100_000));
  const { lines, hasMore } = await read();
  assert.deepEqual([lines.map(({ length }) => length), hasMore], [[32_768], true]);
});

test("lines have neither control characters nor secrets", async () => {
  writeFileSync(join(directory, "password"), "kiwi-lime\n");
  const { read } = followed("hostile", "\u001b[31mkiwi\u001b[0m-lime\tplum\r\n\u001b]0;title\u0007\u009b2J\u202e\n");
  const parameters = () => ({ password: `secret:file:${join(directory, "password")}` });

  const { lines } = await read({ parameters, redact: (text) => redact(text, ["plum"]) });
  assert.deepEqual(lines, ["******\t******", "\ufffd]0;title\ufffd\ufffd2J\ufffd"]);
});
