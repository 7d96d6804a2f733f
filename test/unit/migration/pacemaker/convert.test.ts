// Tests the conversion of a Pacemaker cluster to Systole, and back. Its input is a survey: what `systole migrate` has
// read from the cluster (surveys.ts). `blockers` and `differences` list the codes that do, and do not, stop the
// migration.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatXml, parseXml } from "../../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { childrenNamed, type Element, withChildren } from "../../../../runtime/kernel/cib/element.ts";
import { convertBack } from "../../../../runtime/migration/pacemaker/convert/back.ts";
import { ticketStateEdits } from "../../../../runtime/migration/pacemaker/convert/state.ts";
import type { Choices, Conversion, Survey } from "../../../../runtime/migration/pacemaker/types.ts";
import { configSection } from "../../../../runtime/model/cib/sections.ts";
import { clusterProperties } from "../../../../runtime/model/edits/cluster.ts";
import { ticketsOf } from "../../../../runtime/model/edits/ticket.ts";
import { unfencedMode } from "../../../../runtime/model/unfenced.ts";
import { validateCib } from "../../../../runtime/model/validate.ts";
import { watchdogUse } from "../../../../runtime/model/watchdog.ts";
import {
  ARBITER,
  blockers,
  convert,
  differences,
  EPOCH_SECONDS,
  pairs,
  primitive,
  QUORUM_DEVICE,
  type Site,
  SWITCH,
  surveyOf,
  TWO_NODE,
} from "./surveys.ts";

const WEB = primitive("web", "ocf:heartbeat:apache");
const SBD = primitive("sbd", "stonith:fence_sbd", {
  devices: "/dev/a,/dev/b",
  pcmk_delay_max: "9",
  power_timeout: "40",
});
const UNFENCED: Site = { nodes: 2, quorum: TWO_NODE, properties: { "stonith-enabled": "false" }, resources: WEB };
const DISKLESS: Site = { properties: { "stonith-watchdog-timeout": "20s", "have-watchdog": "true" }, resources: WEB };
const TWO_NODE_CHOICE: Choices = { settings: [{ path: ["quorum", "twoNode"], value: true }] };

const errorsOf = (cib: Element) => validateCib(cib).filter(({ severity }) => severity === "error");

const MODES: readonly (readonly [title: string, site: Site, choices: Choices, mode: string, blocks: string[]])[] = [
  ["three fenced nodes", {}, {}, "fence-device", []],
  ["a fenced pair", { nodes: 2, quorum: TWO_NODE }, {}, "fence-device", []],
  ["a pair without a rule", { nodes: 2 }, {}, "none", ["quorum-choice"]],
  ["a pair with a quorum device", { nodes: 2, quorum: QUORUM_DEVICE }, {}, "none", ["quorum-choice"]],
  ["that pair with --two-node", { nodes: 2, quorum: QUORUM_DEVICE }, TWO_NODE_CHOICE, "fence-device", []],
  ["that pair on Corosync", { nodes: 2, quorum: QUORUM_DEVICE }, { keepsCorosync: true }, "fence-device", []],
  ["diskless sbd", DISKLESS, {}, "watchdog", []],
  ["a diskless pair", { ...DISKLESS, nodes: 2, quorum: QUORUM_DEVICE }, {}, "none", ["arbiter-needed"]],
  ["that pair with --two-node", { ...DISKLESS, nodes: 2 }, TWO_NODE_CHOICE, "none", ["arbiter-needed"]],
  ["that pair with an arbiter", { ...DISKLESS, nodes: 2, quorum: QUORUM_DEVICE }, ARBITER, "watchdog", []],
  [
    "sbd without a watchdog",
    { ...DISKLESS, sbd: { watchdogDevice: "/dev/null" } },
    {},
    "watchdog",
    ["watchdog-missing"],
  ],
  ["a pair with a disk", { nodes: 2, quorum: TWO_NODE, resources: SBD }, {}, "watchdog-disk", []],
  [
    "a disk, and freeze",
    { resources: SBD, properties: { "no-quorum-policy": "freeze" } },
    {},
    "watchdog-disk",
    ["watchdog-unusable"],
  ],
  ["an unknown disk", { resources: primitive("sbd", "stonith:external/sbd") }, {}, "watchdog", ["sbd-disk-unknown"]],
  ["an absent watchdog", DISKLESS, { watchdog: "/dev/absent" }, "watchdog", ["watchdog-missing"]],
  ["an absent disk", { resources: SBD.replace("/dev/a", "/dev/absent") }, {}, "watchdog-disk", ["sbd-disk-missing"]],
  ["no fence device", { resources: WEB }, {}, "none", ["no-fence-device"]],
  ["three unfenced nodes", { ...UNFENCED, nodes: 3, quorum: "" }, {}, "majority", []],
  ["an unfenced pair", UNFENCED, {}, "none", ["failover-choice"]],
  ["that pair with --unfenced", UNFENCED, { unfenced: true }, "unfenced", ["not-stateless"]],
  ["that pair, declared", UNFENCED, { unfenced: true, stateless: ["web"] }, "unfenced", []],
  [
    "that pair, misspelt",
    UNFENCED,
    { unfenced: true, force: true, stateless: ["wep"] },
    "unfenced",
    ["not-convertible"],
  ],
  ["that pair with watchdogs", UNFENCED, { ...ARBITER, watchdog: "/dev/watchdog1" }, "watchdog", []],
  [
    "a fenced pair with --unfenced",
    { nodes: 2, quorum: TWO_NODE },
    { unfenced: true },
    "unfenced",
    ["fencing-enabled"],
  ],
  ["an offline node", { offline: "n3" }, {}, "fence-device", ["node-offline"]],
  ["a node that is leaving", { attributes: { n2: { shutdown: "1700000000" } } }, {}, "fence-device", ["node-offline"]],
  ["ACLs in force", { properties: { "enable-acl": "true" } }, {}, "fence-device", []],
];

