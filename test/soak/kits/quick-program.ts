// Runs `systole conform` of the release around this file, once the isolation is verified, and sends its output.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { isolationProblems } from "../../../runtime/authoring/real-service/isolation/verify.ts";

const [{ outside, file }] = await once(process, "message");
assert.deepEqual(isolationProblems(outside), []);

const { stdout } = spawnSync(process.execPath, ["dist/systole.mjs", "conform", file, "--json"], {
  cwd: import.meta.dirname,
  stdio: ["ignore", "pipe", "inherit"],
  encoding: "utf8",
});
process.send?.(stdout, () => process.exit());
