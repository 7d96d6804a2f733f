// `systole dev` notices every save, however the editor writes it.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { ProjectWatcher } from "../../../runtime/cli/commands/dev/watch.ts";

test("saves by rename are noticed, also in a new or replaced directory", { timeout: 60_000 }, async (t) => {
  const root = mkdtempSync(join(tmpdir(), "systole-watch-"));
  const stop = new AbortController();
  const watcher = new ProjectWatcher(root, stop.signal);
  t.after(() => {
    watcher.close();
    rmSync(root, { recursive: true });
  });

  for (let version = 0; version < 3; version += 1) {
    rmSync(join(root, "lib"), { recursive: true, force: true });
    mkdirSync(join(root, "lib"));
    assert.equal(await watcher.next(), true);

    for (const file of [join(root, "agent.ts"), join(root, "lib/part.ts")]) {
      writeFileSync(`${file}~`, String(version));
      renameSync(`${file}~`, file);
      assert.equal(await watcher.next(), true);
    }
  }

  const next = watcher.next();
  stop.abort();
  assert.equal(await next, false);
});
