// Which data a service would leave behind, and the remedy.

import assert from "node:assert/strict";
import { test } from "node:test";
import { CIB_LIMITS } from "../../../../runtime/kernel/limits.ts";
import type { DataLocation } from "../../../../runtime/model/records/preflight/survey.ts";
import { definitionOn, preflightText } from "../../../../runtime/model/records/preflight.ts";
import { RESOURCE_META } from "../../../../runtime/model/validate/options.ts";
import { pairs, prefers, type Values } from "../../options/configuration.ts";
import { configured, LOCAL, MOMENT, riskOf, type Surveyed } from "./fixtures.ts";

function primitive(id: string, agent: string, parameters: Values = {}, meta: Values = {}): string {
  const [provider, type] = agent.split(":");
  const sets = pairs("instance_attributes", `${id}-i`, parameters) + pairs("meta_attributes", `${id}-m`, meta);
  return `<primitive id="${id}" class="ocf" provider="${provider}" type="${type}">${sets}</primitive>`;
}

const group = (...members: string[]) => `<group id="all">${members.join("")}</group>`;
const clone = (inner: string, meta: Values = {}) =>
  `<clone id="each">${pairs("meta_attributes", "m", meta)}${inner}</clone>`;
const beside = (id: string, other: string, score = "INFINITY") =>
  `<rsc_colocation id="${id}-${other}" rsc="${id}" with-rsc="${other}" score="${score}"/>`;
const mount = (directory: string, device = "/dev/sdb") => primitive("fs", "systole:filesystem", { directory, device });

const DB = primitive("db", "systole:mariadb");
const IP = primitive("ip", "systole:ip-address");
const FS = mount("/srv/db");
const ORDER = '<rsc_order id="order" first="fs" then="db"/>';
const MOUNTED: DataLocation = { ...LOCAL, mountPoint: "/srv/db" };
const SHARE: DataLocation = { ...MOUNTED, storage: "shared" };
const DEVICE: DataLocation = { path: "/dev/vg/db", mountPoint: "/dev/dm-1", storage: "unknown" };
const LINK: DataLocation = { ...LOCAL, path: "/var/lib/db" };

/**
 * Each case is a move of db from n1 to n2: the expected code, the resources, and where n1 (`here`) and n2 (`there`)
 * find the data. A "one" in a title is a file system resource.
 */
