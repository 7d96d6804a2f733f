// Tests that daemon output cannot fill a disk, whether it goes to the host's file, a renamed or deleted file, or one
// that the operator chose.
//
// `named` is true for a file that the operator chose.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { openOutput, truncateOutput } from "../../../../runtime/plugin-host/capabilities/daemon-output.ts";
import { openDaemons } from "../../../../runtime/plugin-host/capabilities/daemons.ts";
import { openStateStore } from "../../../../runtime/plugin-host/capabilities/state.ts";
import { eventually } from "../../../eventually.ts";

const MEBIBYTE = 1024 * 1024;
const directory = mkdtempSync(join(tmpdir(), "systole-output-"));
after(() => rmSync(directory, { recursive: true, force: true }));

function longFile(name: string, mebibytes: number): string {
  const path = join(directory, name);
  writeFileSync(path, `${"x".repeat(1023)}\n`.repeat(1024 * mebibytes));
  appendFileSync(path, "last words\n");
  return path;
}

test("a file of the host is truncated to its tail", async () => {
  const path = longFile("own", 2);
  assert.ok(((await truncateOutput({ path, pid: 0, named: false })) ?? MEBIBYTE) < MEBIBYTE / 3);
  const text = readFileSync(path, "utf8");
  assert.match(text, /^\[Systole cut this file: \d+ earlier bytes were dropped\.\]\nx{1023}\n/);
  assert.ok(text.endsWith("\nlast words\n"));
});

test("a file that the operator chose is truncated when the disk is nearly full", async () => {
  const path = longFile("named", 65);
  const printed = { path, pid: 0, named: true };

  // The second argument gives the free share of the disk.
  assert.ok(((await truncateOutput(printed, async () => 0.5)) ?? 0) > 65 * MEBIBYTE);
  assert.ok(((await truncateOutput(printed, async () => 0.05)) ?? MEBIBYTE) < MEBIBYTE);
});

test("a long file is still found when its directory has been renamed", async (t) => {
  mkdirSync(join(directory, "logs"));
  const path = longFile("logs/app", 65);
  const output = await openOutput(path);
  t.after(() => output.file.close());
  const daemon = spawn("sleep", ["600"], { stdio: ["ignore", output.file.descriptor, "ignore"] });
  t.after(() => daemon.kill());

  renameSync(join(directory, "logs"), join(directory, "logs.old"));
  const size = await truncateOutput({ path, file: output.identity, pid: daemon.pid ?? 0, named: true });

  assert.equal(size, statSync(join(directory, "logs.old/app")).size);
});

test("anything but a file of its own is left alone", async () => {
  assert.equal(await truncateOutput({ path: "/dev/null", pid: 0, named: true }), undefined);
  const path = longFile("other", 2);
  assert.equal(await truncateOutput({ path, file: "1:1", pid: process.pid, named: false }), undefined);
  assert.ok(statSync(path).size > 2 * MEBIBYTE);
});

describe("a daemon that prints endlessly", {
  skip: process.platform === "linux" ? false : "missing: Linux (/proc)",
}, () => {
  test("is bounded, also after its file was renamed", async () => {
    const states = openStateStore(join(directory, "state"));
    const outputFolder = join(directory, "output");
    const daemons = openDaemons({ states, outputFolder, childEnvironment: {} });
    const daemon = daemons.of("chatty", new AbortController().signal);
    const path = join(outputFolder, "chatty.log");
    const wasCut = (file: string) => readFileSync(file, "latin1").startsWith("[Systole cut this file");
    try {
      // At most 4 MiB per second: enough to trigger truncation soon, without causing load.
      await daemon.start("sh", ["-c", "while :; do head -c 400000 /dev/zero | tr '\\0' '\\n'; sleep 0.1; done"]);
      await eventually(() => wasCut(path), "the output is truncated");
      renameSync(path, `${path}.1`);
      writeFileSync(path, "");
      const { size } = statSync(`${path}.1`);
      await eventually(() => statSync(`${path}.1`).size > size, "the renamed file grows");
      await eventually(() => statSync(`${path}.1`).size <= MEBIBYTE / 2, "the renamed file is truncated");
      assert.equal(statSync(path).size, 0);
    } finally {
      await daemon.stop({ graceMs: 0 });
      daemons.close();
    }
  });
});

test("a file is opened for appending, and identified by more than its name", async () => {
  const path = join(directory, "fresh");
  const { file, identity } = await openOutput(path);
  await file.close();
  const { dev, ino } = statSync(path);
  assert.equal(identity, `${dev}:${ino}`);
});

test("old output expires, unless its resource exists, its daemon runs, or an operator has named the file", async (t) => {
  const outputFolder = join(directory, "expiring");
  const states = openStateStore(join(directory, "expiring-state"));
  const daemons = openDaemons({ states, outputFolder, childEnvironment: {} });
  t.after(() => daemons.stopAll(new AbortController().signal));
  const names = ["deleted", "recent", "configured", "running", "named"];
  const fileOf = (name: string) => join(outputFolder, `${name}.log`);

  for (const name of names) {
    const daemon = daemons.of(name, new AbortController().signal);
    await daemon.start("sleep", ["600"], name === "named" ? { logFile: fileOf(name) } : {});
    if (name !== "running") await daemon.stop({ graceMs: 0 });
    const written = new Date(Date.now() - (name === "recent" ? 6 : 8) * 24 * 60 * 60_000);
    utimesSync(fileOf(name), written, written);
  }
  await daemons.expireOutput((instance) => instance === "configured");

  assert.deepEqual(
    names.filter((name) => !existsSync(fileOf(name))),
    ["deleted"],
  );
});
