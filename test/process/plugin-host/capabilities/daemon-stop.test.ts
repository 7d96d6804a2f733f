// The stop of a daemon in a process that has not searched for processes yet.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { lives } from "../../../../runtime/os/processes/find.ts";
import { openDaemons } from "../../../../runtime/plugin-host/capabilities/daemons.ts";
import { openStateStore } from "../../../../runtime/plugin-host/capabilities/state.ts";

test("the thread that searches for leftovers starts while the daemon still serves", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-daemon-stop-"));
  const daemons = openDaemons({ states: openStateStore(directory), outputFolder: directory, childEnvironment: {} });
  t.after(() => {
    daemons.close();
    rmSync(directory, { recursive: true });
  });
  const daemon = daemons.of("web", new AbortController().signal);
  const identity = await daemon.start("sleep", ["1000"]);

  const wasServing: boolean[] = [];
  process.on("worker", () => wasServing.push(lives(identity)));
  await daemon.stop({ graceMs: 60_000 }, { endsMs: Number.POSITIVE_INFINITY, log: console });
  assert.deepEqual(wasServing, [true]);
});
