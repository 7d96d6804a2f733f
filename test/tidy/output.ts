// Programs write to stdout and stderr, and read a terminal's size, through runtime/os/terminal.ts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { layer, sources } from "./sources.ts";

const DIRECT = /process\.std(out|err)\.(write|columns|rows)\b/;

test("only the edge, and programs whose output is a protocol, use the streams directly", () => {
  const users = sources.filter(
    ({ path, text }) => path.startsWith("runtime/") && layer(path) !== "packaging" && DIRECT.test(text),
  );
  assert.deepEqual(users.map(({ path }) => path).sort(), [
    // A service of the demo. Its output goes to a file.
    "runtime/cli/demo/web-server.ts",
    "runtime/os/terminal.ts",
    "runtime/standalone/fence-agent/main.ts",
    "runtime/standalone/ocf-agent/main.ts",
  ]);
});
