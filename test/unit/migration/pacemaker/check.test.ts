// Tests `systole migrate check` on surveys, which are what the command has read from a Pacemaker cluster (surveys.ts).
// test/interop/migration-plans.test.ts uses the real crm_simulate.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatCheck } from "../../../../runtime/cli/commands/migrate/format-check.ts";
import { uncarriedProblems } from "../../../../runtime/client/cib/carried-state.ts";
import { verifyCib } from "../../../../runtime/client/cib/verify.ts";
import { formatXml, parseXml } from "../../../../runtime/formats/xml.ts";
import { checkMigration } from "../../../../runtime/migration/pacemaker/check/check.ts";
import { type PacemakerPlanner, planWithSystole } from "../../../../runtime/migration/pacemaker/check/plans.ts";
import type { Choices } from "../../../../runtime/migration/pacemaker/types.ts";
import { SystoleError } from "../../../../runtime/os/errors.ts";
import {
  ARBITER,
  blockers,
  convert,
  differences,
  EPOCH_SECONDS,
  primitive,
  type Site,
  SWITCH,
  surveyOf,
} from "./surveys.ts";

const WEB = primitive("web", "ocf:heartbeat:apache", { password: "hunter22" });
const SITE: Site = { resources: SWITCH + WEB, running: { switch: "n1", web: "n2" } };

/** Stands for a Pacemaker that plans as Systole would for an edited CIB. */
function planner(edit = (xml: string) => xml): PacemakerPlanner {
  return async (cib, lost) =>
    parseXml(planWithSystole(parseXml(edit(formatXml(cib))), lost, EPOCH_SECONDS * 1_000).graphXml());
}

async function check(site: Site, choices?: Choices, pacemaker = planner()) {
  const survey = surveyOf(site);
  return await checkMigration(survey, await convert(survey, choices), pacemaker);
}

test("a sound cluster can be migrated, and fails over for each loss", async () => {
  const report = await check(SITE);
  assert.equal(report.canMigrate, true);
  assert.deepEqual(report.now, { actions: [], differences: [] });
  assert.deepEqual(
    report.losses.map(({ node, canFailOver, down, differences }) => [node, canFailOver, down, differences]),
    ["n1", "n2", "n3"].map((node) => [node, true, [], []]),
  );
  assert.ok(report.losses[1]?.actions.some((action) => action.startsWith("Move web")));
});

test("only the differences that apply are listed", async () => {
  const plain = differences(await check(SITE));
  const meta = '<meta_attributes id="m"><nvpair id="m-1" name="allow-migrate" value="true"/></meta_attributes>';
  const richer = await check({
    resources: SWITCH + primitive("vm", "ocf:heartbeat:VirtualDomain", {}, meta),
    properties: { "load-threshold": "80%", "no-quorum-policy": "ignore" },
    quorum: "last_man_standing: 1",
  });
  assert.deepEqual(
    differences(richer).filter((code) => !plain.includes(code)),
    ["corosync-setting", "quorum-ignored", "live-migration", "no-effect"],
  );
});

test("a node that no device covers, or whose loss ends quorum, blocks", async () => {
  const partial = primitive("switch", "stonith:fence_switch", { pcmk_host_list: "n1 n2" });
  const uncovered = await check({ resources: partial });
  assert.deepEqual(
    uncovered.losses.map(({ canFailOver }) => canFailOver),
    [true, true, false],
  );
  assert.deepEqual([uncovered.canMigrate, blockers(uncovered)], [false, ["no-failover"]]);

  const outvoted = await check({ quorum: "expected_votes: 5" });
  assert.deepEqual(
    outvoted.losses.map(({ canFailOver }) => canFailOver),
    [false, false, false],
  );
});

test("a pair with watchdogs fails over with its arbiter", async () => {
  const report = await check({ nodes: 2, properties: { "stonith-watchdog-timeout": "20s" }, resources: "" }, ARBITER);
  assert.deepEqual([report.mode, blockers(report)], ["watchdog", []]);
});

test("a pinned service is named, and does not block", async () => {
  const ban = (node: string) => `<rsc_location id="l-${node}" rsc="web" node="${node}" score="-INFINITY"/>`;
  const report = await check({ ...SITE, constraints: ban("n1") + ban("n3") });
  assert.deepEqual([report.canMigrate, report.losses.map(({ down }) => down)], [true, [[], ["web"], []]]);
  assert.doesNotMatch(formatCheck(report), /will\s+fail\s+over/);
  assert.match(formatCheck(await check(SITE)), /will\s+fail\s+over/);
});

test("a service that a failure has blocked blocks the migration", async () => {
  const operations = '<operations><op id="o" name="monitor" interval="0" on-fail="block"/></operations>';
  const survey = surveyOf({ ...SITE, resources: SWITCH + primitive("web", "ocf:heartbeat:apache", {}, operations) });
  const cibXml = survey.cibXml.replace(/(id="web_last_0"[^>]*)rc-code="0"/, '$1rc-code="1"');
  const failed = { ...survey, cibXml };

  assert.deepEqual(blockers(await checkMigration(failed, await convert(failed), planner())), ["failure-blocked"]);
});

