// Only new resources get the parameter siteDefaults, and a configuration file never changes it by omission.

import assert from "node:assert/strict";
import { test } from "node:test";
import { withSiteDefaults } from "../../../runtime/client/resources/site-defaults.ts";
import { type Element, element } from "../../../runtime/kernel/cib/element.ts";
import type { Values } from "../../../runtime/model/as-code/document.ts";
import { pairSet } from "../../../runtime/model/edits/new-elements.ts";

function database(id: string, value?: string): Element {
  const sets = pairSet("instance_attributes", id, value === undefined ? [] : [["siteDefaults", value]], String);
  return element("primitive", { id, class: "ocf", provider: "systole", type: "mariadb" }, sets);
}

/**
 * Applies a file that defines `db` with `parameters` to a cluster that has the resources `existing` and a node of
 * `release`. Returns [the value of siteDefaults, the number of warnings].
 */
function applied(existing: Element[], parameters: Values = {}, release = "0.3.0") {
  const cib = element("cib", {}, [
    element("configuration", {}, [element("resources", {}, existing)]),
    element("status", {}, [element("node_state", { id: "far", "systole-version": release })]),
  ]);
  const db = { kind: "resource", id: "db", agent: "mariadb", parameters, more: [] } as const;
  const { document, warnings } = withSiteDefaults({ resources: [db], constraints: [], more: [] }, cib);

  const [part] = document.resources;
  assert.ok(part?.kind === "resource");
  return [part.parameters?.["siteDefaults"], warnings.length];
}

test("a new resource gets it, unless it has a value or a node would reject it", () => {
  assert.deepEqual(applied([]), ["true", 0]);
  assert.deepEqual(applied([], { siteDefaults: false }), [false, 0]);
  assert.deepEqual(applied([], {}, "0.2.0+83d274e"), [undefined, 1]);
});

test("an existing resource keeps its value or its lack of one, also under a new id", () => {
  for (const id of ["db", "former"])
    for (const value of [undefined, "true", "false"]) assert.deepEqual(applied([database(id, value)]), [value, 0]);
});
