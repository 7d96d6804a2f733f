// Tests which instances count as configured when old output is deleted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { scheduleOutputExpiry, scheduleRemoteOutputExpiry } from "../../../runtime/node/output-expiry.ts";

const cib = parseXml(
  '<cib><configuration><resources><primitive id="web"/><clone id="all"><primitive id="db"/></clone></resources></configuration></cib>',
);

/** The instances whose output may expire on a member with or without quorum (`primary`), or on a remote node. */
function expiredWith(primary: boolean | "remote"): string[] {
  const expired: string[] = [];
  const due: (() => void)[] = [];
  const after = (_: number, run: () => void) => {
    due.push(run);
    return () => undefined;
  };
  const expireOutput = async (isConfigured: (instance: string) => boolean) =>
    void expired.push(...["web", "db:1", "gone", "gone:0"].filter((instance) => !isConfigured(instance)));

  const deps = { plugins: { expireOutput }, timers: { after } };
  if (primary === "remote") scheduleRemoteOutputExpiry(deps);
  else scheduleOutputExpiry({ ...deps, host: { cib, standing: { primary } } });
  due[0]?.();
  return expired;
}

test("only the output of deleted resources expires, and only with quorum", () => {
  assert.deepEqual(expiredWith(true), ["gone", "gone:0"]);
  assert.deepEqual(expiredWith(false), []);
});

test("on a remote node, no configuration protects old output", () => {
  assert.deepEqual(expiredWith("remote"), ["web", "db:1", "gone", "gone:0"]);
});
