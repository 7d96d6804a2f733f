// When a node collects garbage ahead of a failover. V8's flags are those of a process, so each case has its own.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";

const MODULE = new URL("../../../runtime/os/processes/own-memory.ts", import.meta.url);

/** The collections that two warnings in a row force. */
function collections(release, hasLargeWork) {
  const script = `import { constants, PerformanceObserver } from "node:perf_hooks";
    import { expectBurst, followWorkload, saveMemory } from "${MODULE}";
    Object.defineProperty(process.versions, "node", { value: "${release}" });
    followWorkload(() => ({ hasLargeWork: ${hasLargeWork}, changes: 0 }));
    saveMemory();
    const observer = new PerformanceObserver(() => {});
    observer.observe({ entryTypes: ["gc"] });
    await Promise.all([expectBurst(), expectBurst()]);
    await new Promise(setImmediate);
    const isForced = ({ detail }) => detail.flags & constants.NODE_PERFORMANCE_GC_FLAGS_FORCED;
    console.log(observer.takeRecords().filter(isForced).length);`;
  const words = ["--import", "tsx", "--input-type=module", "--eval", script];
  return Number(execFileSync(process.execPath, words, { stdio: "pipe" }));
}

test("a small heap is collected once before a failover, but not a large or an untuned one", () => {
  assert.deepEqual(
    [collections("24.0.0", false), collections("24.0.0", true), collections("20.0.0", false)],
    [1, 0, 0],
  );
});
