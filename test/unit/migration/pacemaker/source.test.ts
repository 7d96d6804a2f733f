// Reading sbd's settings, and finding Pacemaker's own tools.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import fc from "fast-check";
import { findPacemakerTool } from "../../../../runtime/migration/pacemaker/source/pacemaker-tools.ts";
import { sbdSettingsOf } from "../../../../runtime/migration/pacemaker/source/sbd.ts";
import { parseSysconfig } from "../../../../runtime/migration/pacemaker/source/sysconfig.ts";

const RUNS = { seed: 1, numRuns: 500 };
const awkward = fc.string({ unit: fc.constantFrom(..."a=\"'\\ #;$`\té") });

test("sbd's settings have their defaults, and its options override its variables", () => {
  assert.deepEqual(sbdSettingsOf("#SBD_DEVICE=/dev/x\n"), {
    watchdogDevice: "/dev/watchdog",
    watchdogTimeoutMs: 5_000,
    disks: [],
  });

  const text = `SBD_DEVICE="/dev/a;\\\n/dev/b;"\r\nexport SBD_WATCHDOG_TIMEOUT=9 # seconds\nSBD_WATCHDOG_DEV=/dev/w0\n`;
  assert.deepEqual(sbdSettingsOf(text), {
    watchdogDevice: "/dev/w0",
    watchdogTimeoutMs: 9_000,
    disks: ["/dev/a", "/dev/b"],
  });
  assert.equal(sbdSettingsOf(`${text}SBD_OPTS='-W -w /dev/w1'`).watchdogDevice, "/dev/w1");
});

test("any value survives each kind of quoting", () => {
  const quotings = [
    (value: string) => `'${value.replaceAll("'", "'\\''")}'`,
    (value: string) => `"${value.replace(/["\\$`]/g, "\\$&")}"`,
    (value: string) => `${value.replace(/./gs, "\\$&")}''`,
  ];
  fc.assert(
    fc.property(awkward, fc.constantFrom(...quotings), (value, quote) => {
      const variables = parseSysconfig(`A=old\nA=${quote(value)}  # why\nB=1`);
      assert.deepEqual(Object.fromEntries(variables), { A: value, B: "1" });
    }),
    RUNS,
  );
});

test("any text gives usable settings", () => {
  const names = fc.constantFrom(
    "SBD_DEVICE=",
    "SBD_OPTS=-w",
    "SBD_OPTS=-1",
    "SBD_WATCHDOG_DEV=",
    "SBD_WATCHDOG_TIMEOUT=",
    "",
  );
  const lines = fc.array(
    fc.tuple(names, fc.oneof(awkward, fc.string({ unit: "binary" }))).map((parts) => parts.join("")),
  );
  fc.assert(
    fc.property(lines, (all) => {
      const { watchdogDevice, watchdogTimeoutMs, disks } = sbdSettingsOf(all.join("\n"));
      return watchdogDevice !== "" && Number.isSafeInteger(watchdogTimeoutMs) && !disks.includes("");
    }),
    RUNS,
  );
});

test("a diverted tool is Pacemaker's original, and never Systole's stand-in", (t) => {
  const directory = mkdtempSync(join(tmpdir(), "tools-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const [path, original] = [join(directory, "sbin"), join(directory, "original")];
  for (const one of [path, original]) mkdirSync(one);
  writeFileSync(join(directory, "dispatch"), "");
  symlinkSync(join(directory, "dispatch"), join(path, "crm_example"));
  assert.equal(findPacemakerTool("crm_example", path, directory), undefined);

  writeFileSync(join(original, "crm_example"), "");
  assert.equal(findPacemakerTool("crm_example", path, directory), join(original, "crm_example"));
});