for (const [title, site, choices, mode, blocks] of MODES) {
  test(`${title}: ${mode}, ${blocks.join(", ") || "goes ahead"}`, async () => {
    const conversion = await convert(surveyOf(site), choices);
    assert.deepEqual([conversion.mode, blockers(conversion)], [mode, blocks]);
    assert.deepEqual(errorsOf(conversion.cib), []);
    assert.equal(clusterProperties(conversion.cib)["maintenance-mode"], "true");
  });
}

test("tickets and transient attributes are carried over, but not Pacemaker's own", async () => {
  const expires = `${EPOCH_SECONDS + 600}`;
  const conversion = await convert(
    surveyOf({
      tickets: `<ticket_state id="a" granted="true" standby="true" owner="1" expires="${expires}"/>`,
      attributes: {
        n1: { "#feature-set": "3.16.1", shutdown: "0", pingd: "1000" },
        n2: { "fail-count-web#start_0": "INFINITY" },
      },
    }),
  );
  assert.deepEqual(conversion.attributes, [
    { node: "n1", name: "pingd", value: "1000" },
    { node: "n2", name: "fail-count-web#start_0", value: "INFINITY" },
  ]);
  assert.deepEqual(conversion.tickets, [
    { id: "a", attributes: { granted: "true", standby: "true", owner: "1", expires } },
  ]);

  const edited = applyEdits(conversion.cib, ticketStateEdits(conversion.tickets));
  assert.ok(edited.ok);
  assert.deepEqual(ticketsOf(edited.cib), [{ name: "a", granted: true, standby: true, resources: [] }]);
});

test("a ticket whose lease has ended blocks, unless booth granted it by hand", async () => {
  const ticket = (term: number) =>
    `<ticket_state id="a" granted="true" term="${term}" expires="${EPOCH_SECONDS - 5}"/>`;
  assert.deepEqual(blockers(await convert(surveyOf({ tickets: ticket(3) }))), ["ticket-expired"]);
  assert.deepEqual(blockers(await convert(surveyOf({ tickets: ticket(0) }))), []);
});

test("a secret becomes one of the cluster, unless resources share its parameter", async () => {
  const shared = `<group id="g"><instance_attributes id="g-i">${pairs("g", { key: "lrm://" })}</instance_attributes>${WEB}</group>`;
  const survey = surveyOf({ resources: SWITCH + primitive("db", "ocf:site:db", { password: "lrm://" }) + shared });
  assert.deepEqual(survey.secrets, [
    { resource: "db", parameter: "password" },
    { resource: "web", parameter: "key" },
  ]);

  const { secrets, cib } = await convert(survey);
  assert.deepEqual(secrets, [{ name: "db.password", resource: "db", parameter: "password" }]);
  assert.match(formatXml(cib), /name="password" value="secret:cluster:db\.password".*name="key" value="lrm:\/\/"/);

  const lost = { ...survey, secrets: [{ resource: "db", parameter: "password", problem: "ENOENT" }] };
  assert.deepEqual(blockers(await convert(lost)), ["secret-missing"]);
});

