// The node refuses a change that introduces an unsafe setting, and no change of a configuration that has it already.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFenceDevice, Type, type UnsafeSetting } from "systole/sdk";
import { ChangeCheck } from "../../../runtime/api/change-check.ts";
import { concernsUpgrade } from "../../../runtime/client/upgrade/check.ts";
import { verifyProblems } from "../../../runtime/client/upgrade/configuration.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { bundledManifest } from "../../../runtime/plugin-host/catalogue/bundled.ts";
import { checkUse } from "../../../runtime/plugin-host/catalogue/use-check.ts";
import { checkManifest, summarize } from "../../../runtime/plugin-host/manifests.ts";
import { define } from "../../../runtime/services/scheduler/define/define.ts";
import { FakeNode } from "../cli/fake-node.ts";

type Values = Readonly<Record<string, string>>;
type Sections = Partial<Record<"crm_config" | "resources" | "rsc_defaults" | "alerts", string>>;

const pairs = (set: string, id: string, values: Values): string =>
  `<${set} id="${id}-${set}">${Object.entries(values)
    .map(([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`)
    .join("")}</${set}>`;
const parameters = (id: string, values: Values) => pairs("instance_attributes", id, values);
const agent = (type: string, values: Values, id = "p") =>
  `<primitive id="${id}" class="ocf" provider="systole" type="${type}">${parameters(id, values)}</primitive>`;
const device = (type: string, values: Values, id = "p") => ({
  resources: `<primitive id="${id}" class="stonith" type="systole:${type}">${parameters(id, values)}</primitive>`,
});
const alert = (type: string, values: Values, to?: string, own: Values = {}) => {
  const recipient = to === undefined ? "" : `<recipient id="r" value="${to}">${parameters("r", own)}</recipient>`;
  return { alerts: `<alert id="p" path="systole:${type}">${parameters("p", values)}${recipient}</alert>` };
};
const promotable = (content: string, meta: Values = {}) => ({
  resources: `<clone id="c">${pairs("meta_attributes", "c", { promotable: "true", notify: "true", ...meta })}${content}</clone>`,
});
const bundle = (content: string, promoted: number) => ({
  resources: `<bundle id="b"><podman image="i" promoted-max="${promoted}"/><network control-port="3122"/>${content}</bundle>`,
});
const properties = (values: Values) => ({ crm_config: pairs("cluster_property_set", "o", values) });

function configuration(sections: Sections): string {
  const all = { crm_config: "", nodes: "", resources: "", constraints: "", ...sections };
  return `<configuration>${Object.entries(all)
    .map(([name, content]) => `<${name}>${content}</${name}>`)
    .join("")}</configuration>`;
}
const cibOf = (sections: Sections) =>
  parseXml(`<cib admin_epoch="0" epoch="5" num_updates="0">${configuration(sections)}<status/></cib>`);

/** The code of the node's refusal, or "admitted". */
async function verdict(before: Sections, change: Sections | CibEdit, hasOlderNodes = false): Promise<string> {
  const check = new ChangeCheck({
    host: { cib: cibOf(before), stored: { recentRequests: [] } },
    findProblems: (next) => checkUse(next, bundledManifest, undefined, undefined, undefined, hasOlderNodes),
  });
  const edit: CibEdit =
    "edit" in change ? change : { edit: "replace-configuration", element: parseXml(configuration(change)) };
  const base = { adminEpoch: 0, epoch: 5, numUpdates: 0 };
  const refusal = await check.refusal({ id: "1", edits: [edit], base, who: "ann", why: "test" });
  return refusal?.outcome === "refused" ? refusal.code : "admitted";
}

const POSTGRESQL = agent("postgresql", { dataDirectory: "/srv/db" });
const REDIS = agent("redis", { configuration: "/etc/redis.conf" });
const TWO = { "promoted-max": "2" };
const DISK = { device: "/dev/sdb", directory: "/srv", type: "ext4" };
const NO_FENCING = properties({ "stonith-enabled": "false" });
const pdu = (values: Values, id?: string) => device("pdu", { address: "192.0.2.20", ...values }, id);
const http = (server: string, values: Values) =>
  device("http", { server, powerPath: "/", onText: "1", offText: "0", onPath: "/1", offPath: "/0", ...values });
const syslog = (address: string, values: Values = {}) => alert("syslog", { address, port: "601", ...values });
const LOGIN = { username: "ann", password: "pw" };
const TOKEN = { token: "t" };
const PLAIN = "http://192.0.2.30";

const UNSAFE: Readonly<Record<string, Sections>> = {
  "two primaries of PostgreSQL": promotable(POSTGRESQL, TWO),
  "master-max": promotable(REDIS, { "master-max": "2" }),
  "promoted-max in the defaults": { ...promotable(REDIS), rsc_defaults: pairs("meta_attributes", "d", TWO) },
  "two promoted groups": promotable(`<group id="g">${agent("stateful", {}, "s")}${REDIS}</group>`, TWO),
  "two promoted replicas of a bundle": bundle(REDIS, 2),
  "a disk without fencing": { ...NO_FENCING, resources: agent("filesystem", DISK) },
  "MariaDB without fencing": { ...properties({ "fencing-enabled": "no" }), resources: agent("mariadb", {}) },
  "SNMP 3 without passwords": pdu({ username: "ann" }),
  "SNMP 3 without privacy": pdu(LOGIN),
  "SNMP 3 below the named level": pdu({ username: "ann", securityLevel: "authNoPriv" }),
  "a community without a version": pdu({ community: "c" }),
  "a password over HTTP": http(PLAIN, LOGIN),
  "a header over HTTP": http(PLAIN, { authorization: "Bearer t", allowCleartext: "false" }),
  "a host that only resembles loopback": http("http://127.0.0.1.example.net", LOGIN),
  "a token to an HTTP recipient": alert("webhook", TOKEN, PLAIN),
  "a recipient's own token": alert("webhook", {}, PLAIN, TOKEN),
  "a token to an HTTP url": alert("webhook", { ...TOKEN, url: PLAIN }),
  "syslog without a transport": syslog("192.0.2.40"),
};

const SAFE: Readonly<Record<string, Sections>> = {
  "one primary": promotable(POSTGRESQL, { "promoted-max": "1", "master-max": "2" }),
  "one promoted replica of a bundle": bundle(REDIS, 1),
  "promoted-max without a clone": { resources: REDIS, rsc_defaults: pairs("meta_attributes", "d", TWO) },
  "two primaries of another agent": promotable(agent("stateful", {}), TWO),
  "a disk with fencing": { resources: agent("filesystem", DISK) },
  "a share without fencing": { ...NO_FENCING, resources: agent("filesystem", { ...DISK, type: "nfs" }) },
  "the forced unfenced mode": {
    ...properties({ "systole-unfenced": "force", "stonith-enabled": "false" }),
    resources: agent("filesystem", DISK),
  },
  "SNMP 3 with both passwords": pdu({ ...LOGIN, privacyPassword: "pw" }),
  authNoPriv: pdu({ ...LOGIN, securityLevel: "authNoPriv" }),
  noAuthNoPriv: pdu({ username: "ann", securityLevel: "noAuthNoPriv" }),
  "a community with its version": pdu({ community: "c", version: "1" }),
  "a password over HTTPS": http("https://192.0.2.30", LOGIN),
  "a password over loopback": http("http://[::1]:8080", LOGIN),
  "HTTP without credentials": http(PLAIN, {}),
  allowCleartext: http(PLAIN, { ...LOGIN, allowCleartext: "yes" }),
  "a signature over HTTP": alert("webhook", { key: "k" }, PLAIN),
  "a url that overrides the recipient": alert("webhook", { ...TOKEN, url: "https://192.0.2.30" }, PLAIN),
  "syslog with a transport": syslog("192.0.2.40", { transport: "tcp" }),
  "syslog on loopback": syslog("127.0.0.1"),
};

for (const [name, sections] of Object.entries(UNSAFE)) {
  test(`${name}: refused when new, tolerated and reported when it exists`, async () => {
    assert.equal(await verdict({}, sections), "unsafe-setting");

    const resources = (sections.resources ?? "") + agent("dummy", {}, "other");
    assert.equal(await verdict(sections, { ...sections, resources }), "admitted");
    const renamed = Object.entries(sections).map(([section, xml]) => [section, xml.replace('id="p"', 'id="q"')]);
    assert.equal(await verdict(sections, Object.fromEntries(renamed)), "admitted");

    const reported = (await verifyProblems(cibOf(sections))).filter(({ code }) => code === "unsafe-setting");
    assert.deepEqual(
      reported.map((found) => [found.subject, concernsUpgrade(found), found.blocks]),
      [["p", true, undefined]],
    );
  });
}

for (const [name, sections] of Object.entries(SAFE))
  test(`${name}: admitted`, async () => assert.equal(await verdict({}, sections), "admitted"));

test("an edit of only the clone, the defaults or the properties is checked", async () => {
  const put = (section: string, xml = ""): CibEdit => ({
    edit: "put",
    parent: [{ name: "configuration" }, { name: section }],
    element: parseXml(xml),
  });
  const before = { resources: promotable(REDIS).resources + agent("filesystem", DISK, "fs"), rsc_defaults: "" };
  for (const edit of [
    put("resources", promotable(REDIS, TWO).resources),
    put("rsc_defaults", pairs("meta_attributes", "d", { "master-max": "2" })),
    put("crm_config", NO_FENCING.crm_config),
  ])
    assert.equal(await verdict(before, edit), "unsafe-setting");
});

test("an existing unsafe setting excuses neither a worse one nor a second one", async () => {
  const old = pdu(LOGIN);
  const two = (first: Sections, second: Sections) => ({ resources: `${first.resources}${second.resources}` });
  assert.equal(await verdict(old, pdu({ ...LOGIN, password: "new", port: "1161" })), "admitted");
  assert.equal(await verdict(old, { resources: `<group id="g">${old.resources}</group>` }), "admitted");
  for (const next of [
    pdu({ username: "ann" }),
    pdu({ username: "ann" }, "q"),
    two(old, pdu(LOGIN, "q")),
    two(pdu({ ...LOGIN, privacyPassword: "pw" }), pdu(LOGIN, "q")),
    two(pdu(LOGIN, "q"), pdu(LOGIN, "r")),
  ])
    assert.equal(await verdict(old, next), "unsafe-setting", next.resources);
});

test("a parameter that accepts a risk waits until no node runs 0.4.0", async () => {
  assert.equal(await verdict({}, pdu({ ...LOGIN, securityLevel: "authNoPriv" }), true), "node-too-old");
  assert.equal(await verdict({}, alert("webhook", {}, PLAIN, { allowCleartext: "false" }), true), "node-too-old");
  assert.equal(await verdict({}, pdu({ community: "c", version: "2c" }), true), "admitted");
});

test("the scheduler treats a stored promoted-max of a database as 1", () => {
  const promotedMax = (sections: Sections) => {
    const [top] = define(cibOf(sections), { nowEpochSeconds: 0 }).resources;
    return top !== undefined && "pool" in top ? top.pool.promotedMax : undefined;
  };
  const others = [promotable(REDIS, { "promoted-max": "0" }), promotable(agent("stateful", {}), TWO)];
  assert.deepEqual([promotable(POSTGRESQL, TWO), bundle(REDIS, 2), ...others].map(promotedMax), [1, 1, 0, 2]);
});

test("commands refuse it before a preview, and --force overrides that", async (t) => {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  const { resources } = promotable(REDIS);
  node.cib = cibOf({ resources });
  const codeOf = async (command: string) => JSON.parse((await node.run(`${command} --json`)).out).error?.code;

  assert.equal(await codeOf("resource update c --meta promoted-max=2 --plan"), "unsafe-setting");
  assert.equal(await codeOf("resource update c --meta promoted-max=2 --force --no-wait"), undefined);
  assert.equal(await codeOf("resource update p --param port=6380 --no-wait"), undefined);
});

test("a declaration that could never apply makes the plugin invalid", () => {
  const load = (setting: UnsafeSetting) => {
    const plugin = defineFenceDevice({
      name: "lamp",
      summary: "A lamp",
      parameters: Type.Object({ url: Type.String() }),
      unsafe: [setting],
      power: async () => "on",
      setPower: async () => {},
    });
    return checkManifest(summarize(plugin, ["fence-device"], [plugin.api]), "lamp.ts");
  };
  const reason = "It is unsafe.";
  assert.equal(load({ reason, when: { url: "^ftp:" } }).warnings, undefined);
  for (const wrong of [{ when: {} }, { when: { uri: true } }, { when: { url: "(" } }, { unless: { allow: true } }])
    assert.throws(() => load({ reason, when: { url: true }, ...wrong }), { code: "plugin-manifest" });
});
