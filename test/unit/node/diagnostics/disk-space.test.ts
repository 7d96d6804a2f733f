// A nearly full state disk is published as a node attribute: rarely, without flapping, and again after a rejoin.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { DISK_LOW_ATTRIBUTE } from "../../../../runtime/model/status/disk.ts";
import { watchDiskSpace } from "../../../../runtime/node/diagnostics/disk-space.ts";

function cibWith(value: string | null) {
  const pair = value === null ? "" : `<nvpair id="p" name="${DISK_LOW_ATTRIBUTE}" value="${value}"/>`;
  return parseXml(`<cib><status><node_state id="1"><transient_attributes id="1"><instance_attributes id="s">${pair}
    </instance_attributes></transient_attributes></node_state></status></cib>`);
}

/** The values published for these polls, each the free MiB, an "error" or a "rejoin". A rejoin erases the attribute. */
async function published(polls: readonly (number | "error" | "rejoin")[]): Promise<(string | null)[]> {
  const values: (string | null)[] = [];
  const host = {
    cib: cibWith(null),
    attribute(_name: string, value: string | null): void {
      values.push(value);
      host.cib = cibWith(value);
    },
  };
  let free: number | "error" = 10_000;
  let poll = (): void => undefined;
  watchDiskSpace({
    self: 1,
    host,
    freeMiB: async () => (free === "error" ? Promise.reject(new Error("EIO")) : free),
    timers: {
      after(_delayMs, call) {
        poll = call;
        return () => undefined;
      },
    },
  });
  await turn();
  for (const next of polls) {
    if (next === "rejoin") host.cib = cibWith(null);
    else free = next;
    poll();
    await turn();
  }
  return values;
}

test("only the crossing of a threshold is published, and the end of the shortage", async () => {
  assert.deepEqual(await published([900, 199, 150, 60, 49, 0, 5_000, 5_000]), ["200", "50", "1", null]);
});

test("free space that fluctuates around a threshold does not flap", async () => {
  assert.deepEqual(await published([199, 201, 199, 210, 230, 210]), ["200", null]);
});

test("the attribute comes back after a rejoin, and stays while the disk cannot be measured", async () => {
  assert.deepEqual(await published([5, "rejoin", "error"]), ["10", "10"]);
});