test("the watchdog's time is kept, derived, or raised to what the detection time needs", async () => {
  const timeOf = async (value: string, choices?: Choices) => {
    const site = {
      properties: { "stonith-watchdog-timeout": value },
      sbd: { watchdogTimeoutMs: 8_000, watchdogDevice: "/dev/w" },
    };
    const conversion = await convert(surveyOf(site), choices);
    assert.deepEqual(conversion.nodeFile?.watchdog, { device: "/dev/w" });
    return [watchdogUse(conversion.cib)?.totalMs, differences(conversion)];
  };
  assert.deepEqual(await timeOf("20s"), [20_000, []]);
  assert.deepEqual(await timeOf("-1"), [16_000, []]);
  const slow = { settings: [{ path: ["detectionTimeoutMs"], value: 5_000 }] };
  assert.deepEqual(await timeOf("10s", slow), [24_000, ["watchdog-timeout"]]);
});

test("an old pair that ignores quorum and fences through a disk gets twoNode and the watchdog device", async () => {
  const sections = '<fencing-topology><fencing-level id="l" index="1" target="n1" devices="sbd"/></fencing-topology>';
  const conversion = await convert(
    surveyOf({ nodes: 2, properties: { "no-quorum-policy": "ignore" }, resources: SBD, sections }),
  );
  assert.deepEqual([blockers(conversion), errorsOf(conversion.cib)], [[], []]);
  assert.deepEqual(conversion.nodeFile?.quorum, { twoNode: true });
  assert.deepEqual(differences(conversion), ["sbd-one-disk", "no-quorum-policy", "two-node"]);

  const { disk, objection } = watchdogUse(conversion.cib) ?? {};
  assert.deepEqual([disk, objection], ["/dev/a", undefined]);
  assert.match(formatXml(conversion.cib), /pcmk_delay_max/);
  assert.doesNotMatch(formatXml(conversion.cib), /power_timeout|fence_sbd/);
});

test("the unfenced mode is on, or forced", async () => {
  const modeOf = async (choices: Choices) => unfencedMode((await convert(surveyOf(UNFENCED), choices)).cib);
  assert.equal(await modeOf({ unfenced: true, stateless: ["web"] }), "on");
  assert.equal(await modeOf({ unfenced: true, force: true }), "forced");
});

test("the CIB names the nodes that corosync.conf lists by address, and must agree with it", async () => {
  const survey = surveyOf();
  const withConf = (from: RegExp, to: string) =>
    convert({ ...survey, corosyncConf: survey.corosyncConf.replace(from, to) });
  assert.deepEqual((await withConf(/^name: .*$/gm, "")).nodeFile, (await convert(survey)).nodeFile);
  assert.deepEqual(blockers(await withConf(/nodeid: 3/, "nodeid: 4")), ["nodes-differ"]);
  assert.deepEqual(blockers(await withConf(/\}\n$/, "")), ["node-file"]);
});

test("an alert program outside the usual directories is allowed", async () => {
  const { nodeFile } = await convert(surveyOf({ sections: '<alerts><alert id="a" path="/opt/ha/page.sh"/></alerts>' }));
  assert.ok(nodeFile?.alertFolders?.includes("/opt/ha"));
});

test("an alert program is reported as missing only if no added directory allows it", async () => {
  const sections =
    '<alerts><alert id="a" path="/opt/ha/page.sh"/><alert id="b" path="/var/lib/pacemaker/page.sh"/></alerts>';
  const problems = ["a", "b"].map(
    (id) => ({ severity: "warning", code: "program-missing", element: "alert", id, path: "", text: "" }) as const,
  );

  const { findings } = await convert(surveyOf({ sections, problems }));
  const missing = findings.filter(({ code }) => code === "program-missing");
  assert.deepEqual(
    missing.map(({ text }) => text.split(":")[0]),
    ["b"],
  );
});

test("what would not run or not fence blocks", async () => {
  const resources = SWITCH + SBD + WEB + primitive("dlm", "ocf:pacemaker:controld");
  const blocksOf = async (
    severity: "error" | "warning",
    code: string,
    id: string,
    choices?: Choices,
    edit = (xml: string) => xml,
  ) => {
    const survey = surveyOf({
      resources,
      problems: [{ severity, code, id, element: "primitive", path: "", text: "" }],
    });
    return blockers(await convert({ ...survey, cibXml: edit(survey.cibXml) }, choices));
  };
  assert.deepEqual(await blocksOf("error", "not-done", "web"), ["not-done"]);
  assert.deepEqual(await blocksOf("warning", "unknown-parameter", "web"), []);
  assert.deepEqual(await blocksOf("warning", "program-missing", "switch"), ["program-missing"]);
  assert.deepEqual(await blocksOf("error", "fence-agent-refused", "sbd"), [], "it is replaced");
  assert.deepEqual(await blocksOf("warning", "agent-unsupported", "dlm"), ["agent-unsupported"]);
  assert.deepEqual(await blocksOf("warning", "agent-unsupported", "dlm", { keepsCorosync: true }), []);
  assert.deepEqual(await blocksOf("warning", "plugin-missing", "web"), ["plugin-missing"]);
  const notInstalled = (xml: string) => xml.replaceAll('rc-code="7"', 'rc-code="5"');
  assert.deepEqual(await blocksOf("warning", "plugin-missing", "web", {}, notInstalled), [], "Pacemaker lacks it too");
});

