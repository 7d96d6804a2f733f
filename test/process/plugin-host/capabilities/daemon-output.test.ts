// Tests that daemon output cannot fill a disk, whether it goes to the host's file, a renamed or deleted file, or one that the operator chose.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import {
  appendFileSync,
  closeSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { openOutput, truncateOutput } from "../../../../runtime/plugin-host/capabilities/daemon-output.ts";
import { openDaemons } from "../../../../runtime/plugin-host/capabilities/daemons.ts";
import { openStateStore } from "../../../../runtime/plugin-host/capabilities/state.ts";
import { Lifetime } from "../../../../runtime/plugin-host/lifetime.ts";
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

test("a file of the host is truncated to its tail", () => {
  const path = longFile("own", 2);
  assert.ok((truncateOutput({ path, pid: 0, named: false }) ?? MEBIBYTE) < MEBIBYTE / 8);
  const text = readFileSync(path, "utf8");
  assert.match(text, /^\[Systole cut this file: it had grown to 2 MiB\. This is its end\.\]\nx{1023}\n/);
  assert.ok(text.endsWith("\nlast words\n"));
});

test("a file that the operator chose is truncated when the disk is nearly full", () => {
  const path = longFile("named", 65);
  const printed = { path, pid: 0, named: true };
  assert.ok((truncateOutput(printed, () => 0.5) ?? 0) > 65 * MEBIBYTE);
  assert.ok((truncateOutput(printed, () => 0.05) ?? MEBIBYTE) < MEBIBYTE);
});

test("a long file is still found when its directory has been renamed", (t) => {
  mkdirSync(join(directory, "logs"));
  const path = longFile("logs/app", 65);
  const { descriptor, file } = openOutput(path, false);
  const daemon = spawn("sleep", ["600"], { stdio: ["ignore", descriptor, "ignore"] });
  t.after(() => daemon.kill());

  renameSync(join(directory, "logs"), join(directory, "logs.old"));
  const size = truncateOutput({ path, file, pid: daemon.pid ?? 0, named: true });

  assert.equal(size, statSync(join(directory, "logs.old/app")).size);
});

test("anything but a file of its own is left alone", () => {
  assert.equal(truncateOutput({ path: "/dev/null", pid: 0, named: true }), undefined);
  const path = longFile("other", 2);
  assert.equal(truncateOutput({ path, file: "1:1", pid: process.pid, named: false }), undefined);
  assert.ok(statSync(path).size > 2 * MEBIBYTE);
});

describe("a daemon that prints endlessly", {
  skip: process.platform === "linux" ? false : "missing: Linux (/proc)",
}, () => {
  test("is bounded, also after its file was renamed", async () => {
    const states = openStateStore(join(directory, "state"));
    const outputFolder = join(directory, "output");
    const daemons = openDaemons({ states, outputFolder, childEnvironment: {} });
    const daemon = daemons.of("chatty", new Lifetime());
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

test("a file is opened for appending, and identified by more than its name", () => {
  const path = join(directory, "fresh");
  const { descriptor, file } = openOutput(path, true);
  closeSync(descriptor);
  const { dev, ino } = statSync(path);
  assert.equal(file, `${dev}:${ino}`);
});
