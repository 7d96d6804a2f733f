// What an agent is told about its resource on a node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { momentAt } from "../../../runtime/model/cib/moment.ts";
import { placementOn } from "../../../runtime/model/cib/placement.ts";
import { placementMeta, placementOf } from "../../../runtime/services/executor/placement-meta.ts";
import { pairs, type Values } from "../options/configuration.ts";

function primitive(id: string, type: string, parameters: Values = {}, meta: Values = {}): string {
  const sets = pairs("instance_attributes", `${id}-i`, parameters) + pairs("meta_attributes", `${id}-m`, meta);
  return `<primitive id="${id}" class="ocf" provider="systole" type="${type}">${sets}</primitive>`;
}

const group = (...members: string[]) => `<group id="all">${members.join("")}</group>`;
const beside = (id: string, other: string, how = 'score="INFINITY"') =>
  `<rsc_colocation id="${id}-${other}" rsc="${id}" with-rsc="${other}" ${how}/>`;
const location = (id: string, score = "-INFINITY", name = "place") =>
  `<rsc_location id="${name}" rsc="${id}" node="n1" score="${score}"/>`;
const banUnless = (attribute: string) =>
  `<rsc_location id="place" rsc="db"><rule id="r" score="-INFINITY"><expression id="e" attribute="${attribute}" operation="ne" value="1"/></rule></rsc_location>`;

const [DB, WEB, FS] = [primitive("db", "mariadb"), primitive("web", "nginx"), primitive("fs", "filesystem")];
const IP = primitive("ip", "ip-address", { address: "192.0.2.10/24" });
const OTHER_IP = primitive("ip2", "ip-address", { address: "192.0.2.20" });

function placementOfDb(resources: string, constraints = "", properties: Values = {}, attributes: Values = {}) {
  const cib = parseXml(`<cib validate-with="pacemaker-3.9"><configuration>
    <crm_config>${pairs("cluster_property_set", "p", properties)}</crm_config>
    <nodes><node id="1" uname="n1">${pairs("instance_attributes", "a", attributes)}</node></nodes>
    <resources>${resources}</resources><constraints>${constraints}</constraints></configuration><status/></cib>`);
  return placementOn({ id: "1", name: "n1" }, "db", cib, momentAt(0));
}

type Case = [expected: boolean, ...Parameters<typeof placementOfDb>];

test("only a lasting ban excludes a resource", () => {
  const cases: Case[] = [
    [true, DB, location("db")],
    [true, group(IP, DB), location("all")],
    [true, group(IP, DB), location("ip")],
    [true, IP + DB, location("ip") + beside("db", "ip")],
    [true, DB, "", { "symmetric-cluster": "false" }],
    [true, DB, banUnless("rack"), {}, { rack: "2" }],
    [true, WEB],
    [false, IP + DB, location("ip") + beside("db", "ip", 'score="100"')],
    [false, DB, location("db", "0"), { "symmetric-cluster": "false" }],
    [false, DB, location("db", "-INFINITY", "cli-ban-db-on-n1")],
    [false, DB, banUnless("pingd")],
    [false, DB, "", {}, { standby: "on" }],
  ];
  for (const [expected, ...site] of cases) assert.equal(placementOfDb(...site).isExcluded, expected, site.join());
});

test("a resource is unmanaged by itself, its node or the cluster", () => {
  const cases: Case[] = [
    [false, DB],
    [true, primitive("db", "mariadb", {}, { "is-managed": "false" })],
    [true, DB, "", { "maintenance-mode": "true" }],
    [true, DB, "", {}, { maintenance: "true" }],
  ];
  for (const [expected, ...site] of cases) assert.equal(placementOfDb(...site).isUnmanaged, expected, site.join());
});

test("a virtual IP belongs to the only server that is tied to it", () => {
  const cases: Case[] = [
    [true, group(FS, DB, IP)],
    [true, `${IP}<clone id="each">${DB}</clone>`, beside("ip", "each")],
    [true, IP + FS + DB, beside("ip", "fs") + beside("db", "fs")],
    [true, IP + DB + group(OTHER_IP, WEB), beside("ip", "db") + beside("all", "db")],
    [false, group(IP, FS, DB, WEB)],
    [false, group(IP, WEB) + DB, beside("all", "db")],
    [false, IP + DB + WEB, beside("ip", "db") + beside("web", "db")],
    [false, `${IP}${DB}<clone id="each">${FS}</clone>`, beside("ip", "each") + beside("db", "each")],
    [false, IP + DB, beside("ip", "db", 'score="100"')],
    [false, IP + DB, beside("ip", "db", 'score="INFINITY" node-attribute="rack"')],
  ];
  for (const [expected, ...site] of cases)
    assert.deepEqual(placementOfDb(...site).virtualIps, expected ? ["192.0.2.10"] : [], site.join());
});

test("the agent of a database is told if it is never promoted", () => {
  const database = primitive("db", "postgresql");
  const clone = (meta: Values) => `<clone id="c">${pairs("meta_attributes", "m", meta)}${database}</clone>`;
  const cases: Case[] = [
    [true, database],
    [true, group(IP, database)],
    [true, clone({})],
    [false, clone({ promotable: "true" })],
    [false, clone({ promotable: "true", "promoted-max": "0" })],
    [false, DB],
  ];
  for (const [expected, ...site] of cases) {
    const { isNeverPromoted = false } = placementOf({ meta: placementMeta(placementOfDb(...site)) });
    assert.equal(isNeverPromoted, expected, site.join());
  }
});
