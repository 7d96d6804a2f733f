// The node refuses a change that breaks a resource, and no other.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ChangeCheck } from "../../../runtime/api/change-check.ts";
import { readAgentMetadata } from "../../../runtime/formats/agent-metadata.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { bundledManifest } from "../../../runtime/plugin-host/catalogue/bundled.ts";
import { type AgentLookup, checkUse } from "../../../runtime/plugin-host/catalogue/use-check.ts";

const RESOURCES = [{ name: "configuration" }, { name: "resources" }];
const pathOf = (id: string) => [...RESOURCES, { name: "primitive", id }];
const primitive = (id: string, type = "dummy", parameter?: string): string =>
  `<primitive id="${id}" class="ocf" provider="systole" type="${type}">${
    parameter === undefined
      ? ""
      : `<instance_attributes id="${id}-i"><nvpair id="${id}-p" name="${parameter}" value="1"/></instance_attributes>`
  }</primitive>`;
/** A resource with a parameter that its agent does not have. */
const BROKEN = primitive("broken", "dummy", "typo");
const configuration = (resources: string) => `<configuration><resources>${resources}</resources></configuration>`;
const put = (xml: string, parent = RESOURCES): CibEdit => ({ edit: "put", parent, element: parseXml(xml) });
const replace = (resources: string): CibEdit => ({
  edit: "replace-configuration",
  element: parseXml(configuration(resources)),
});

/** The metadata of a script lists the action that it is named after. */
const installed: AgentLookup = async ({ type }) => {
  const actions = type === "silent" ? "" : `<action name="${type}"/>`;
  return readAgentMetadata(`<resource-agent name="${type}"><actions>${actions}</actions></resource-agent>`) ?? "";
};

/**
 * `codeOf` gives the code of a change's refusal, or "admitted". The CIB has the epoch 5, and has committed the request
 * "committed".
 */
function harness(resources = primitive("web") + BROKEN) {
  const cib = parseXml(`<cib admin_epoch="0" epoch="5">${configuration(resources)}<status/></cib>`);
  const state = { checks: 0, hasPlugins: true };
  const check = new ChangeCheck({
    host: { cib, stored: { recentRequests: [{ id: "committed" }] } },
    findProblems(next) {
      state.checks += 1;
      return checkUse(next, state.hasPlugins ? bundledManifest : async () => "There is no such plugin.", installed);
    },
  });
  let count = 0;
  const codeOf = async (edits: readonly CibEdit[], id = `${++count}`, epoch = 5) => {
    const base = { adminEpoch: 0, epoch, numUpdates: 0 };
    const refusal = await check.refusal({ id, edits, base, who: "ann", why: "test" });
    return refusal?.outcome === "refused" ? refusal.code : "admitted";
  };
  return { codeOf, state };
}

test("refuses a resource or an alert that cannot run", async () => {
  const { codeOf } = harness();
  const alerts = [{ name: "configuration" }, { name: "alerts" }];
  assert.equal(await codeOf([put(primitive("new"))]), "admitted");
  assert.equal(await codeOf([put(primitive("new", "dummy", "typo"))]), "unknown-parameter");
  assert.equal(await codeOf([put(primitive("web", "dummy", "typo"))]), "unknown-parameter");
  assert.equal(await codeOf([put(primitive("new", "absent"))]), "plugin-missing");
  assert.equal(await codeOf([put(`<alert id="a" path="systole:absent"/>`, alerts)]), "plugin-missing");
});

test("in a whole configuration, only a new resource may lack its plugin", async () => {
  const { codeOf } = harness();
  assert.equal(await codeOf([replace(BROKEN + primitive("new", "absent"))]), "admitted");
  assert.equal(await codeOf([replace(BROKEN + primitive("web", "absent"))]), "plugin-missing");
});

test("admits stop, regrouping, deletion and other sections without consulting a plugin", async () => {
  const { codeOf, state } = harness();
  const stop = `<meta_attributes id="m"><nvpair id="m1" name="target-role" value="Stopped"/></meta_attributes>`;
  const remove: CibEdit = { edit: "delete", path: pathOf("broken") };
  for (const edits of [
    [put(stop, pathOf("broken"))],
    [remove],
    [remove, put(`<group id="g">${BROKEN}</group>`)],
    [replace(BROKEN)],
    [
      put(`<rsc_location id="l" rsc="broken" node="n1" score="1"/>`, [
        { name: "configuration" },
        { name: "constraints" },
      ]),
    ],
  ])
    assert.equal(await codeOf(edits), "admitted");
  assert.equal(state.checks, 0);
});

