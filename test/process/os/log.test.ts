// Tests that logging never blocks a node, neither while it runs nor at exit.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { openLog } from "../../../runtime/os/log.ts";
import { eventually } from "../../eventually.ts";

const LOG = new URL("../../../runtime/os/log.ts", import.meta.url).href;

/** Logs more than a pipe holds, then a final line, and has nothing left to do. */
const TALKER = `
  const { openLog } = await import(${JSON.stringify(LOG)});
  const log = openLog({ node: "n1", level: "info", format: "json" });
  for (let line = 0; line < 2000; line += 1) log.write("info", "x".repeat(500));
  await new Promise((resolve) => setTimeout(resolve, 50));
  log.flush();
  log.write("info", "a word after the last ones");
  console.log("all is said");
`;

test("a process exits although nobody reads its output", async (t) => {
  const command = `{ node --import tsx --input-type=module -e "$0" >&3; echo "ended with $?" >&3; } 2>&1 | sleep 1000`;
  const child = spawn("sh", ["-c", command, TALKER], { detached: true, stdio: ["ignore", "ignore", "ignore", "pipe"] });
  t.after(() => child.pid !== undefined && process.kill(-child.pid, "SIGKILL"));
  const output = child.stdio[3];
  assert.ok(output);
  let text = "";
  while (!text.includes("ended")) text += String((await once(output, "data"))[0]);
  assert.equal(text, "all is said\nended with 0\n");
});

test("a renamed log file is reopened", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-log-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "log");
  const log = openLog({ node: "n1", level: "info", format: "json", file });
  const holds = async (name: string, word: string): Promise<void> => {
    await eventually(() => existsSync(name) && readFileSync(name, "utf8").includes(word), "the line is written");
  };
  log.write("info", "before");
  await holds(file, "before");
  renameSync(file, `${file}.1`);
  log.reopen();
  log.write("info", "after");
  await holds(file, "after");
});

function stderrOf(file: string, statements: string): string {
  const script = `
    const { openLog } = await import(${JSON.stringify(LOG)});
    const log = openLog({ node: "n1", level: "info", format: "json", file: ${JSON.stringify(file)} });
    ${statements}`;
  return spawnSync(process.execPath, ["--import", "tsx", "--input-type=module", "-e", script], { encoding: "utf8" })
    .stderr;
}

function codesIn(text: string): string[] {
  return text.split("\n").flatMap((line) => (line.startsWith("{") ? JSON.parse(line).code : []));
}

test("without the directory of its file, the log goes to stderr and says so", () => {
  const stderr = stderrOf("/nonexistent/systole/log", 'log.write("info", "up", { code: "started" });');

  assert.deepEqual(codesIn(stderr), ["directory-unwritable", "started"]);
});

test("the last line is in the file although the process dies at once", (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-log-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "log");

  stderrOf(file, 'log.writeLast("error", "down", { code: "bug" }); process.kill(process.pid, "SIGKILL");');

  assert.deepEqual(codesIn(readFileSync(file, "utf8")), ["bug"]);
});

test("the last line goes to stderr if the file cannot take it", () => {
  assert.deepEqual(codesIn(stderrOf("/dev/full", 'log.writeLast("error", "down", { code: "bug" });')), ["bug"]);
});

test("an entry is one line without control characters, in both formats", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-log-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const text = "a\n12:00:00.000 n1 ERROR forged\u001b[2J\u009b\u202e";
  const written = (format: "json" | "human"): Promise<string> => {
    const file = join(directory, format);
    openLog({ node: "n1", level: "info", format, file }).write("info", text);
    return eventually(() => readFileSync(file, "utf8") || undefined, "the line is written");
  };

  // The first 13 characters are the time.
  assert.equal((await written("human")).slice(13), "n1 info a 12:00:00.000 n1 ERROR forged\\u001b[2J\\u009b\\u202e\n");
  const json = await written("json");
  assert.match(json, /^[ -~]+\n$/);
  assert.equal(JSON.parse(json).msg, text);
});
