// The node refuses a change that introduces an alert which cannot work.

import assert from "node:assert/strict";
import { test } from "node:test";
import { defineAlertSink, Type } from "systole/sdk";
import { ChangeCheck } from "../../../runtime/api/change-check.ts";
import { type Element, element } from "../../../runtime/kernel/cib/element.ts";
import { bundledManifest } from "../../../runtime/plugin-host/catalogue/bundled.ts";
import { checkUse, preferring } from "../../../runtime/plugin-host/catalogue/use-check.ts";
import { checkManifest, summarize } from "../../../runtime/plugin-host/manifests.ts";

type Values = Readonly<Record<string, string>>;

const chat = defineAlertSink({ name: "chat", summary: "Events", parameters: Type.Object({}), async deliver() {} });
const lookup = preferring([checkManifest(summarize(chat, ["alert"], [chat.api]), "chat.ts")], bundledManifest);

function pairs(set: string, id: string, values: Values): Element {
  const list = Object.entries(values).map(([name, value]) => element("nvpair", { id: `${id}-${name}`, name, value }));
  return element(set, { id }, list);
}

function alert(agent: string, meta: Values, parameters: Values = {}, ...more: Element[]): Element {
  const path = agent.startsWith("/") ? agent : `systole:${agent}`;
  const sets = [pairs("meta_attributes", "m", meta), pairs("instance_attributes", "i", parameters)];
  return element("alert", { id: "ops", path }, [...sets, ...more]);
}

function configuration(alerts: readonly Element[]): Element {
  const empty = ["crm_config", "nodes", "resources", "constraints"].map((name) => element(name));
  return element("configuration", {}, [...empty, element("alerts", {}, alerts)]);
}

/** The code of the node's refusal, or "admitted". */
async function verdict(before: readonly Element[], after: Element, hasOlderNodes = false): Promise<string> {
  const counters = { admin_epoch: "0", epoch: "5", num_updates: "0" };
  const check = new ChangeCheck({
    host: { cib: element("cib", counters, [configuration(before), element("status")]), stored: { recentRequests: [] } },
    findProblems: (next) => checkUse(next, lookup, undefined, undefined, undefined, hasOlderNodes),
  });
  const edits = [{ edit: "replace-configuration", element: configuration([after]) }] as const;
  const base = { adminEpoch: 0, epoch: 5, numUpdates: 0 };
  const refusal = await check.refusal({ id: "1", edits, base, who: "ann", why: "test" });
  return refusal?.outcome === "refused" ? refusal.code : "admitted";
}

const PROBLEMS = { problems: "true" };
const NODES = element("select", {}, [element("select_nodes")]);
const recipient = (set: Element) => element("recipient", { id: "r", value: "https://hooks.example.net/" }, [set]);
const body = (template: string) => alert("webhook", {}, { body: template });

const CASES: readonly (readonly [string, Element, string])[] = [
  ["problems and a heartbeat", alert("webhook", { ...PROBLEMS, heartbeat: "1s" }), "admitted"],
  ["failures and a heartbeat", alert("syslog", { "failures-only": "true", heartbeat: "1min" }), "admitted"],
  ["problems for a program", alert("/usr/bin/page", PROBLEMS), "invalid-option"],
  ["a heartbeat for a plugin without notify", alert("chat", { heartbeat: "1min" }), "invalid-option"],
  ["problems and failures", alert("webhook", { ...PROBLEMS, "failures-only": "true" }), "invalid-option"],
  ["problems and ends of outages", alert("webhook", { ...PROBLEMS, "outage-ends": "true" }), "invalid-option"],
  [
    "problems and kinds",
    alert("webhook", {}, {}, NODES, recipient(pairs("meta_attributes", "o", PROBLEMS))),
    "invalid-option",
  ],
  ["kinds for a plugin without deliver", alert("alertmanager", {}, {}, NODES), "invalid-option"],
  ["a short heartbeat", alert("webhook", { heartbeat: "999ms" }), "invalid-option"],
  ["a heartbeat that is no duration", alert("webhook", { heartbeat: "often" }), "invalid-option"],
  ["a template", body('{"a": {"b": "{{text:20}}\\n{{key}}"}}'), "admitted"],
  ["a template that is not JSON", body('{"a": "{{text}}"'), "invalid-parameter"],
  ["a placeholder outside of a string", body('{"a": {{text}}}'), "invalid-parameter"],
  ["a placeholder after a backslash", body('{"a": "\\{{text}}"}'), "invalid-parameter"],
  ["an unknown name", body('{"a": "{{txet}}"}'), "invalid-parameter"],
  [
    "a recipient's template",
    alert("webhook", {}, {}, recipient(pairs("instance_attributes", "o", { body: "{" }))),
    "invalid-parameter",
  ],
  ["a secret in cleartext", alert("webhook", {}, { url: "http://192.0.2.1/", secret: "made-up" }), "unsafe-setting"],
  [
    "a password in cleartext",
    alert("alertmanager", {}, { url: "http://192.0.2.1/", password: "made-up" }),
    "unsafe-setting",
  ],
];

for (const [what, added, expected] of CASES)
  test(`${what}: ${expected}`, async () => assert.equal(await verdict([], added), expected));

test("a change of only a meta attribute is checked", async () => {
  assert.equal(await verdict([alert("chat", {})], alert("chat", PROBLEMS)), "invalid-option");
});

test("what a node of 0.4.0 cannot send is refused while one may run", async () => {
  const meta = [alert("webhook", PROBLEMS), alert("webhook", { heartbeat: "1min" })];
  for (const added of [...meta, alert("alertmanager", {}), body("{}"), alert("syslog", {}, { cert: "made-up" })])
    assert.equal(await verdict([], added, true), "node-too-old");
  assert.equal(await verdict([], alert("webhook", { "failures-only": "true" }, { key: "made-up" }), true), "admitted");
});