test("an existing problem does not count, even under another path", async () => {
  const edits = [{ edit: "delete", path: pathOf("broken") } as const, put(`<clone id="c">${BROKEN}</clone>`)];
  assert.equal(await harness().codeOf(edits), "admitted");
});

test("leaves a repeated or stale request to the coordinator", async () => {
  const { codeOf, state } = harness();
  const edits = [put(primitive("new"))];
  assert.equal(await codeOf(edits, "pending"), "admitted");
  state.hasPlugins = false;
  assert.equal(await codeOf(edits), "plugin-missing");
  assert.equal(await codeOf(edits, "pending"), "admitted");
  assert.equal(await codeOf(edits, "committed"), "admitted");
  assert.equal(await codeOf(edits, "stale", 4), "admitted");
});

test("refuses a reference to a secret inside a longer value, which nothing would resolve", async () => {
  const { codeOf } = harness();
  const withArguments = (value: string) =>
    codeOf([
      put(`<primitive id="new" class="ocf" provider="systole" type="container"><instance_attributes id="i">
<nvpair id="image" name="image" value="shop"/><nvpair id="command" name="command" value="${value}"/></instance_attributes></primitive>`),
    ]);

  for (const value of ["PW=secret:cluster:db", "-p secret:file:/etc/db", "db://ann:secret:env:PW@host"])
    assert.equal(await withArguments(value), "embedded-reference", value);
  for (const value of ["secret:file:/etc/db", "--top-secret:file:/etc/db", "show secret:all"])
    assert.equal(await withArguments(value), "admitted", value);
});

const PROMOTABLE = '<meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/></meta_attributes>';
const UNIT = '<primitive id="p" class="systemd" type="unit"/>';
const promotable = (content: string): string => `<clone id="c">${PROMOTABLE}${content}</clone>`;
/** A resource with a script agent, whose metadata `installed` makes up. */
const script = (type: string, content = ""): string =>
  `<primitive id="p" class="ocf" provider="lab" type="${type}">${content}</primitive>`;
const bundle = (content: string, promoted: number): string =>
  `<bundle id="b"><podman image="i" promoted-max="${promoted}"/><network control-port="3121"/>${content}</bundle>`;

test("refuses to make an agent promotable that cannot promote", async () => {
  for (const resources of [
    ...["systemd", "lsb", "service", "stonith"].map((name) => promotable(UNIT.replace("systemd", name))),
    promotable(primitive("p")),
    promotable(script("start")),
    promotable(`<group id="g">${primitive("db", "stateful")}${UNIT}</group>`),
    `<template id="t" class="ocf" provider="systole" type="dummy"/>${promotable('<primitive id="p" template="t"/>')}`,
    `<master id="c">${UNIT}</master>`,
    bundle(UNIT, 1),
    bundle(primitive("p"), 1),
  ])
    assert.equal(await harness().codeOf([replace(resources)]), "not-promotable", resources);

  const { codeOf } = harness(`<clone id="c">${UNIT}</clone>`);
  assert.equal(await codeOf([put(promotable(UNIT))]), "not-promotable");
  assert.equal(
    await codeOf([put(`<rsc_defaults>${PROMOTABLE}</rsc_defaults>`, RESOURCES.slice(0, 1))]),
    "not-promotable",
  );
});

test("admits an agent that may be able to promote, and changes to a clone that never could", async () => {
  for (const resources of [
    promotable(primitive("p", "stateful")),
    promotable(script("promote")),
    promotable(script("silent")),
    promotable(script("start", '<operations><op id="o" name="promote" interval="0"/></operations>')),
    bundle(script("start"), 1),
    bundle(UNIT, 0),
  ])
    assert.equal(await harness().codeOf([replace(resources)]), "admitted", resources);

  const grown = promotable(`<group id="g">${UNIT}${primitive("db", "stateful")}</group>`);
  assert.equal(await harness(promotable(UNIT)).codeOf([replace(grown)]), "admitted");
});
