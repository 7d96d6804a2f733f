// A law: the runtime names no bundled agent or fence device. It asks for traits, which any plugin can declare.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parseSync, Visitor } from "oxc-parser";
import { bundledFiles } from "../../../../runtime/plugin-host/catalogue/bundled.ts";
import { ROOT } from "../../../docs/pages.ts";

/** Paths below runtime/, each with its reason. None of them treats a configured plugin specially. */
const EXCEPTIONS: readonly (readonly [RegExp, string])[] = [
  [/^(config\/known|model\/plugins\/bundled-traits)\.ts$/, "generated from the plugins"],
  [/^model\/plugins\/foreign-agents\.ts$/, "foreign agents of the same names, and their replacements"],
  [/^(migration\/import\/|cli\/demo\/|launcher\/sample-node\.ts$)/, "generate configurations"],
  [/^cli\/(commands\/([\w-]+\/command|project)|selection)\.ts$|\/stonith_admin\.ts$/, "examples in the help"],
  [/^authoring\/fork\/originals\.ts$/, "the tests of their forks"],
  [/^client\/cluster\/failover-choices\.ts$/, "advises cheap fence devices"],
  [/^client\/upgrade\/changed-defaults\.ts$/, "warns of what this release changes in them"],
  [/^standalone\/fence-agent\/adapters\//, "export a device under the name of a foreign agent"],
  [/^(client\/drill\/endpoints|protocol\/peer\/service-check)\.ts$/, "protocols and server processes, under any agent"],
  [/^os\/network\/links\.ts$/, "the kernel's kinds of interface"],
  [/^testing\/devices\//, "mocks of the hardware"],
  [/^packaging\//, "names of system packages and of those mocks"],
];

/** Also ordinary terms, which count only in a plugin reference. */
const TERMS = ["container", "http", "ping", "process"];

const names = [...bundledFiles("resource-agent").keys(), ...bundledFiles("fence-device").keys()];
const distinctive = names.filter((name) => !TERMS.includes(name));
const NAME = new RegExp(`(systole:\\(?(${TERMS.join("|")})|(?<![\\w-])(${distinctive.join("|")}))(?![\\w-])`);

/** The strings and regular expressions with such a name, except for import paths. */
function namesIn(path: string, text: string): string[] {
  if (!NAME.test(text)) return [];

  const literals: string[] = [];
  new Visitor({
    Literal: ({ raw }) => void literals.push(raw ?? ""),
    TemplateElement: ({ value }) => void literals.push(value.raw),
  }).visit(parseSync(path, text).program);
  return literals.filter((literal) => NAME.test(literal) && !/^"\..*\.ts"$/.test(literal));
}

test("the runtime names no bundled agent or fence device", () => {
  const found = readdirSync(join(ROOT, "runtime"), { recursive: true, encoding: "utf8" })
    .filter((path) => /\.(tsx?|mjs)$/.test(path))
    .flatMap((path) =>
      namesIn(path, readFileSync(join(ROOT, "runtime", path), "utf8")).map((text) => ({ path, text })),
    );

  const wrong = found.filter(({ path }) => !EXCEPTIONS.some(([pattern]) => pattern.test(path)));
  assert.deepEqual(wrong, [], "let the plugin declare a trait, and read it with traitsOf");
  const obsolete = EXCEPTIONS.filter(([pattern]) => !found.some(({ path }) => pattern.test(path)));
  assert.deepEqual(obsolete, []);
});

test("the law finds names in strings, templates and patterns, but not in comments", () => {
  const text = 'f("nginx", `ocf:systole:ping`, /^(ipmi|x)$/, "ping"); // redis';
  assert.equal(namesIn("probe.ts", text).length, 3);
});
