// A stop lets a real daemon finish its save: behind `su` and `runuser`, and after an earlier stop was interrupted.

import assert from "node:assert/strict";
import { chmodSync, existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import { readRecord } from "../../../../runtime/plugin-host/capabilities/daemon-record.ts";
import { openInstanceDeps } from "../../../../runtime/plugin-host/host.ts";
import { eventually } from "../../../eventually.ts";
import { requires } from "../../../lab/requires.ts";

/**
 * A daemon that saves at its first SIGTERM: it holds `snapshot` open for this many seconds without writing, then
 * creates `saved`.
 */
const saver = (directory: string, seconds: number) => `#!/bin/sh
cd ${directory}
trap 'trap "" TERM; exec 5>snapshot; sleep ${seconds}; : >saved; exit' TERM
: >ready
while :; do sleep 0.1; done
`;

const ignore = (): void => undefined;
const log = { debug: ignore, info: ignore, warn: ignore, error: ignore };

async function startSaver(t: TestContext, wrapper: string, seconds: number) {
  const directory = mkdtempSync(join(tmpdir(), "systole-stop-"));
  chmodSync(directory, 0o777);
  writeFileSync(join(directory, "saver"), saver(directory, seconds), { mode: 0o755 });

  const options = { nodeName: "n1", childEnvironment: {}, log: ignore, onEvent: ignore, onAttribute: ignore };
  const { daemons, deps } = openInstanceDeps(options, join(directory, "state"));
  t.after(async () => {
    await daemons.of("app", new AbortController().signal).stop({ graceMs: 0 });
    daemons.close();
    rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  });

  const has = (name: string) => existsSync(join(directory, name));
  await daemons.of("app", t.signal).start("sh", ["-c", wrapper, join(directory, "saver")]);
  await eventually(() => has("ready"), "the daemon runs");

  const stop = (signal = t.signal) => daemons.of("app", signal).stop({}, { endsMs: performance.now() + 120_000, log });
  return { has, stop, record: () => readRecord(deps.states.of("app")) };
}

describe("a daemon finishes its save", { concurrency: true }, () => {
  for (const wrapper of [
    'exec runuser -u daemon -- "$0"',
    'exec su - daemon -s /bin/sh -c "exec $0"',
    'su daemon -s /bin/sh -c "exec $0"; exit',
  ]) {
    test(`behind ${wrapper}`, { skip: requires("root", { runuser: "util-linux" }) }, async (t) => {
      const { has, stop } = await startSaver(t, wrapper, 3);
      await stop();
      assert.equal(has("saved"), true);
    });
  }

  test("if its stop is repeated", async (t) => {
    const { has, stop, record } = await startSaver(t, 'exec "$0"', 8);
    const first = new AbortController();
    const interrupted = assert.rejects(stop(first.signal));
    await eventually(() => has("snapshot") && record()?.isStopping, "the first stop waits");
    first.abort();
    await interrupted;

    await stop();
    assert.equal(has("saved"), true);
  });
});