const CASES: Record<string, [code: string, resources: string, here: Surveyed, there: Surveyed, constraints?: string]> =
  {
    "a local directory": ["local-data", DB, [LOCAL], [LOCAL]],
    "a path that only the active node knows": ["local-data", DB, [SHARE, LINK], [SHARE]],
    "a share": ["none", DB, [SHARE], [SHARE]],
    "a share that the standby lacks": ["local-data", DB, [SHARE], [LOCAL]],
    "a disk that was mounted by hand": ["local-data", group(IP, DB), [MOUNTED], [LOCAL]],
    "one mount on one machine": ["none", DB, [{ ...LOCAL, identity: "a" }], [{ ...LOCAL, identity: "a" }]],
    "a file system in the group": ["none", group(FS, IP, DB), [MOUNTED], [LOCAL]],
    "one of the OCF agent": [
      "none",
      group(primitive("fs", "heartbeat:Filesystem", { directory: "/srv/db/" }), DB),
      [MOUNTED],
      [LOCAL],
    ],
    "one with a similar name": ["local-data", group(mount("/srv/d"), DB), [LOCAL], [LOCAL]],
    "one in memory": ["local-data", group(mount("/srv/db", "tmpfs"), DB), [MOUNTED], [LOCAL]],
    "one below another mount": ["local-data", group(mount("/srv"), DB), [MOUNTED], [LOCAL]],
    "one tied through a third resource": [
      "none",
      FS + IP + DB,
      [MOUNTED],
      [LOCAL],
      beside("db", "ip") + beside("fs", "ip") + ORDER,
    ],
    "one tied through a clone": [
      "mount-not-tied",
      FS + clone(IP) + DB,
      [MOUNTED],
      [LOCAL],
      beside("db", "each") + beside("fs", "each") + ORDER,
    ],
    "a link out of it": ["local-data", group(FS, DB), [{ ...LOCAL, realPath: "/var/db" }], [LOCAL]],
    "a link into it that the standby lacks": [
      "local-data",
      group(FS, DB),
      [{ ...MOUNTED, path: LINK.path, realPath: LOCAL.path }],
      [LINK],
    ],
    "a cloned share": ["none", clone(FS) + DB, [SHARE], [LOCAL]],
    "a cloned local disk": ["local-data", clone(FS) + DB, [MOUNTED], [MOUNTED]],
    "a ZFS pool": ["none", group(primitive("pool", "heartbeat:ZFS"), DB), [MOUNTED], [LOCAL]],
    "an unknown device": ["data-unknown", DB, [DEVICE], [DEVICE]],
    "a device that a resource activates": [
      "none",
      group(primitive("vg", "heartbeat:LVM-activate"), DB),
      [DEVICE],
      [DEVICE],
    ],
    "an anonymous clone": ["none", clone(DB), [LOCAL], [LOCAL]],
    "a unique clone": ["local-data", clone(DB, { "globally-unique": "true" }), [LOCAL], [LOCAL]],
    "a service that follows a pinned one": [
      "none",
      IP + DB,
      [LOCAL],
      [LOCAL],
      beside("db", "ip") + prefers("ip", "n2", "-INFINITY"),
    ],
    "a failed survey": ["data-unknown", DB, { data: [], failure: "It hangs." }, [SHARE]],
    "an active node without surveys": ["data-unknown", DB, undefined, [SHARE]],
    "a standby that has not looked": ["data-unknown", DB, [LOCAL], undefined],
  };

for (const [name, [code, resources, here, there, constraints = ""]] of Object.entries(CASES))
  test(`${name}: ${code}`, () => assert.equal(riskOf(resources, constraints, here, there)?.code ?? "none", code));

test("the remedy adds what is missing", () => {
  const remedy = (resources: string, constraints = "") => riskOf(resources, constraints, [MOUNTED], [LOCAL])?.command;
  assert.equal(remedy(FS + DB, ORDER + beside("db", "fs", "100")), "systole constraint add db with fs");
  assert.equal(remedy(FS + DB, beside("db", "fs")), "systole constraint add fs before db");
  assert.equal(remedy(group(DB, FS)), "systole resource group all fs --before db");

  const declaring = primitive("db", "systole:mariadb", {}, { "local-paths": "/srv/d" });
  assert.equal(remedy(declaring), "systole resource update db --meta 'local-paths=/srv/d,/srv/db/data'");
});

test("a mount point may be a link", () => {
  assert.equal(
    riskOf(group(mount("/link"), DB), "", [MOUNTED], [LOCAL], { data: [], mountPoint: "/srv/db" }),
    undefined,
  );
});

test("surveys that do not fit into the attribute count as failed", () => {
  const { cib, primitives } = configured(
    Array.from({ length: 50 }, (_, at) => primitive(`db${at}`, "systole:mariadb")).join(""),
  );
  const survey = { data: Array(100).fill(LOCAL) };
  const results = [...primitives.values()].map(
    (resource) => [definitionOn(cib, resource, "n1", MOMENT), { state: "ready" }, survey] as const,
  );

  const text = preflightText(results, new Set());
  assert.ok(text.length <= CIB_LIMITS.attributeCharacters);
  assert.ok(JSON.parse(text).surveys["*"].failure);
});

test("if the nodes name different paths, the finding has both", () => {
  assert.match(riskOf(DB, "", [LOCAL], [LINK])?.text ?? "", /\/srv\/db\/data on n1.*\/var\/lib\/db on n2/);
});

test("local-paths takes only absolute paths", () => {
  const values = ["", "/a, /b c,", "var/log", "/a,b"];
  assert.deepEqual(
    values.map((value) => RESOURCE_META["local-paths"]?.accepts(value)),
    [true, true, false, false],
  );
});
