// docs/reference/permissions.md names every permission, and the limits that the host enforces.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type InstanceLimits, openLimits } from "../../runtime/plugin-host/capabilities/limits.ts";
import { PERMISSION_FLAGS, PERMISSION_KINDS } from "../../sdk/permissions.ts";
import { readPage } from "./pages.ts";

const { text } = readPage("docs/reference/permissions.md");

test("each permission has a row", () => {
  assert.deepEqual(
    [...PERMISSION_KINDS, ...PERMISSION_FLAGS].filter((kind) => !text.includes(`\n| \`${kind}\` |`)),
    [],
  );
});

/** Keyed by the beginning of their rows. */
const USES: Readonly<Record<string, (limits: InstanceLimits, count: number) => unknown>> = {
  programs: (limits) => limits.acquire("run"),
  "HTTP requests": (limits) => limits.acquire("fetch"),
  "outgoing connections": (limits) => limits.acquire("connections"),
  "incoming connections": (limits) => limits.acquire("accepted"),
  listeners: (limits) => limits.acquire("listeners"),
  "searches for processes": (limits) => limits.acquire("processes"),
  "changes of attributes": (limits) => limits.count("attributes"),
  "changes of `state`": (limits) => limits.count("state"),
  "changes of `record`": (limits) => limits.count("record"),
  "reads of the cluster": (limits) => limits.count("cluster"),
  "different names": (limits, count) => limits.countName(`name-${count}`),
};

test("each documented count is the limit that the host enforces", () => {
  for (const [row, use] of Object.entries(USES)) {
    const most = Number(new RegExp(`^\\| ${row}[^|]*\\| (\\d+)`, "m").exec(text)?.[1]);
    const limits = openLimits(
      () => undefined,
      () => 0,
    ).of("agents/x", "r");
    for (let count = 0; count < most; count += 1) use(limits, count);
    assert.throws(() => use(limits, most), { code: "plugin-excess" }, row);
  }
});
