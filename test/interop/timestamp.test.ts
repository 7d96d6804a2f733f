// Compares alert timestamps with the output of date(1).

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { formatTimestamp } from "../../runtime/services/alerts/timestamp.ts";

const LETTERS = "aAbBcCdDeFgGhHIjklmMpPqrRsSTuUVwWxXyYz%";
const FORMATS = [
  ...[...LETTERS].map((letter) => `%${letter}`),
  ...[
    "%-d",
    "%_d",
    "%^a",
    "%#p",
    "%10Y",
    "%:z",
    "%::z",
    "%:::z",
    "%Ey",
    "%Od",
    "%05d",
    "%-5d",
    "%-j",
    "%_H",
    "%-k",
    "%0e",
    "%-y",
    "%_3S",
  ],
  ...["%3N", "%^10a", "%L", "%E"],
];
/** Ends of years and weeks, a leap day, a moment before noon and one after midnight. */
const MOMENTS = [
  "2025-12-31T23:59:59",
  "2026-01-01T00:00:00",
  "2024-02-29T11:59:59",
  "2027-01-03T12:00:01",
  "2026-12-06T09:05:03",
];

test("each format matches date(1)", () => {
  for (const [zone, minutes] of [
    ["UTC0", 0],
    ["IST-5:30", 330],
  ] as const) {
    for (const moment of MOMENTS) {
      const epochMs = Date.parse(`${moment}Z`) + 123;
      const output = execFileSync("date", ["-d", `@${epochMs / 1000}`, `+${FORMATS.join("\n")}`], {
        encoding: "utf8",
        env: { ...process.env, TZ: zone, LC_ALL: "C" },
      });
      const own = FORMATS.map((format) => formatTimestamp(format, epochMs, minutes));
      assert.deepEqual(own, output.slice(0, -1).split("\n"), `${moment} ${zone}`);
    }
  }
});