test("a finding quotes no password", async () => {
  const problem = {
    severity: "warning",
    code: "invalid-parameter",
    element: "nvpair",
    path: "",
    text: '"hunter22" is odd',
  } as const;
  const resources = SWITCH + primitive("db", "ocf:site:db", { password: "hunter22" });
  const { findings } = await convert(surveyOf({ resources, problems: [problem] }));
  assert.match(findings.find(({ code }) => code === problem.code)?.text ?? "", /^"\*+" is odd$/);
});

/** The CIB of the running Systole cluster: the converted CIB with Systole's records, and with Pacemaker's status. */
function running({ cib }: Conversion, survey: Survey, edit = (xml: string) => xml): Element {
  const records = `<cluster_property_set id="systole-cluster">${pairs("s", { "systole-voters": "1:1" })}</cluster_property_set>`;
  const configured = parseXml(edit(formatXml(cib).replace("</crm_config>", `${records}</crm_config>`)));
  return withChildren(configured, [...configured.children, ...childrenNamed(parseXml(survey.cibXml), "status")]);
}

const ROUND_TRIPS: readonly (readonly [title: string, site: Site, choices?: Choices])[] = [
  ["a secret", { resources: SWITCH + primitive("db", "ocf:site:db", { password: "lrm://" }) }],
  ["diskless sbd", { properties: { "stonith-watchdog-timeout": "-1" }, resources: WEB }],
  ["sbd with a disk", { nodes: 2, properties: { "no-quorum-policy": "ignore" }, resources: SBD + WEB }],
  ["the unfenced mode", UNFENCED, { unfenced: true, force: true }],
  ["a pair that got watchdogs", UNFENCED, { ...ARBITER, watchdog: "/dev/w" }],
];

for (const [title, site, choices] of ROUND_TRIPS) {
  test(`the way back restores the configuration: ${title}`, async () => {
    const survey = surveyOf({
      ...site,
      tickets: '<ticket_state id="a" granted="true"/>',
      attributes: { n2: { pingd: "1" } },
    });
    const conversion = await convert(survey, choices);
    const back = convertBack(running(conversion, survey), survey);

    const before = parseXml(survey.cibXml);
    assert.deepEqual(blockers(back), []);
    assert.deepEqual(configSection(back.cib, "resources"), configSection(before, "resources"));
    assert.deepEqual(clusterProperties(back.cib), { ...clusterProperties(before), "maintenance-mode": "true" });
    assert.doesNotMatch(formatXml(back.cib), /systole/);
    for (const part of ["secrets", "tickets", "attributes"] as const) assert.deepEqual(back[part], conversion[part]);
  });
}

test("the way back exports Systole's agents, and is blocked by what Pacemaker cannot run", async () => {
  const survey = surveyOf();
  const conversion = await convert(survey);
  const backWith = (end: string, added: string) =>
    convertBack(
      running(conversion, survey, (xml) => xml.replace(end, added + end)),
      survey,
    );

  const own = backWith("</resources>", primitive("cache", "ocf:systole:redis"));
  assert.deepEqual([own.agents, blockers(own)], [["redis"], []]);
  assert.deepEqual(blockers(backWith("</resources>", primitive("bmc", "stonith:systole:ipmi"))), ["device-plugin"]);
  assert.deepEqual(blockers(backWith("</resources>", primitive("db", "ocf:site:db", { key: "secret:file:/k" }))), [
    "secret-reference",
  ]);
  const owner = primitive("web", "ocf:systole:nginx", { "file:/etc/site.conf": `root 0644 1 ${"0".repeat(64)}` });
  assert.deepEqual(blockers(backWith("</resources>", owner)), ["owned-files"]);
  const acls = '<acls><acl_target id="ann"><role id="systole-operate-shop"/></acl_target></acls>';
  assert.deepEqual(blockers(backWith("</configuration>", acls)), ["acl-tag-role"]);
  assert.deepEqual(blockers(backWith("</configuration>", '<alerts><alert id="a" path="systole:email"/></alerts>')), [
    "alert-plugin",
  ]);
  assert.deepEqual(blockers(backWith("</nodes>", '<node id="4" uname="n4"/>')), ["nodes-differ"]);
});