test("a fail count keeps a service away without the failed operation in the history", async () => {
  const failed = { "fail-count-web#start_0": "INFINITY" };
  const report = await check({ ...SITE, attributes: { n1: failed, n3: failed } });
  assert.deepEqual(report.losses[1]?.down, ["web"]);
});

test("a plan that touches a service blocks, unless the cluster is to stay in maintenance", async () => {
  const moving = { ...SITE, constraints: '<rsc_location id="l" rsc="web" node="n3" score="INFINITY"/>' };
  assert.deepEqual(blockers(await check(moving)), ["not-idle"]);

  const held = await check({ ...moving, properties: { "maintenance-mode": "true" } });
  assert.deepEqual([held.canMigrate, differences(held).includes("not-idle")], [true, true]);
});

test("different plans are listed without the values of parameters", async () => {
  const codesFor = async (edit: (xml: string) => string) => {
    const report = await check(SITE, {}, planner(edit));
    assert.doesNotMatch(JSON.stringify(report) + formatCheck(report), /hunter/);
    return new Set(report.losses[1]?.differences?.map(({ code }) => code));
  };
  assert.deepEqual(await codesFor((xml) => xml.replace("hunter22", "hunter23")), new Set(["attributes"]));

  const ban = '<constraints><rsc_location id="l" rsc="web" node="n3" score="-INFINITY"/></constraints>';
  assert.deepEqual(
    await codesFor((xml) => xml.replace("<constraints/>", ban)),
    new Set(["only-pacemaker", "only-systole"]),
  );
});

test("without Pacemaker's plan, the report does not claim that the plans are the same", async () => {
  const report = await check(SITE, {}, () => Promise.reject(new SystoleError("pacemaker-unreachable", "")));
  assert.ok(differences(report).includes("plans-not-compared"));
  assert.ok([report.now, ...report.losses].every((one) => one.differences === undefined));
});

test("a saved CIB's tickets and attributes are reported, unless the cluster has them", async () => {
  const tickets = '<ticket_state id="siteA" granted="true"/><ticket_state id="siteB" granted="false"/>';
  const { cibXml } = surveyOf({ tickets, attributes: { n1: { ready: "hunter22", "#feature-set": "3" } } });
  const saved = parseXml(cibXml);

  const [ticket, attribute] = uncarriedProblems(saved, parseXml(surveyOf().cibXml));
  assert.match(ticket?.text ?? "", /: siteA\./);
  assert.match(attribute?.text ?? "", /: ready\./);
  assert.deepEqual(uncarriedProblems(saved, saved), []);
  assert.equal((await verifyCib(saved)).filter(({ code }) => code === "state-not-carried").length, 2);
});

async function checkVerified(site: Site, code: string) {
  const problems = (await verifyCib(parseXml(surveyOf(site).cibXml))).filter((problem) => problem.code === code);
  assert.equal(problems.length, 1);
  return await check({ ...site, problems });
}

const metaSet = (name: string, value: string): string =>
  `<meta_attributes id="m"><nvpair id="m-1" name="${name}" value="${value}"/></meta_attributes>`;

test("a warning of the scheduler is printed once", async () => {
  const resources = SWITCH + primitive("web", "systemd:web", {}, metaSet("resource-stickiness", "-1"));
  const report = await checkVerified({ ...SITE, resources }, "stickiness-negative");
  assert.equal(report.findings.filter(({ code }) => code === "stickiness-negative").length, 1);
  assert.match(formatCheck(report), /resource-stickiness/);
});

test("a promotable clone of a unit blocks, also in maintenance", async () => {
  const resources = `${SWITCH}<clone id="c">${metaSet("promotable", "true")}${primitive("unit", "systemd:unit")}</clone>`;
  const report = await checkVerified({ resources, properties: { "maintenance-mode": "true" } }, "not-promotable");
  assert.deepEqual(blockers(report), ["not-promotable"]);
});

test("every stop after the takeover is named with its node", async () => {
  const ids = [..."abcdefghijkl"];
  const { findings } = await check({
    resources: `${SWITCH}<group id="all">${ids.map((id) => primitive(id, `systemd:${id}`)).join("")}</group>`,
    running: Object.fromEntries(["switch", ...ids].map((id) => [id, "n2"])),
    constraints: '<rsc_ticket id="t" rsc="all" ticket="site" loss-policy="stop"/>',
  });
  const text = findings.find(({ code }) => code === "not-idle")?.text ?? "";
  assert.deepEqual(
    text.match(/\w+ \w+ \(.*?\)/g),
    ids.map((id) => `stop ${id} (n2)`),
  );
});
