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

/** The value of siteDefaults after a file that defines `db` is applied to a cluster with the resources `existing`. */
function applied(existing: Element[], parameters: Values = {}) {
  const cib = element("cib", {}, [element("configuration", {}, [element("resources", {}, existing)])]);
  const db = { kind: "resource", id: "db", agent: "mariadb", parameters, more: [] } as const;
  const document = withSiteDefaults({ resources: [db], constraints: [], more: [] }, cib);

  const [part] = document.resources;
  assert.ok(part?.kind === "resource");
  return part.parameters?.["siteDefaults"];
}

test("a new resource gets it, unless it has a value", () => {
  assert.deepEqual(applied([]), "true");
  assert.deepEqual(applied([], { siteDefaults: false }), false);
});

test("an existing resource keeps its value or its lack of one, also under a new id", () => {
  for (const id of ["db", "former"])
    for (const value of [undefined, "true", "false"]) assert.deepEqual(applied([database(id, value)]), value);
});
