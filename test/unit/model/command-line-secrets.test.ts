// Read-only users see no command line and no environment, and nothing from which they could guess one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatXml, parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { childNamed, type Element } from "../../../runtime/kernel/cib/element.ts";
import { configurationAt } from "../../../runtime/model/cib/configuration.ts";
import { momentAt } from "../../../runtime/model/cib/moment.ts";
import { definitionOn, preflightText, primitivesById } from "../../../runtime/model/records/preflight.ts";
import { recordsIn, resultEdits } from "../../../runtime/model/records/proofs.ts";
import { createCibRedactor } from "../../../runtime/model/secrets.ts";
import { guardChange } from "../../../runtime/services/guard.ts";

const MOMENT = momentAt(0);
const configurationOf = (cib: Element) => childNamed(cib, "configuration") ?? assert.fail();

function cibWith(name: string, value: string): Element {
  return parseXml(`<cib><configuration>
    <nodes><node id="1" uname="n1"><instance_attributes id="n"><nvpair id="n-e" name="environment" value="test"/></instance_attributes></node></nodes>
    <resources>
      <primitive id="app" class="ocf" provider="acme" type="app"><instance_attributes id="i"><nvpair id="p" name="${name}" value="${value}"/></instance_attributes></primitive>
      <bundle id="box"><podman image="box" options="-e PW=kiwi" run-command="box -p kiwi"/></bundle>
    </resources></configuration><status><node_state id="1"><lrm id="1"><lrm_resources>
    <lrm_resource id="app"><lrm_rsc_op id="a" op-digest="digest-1" op-restart-digest="digest-2" op-secure-digest="digest-3"/></lrm_resource>
    <lrm_resource id="box-podman-0"><lrm_rsc_op id="b" op-digest="kiwi"/></lrm_resource>
    </lrm_resources></lrm></node_state></status></cib>`);
}

const shown = (cib: Element, hidesCommandLines = true) =>
  formatXml(createCibRedactor(configurationOf(cib), new Set(), { hidesCommandLines }).shown(cib));

function published(cib: Element): string {
  const app = primitivesById(configurationAt(cib, MOMENT)).get("app") ?? assert.fail();
  return preflightText([[definitionOn(cib, app, "n1", MOMENT), { state: "ready" }]], new Set());
}

for (const name of ["arguments", "environment", "command", "healthCommand", "options", "onMaster", "run_opts"])
  test(`${name} is hidden with its digests, except from administrators`, () => {
    const cib = cibWith(name, "-p kiwi");
    assert.doesNotMatch(shown(cib), /kiwi|digest-\d/);
    assert.match(shown(cib, false), /"-p kiwi".*digest-1/s);
    assert.equal(published(cib), published(cibWith(name, "-p lime")));
  });

test("mount options, secret references and node attributes stay visible", () => {
  assert.match(shown(cibWith("options", "noatime,ro")), /"test".*"noatime,ro".*digest-1/s);
  assert.match(shown(cibWith("environment", "secret:cluster:app")), /secret:cluster:app/);
});

test("the result of a drill lapses with a change of the command line", () => {
  const result = { node: "n1", epochMs: 1, basis: { definitions: 1, files: 1, coverage: 1 } };
  const start = cibWith("arguments", "-p kiwi");
  const proven = applyEdits(start, resultEdits(start, { id: "app", primitives: ["app"], results: [result] }, MOMENT));
  assert.ok(proven.ok);

  const recordsAfter = (next: Element): number => {
    const request = { id: "id", who: "test", why: "test", edits: [] };
    const guarded = guardChange({ nodes: [] }, { request, from: 1, previous: proven.cib, next, epochMs: 2 });
    return "code" in guarded ? assert.fail(guarded.text) : recordsIn(guarded).length;
  };
  assert.deepEqual([cibWith("arguments", "-p kiwi"), cibWith("arguments", "-p lime")].map(recordsAfter), [1, 0]);
});
