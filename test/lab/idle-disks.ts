// Checks that an idle cluster leaves its state directories alone.

import assert from "node:assert/strict";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { eventually } from "../eventually.ts";
import type { Cluster } from "./cluster.ts";

/** Longer than the usual interval of a monitor, and of Redis' pings. */
const REST_MS = 12_000;

/** The time of the last change, by path. A directory's shows files that came and went. */
function changeTimes({ nodes }: Cluster): Map<string, bigint | undefined> {
  const paths = nodes.flatMap(({ directory }) => {
    const state = join(directory, "state");
    return ["", ...readdirSync(state, { recursive: true, encoding: "utf8" })].map((name) => join(state, name));
  });
  return new Map(paths.map((path) => [path, statSync(path, { bigint: true, throwIfNoEntry: false })?.ctimeNs]));
}

/** Waits for a round of monitors in which no node writes. Fails with the files that keep changing. */
export async function untilDisksRest(cluster: Cluster): Promise<void> {
  await eventually(async () => {
    const before = changeTimes(cluster);
    await sleep(REST_MS);
    const changed = [...changeTimes(cluster)].filter(([path, timeNs]) => before.get(path) !== timeNs);

    assert.ok([...before.keys()].some((path) => path.includes("plugins/state/")));
    assert.deepEqual(
      changed.map(([path]) => path),
      [],
    );
    return true;
  }, "the state directories rest");
}
