// Every CIB that the cluster accepts survives `config export`: the file changes nothing in the same cluster, and builds
// the same configuration in a new one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatXml } from "../../../runtime/formats/xml.ts";
import { withoutComments } from "../../../runtime/kernel/cib/comment.ts";
import { childNamed, type Element, element } from "../../../runtime/kernel/cib/element.ts";
import { type Agents, configurationOf } from "../../../runtime/model/as-code/build.ts";
import { describeConfiguration } from "../../../runtime/model/as-code/describe.ts";
import { fileText } from "../../../runtime/model/as-code/text.ts";
import { validateCib } from "../../../runtime/model/validate.ts";
import { Random } from "../../../runtime/sim/random.ts";
import { runs } from "../../runs.ts";
import { evaluate } from "../../unit/model/as-code/evaluate.ts";
import { randomCib } from "./random-configuration.ts";

/** With fewer seeds, a rare form of the file's syntax might not occur at all. */
const MIN_SEEDS = 40;
const SEEDS = Array.from({ length: Math.max(runs(150), MIN_SEEDS) }, (_, seed) => seed);
const agents: Agents = () => ({ timeouts: { start: "10s", monitor: "5" } });

const configurationIn = (cib: Element): Element => childNamed(cib, "configuration") ?? element("configuration");
const exported = (cib: Element): string => fileText(describeConfiguration(cib, agents), []);

/** Formats XML with sorted attributes, so that a failure shows only the lines that differ. */
function xmlOf(top: Element): string {
  const sorted = ({ name, attributes, children }: Element): Element =>
    element(name, Object.fromEntries(Object.entries(attributes).sort()), children.map(sorted));
  return formatXml(sorted(top), { indent: " " });
}

/** Fails with the lines around the first difference. */
function assertSame(found: Element, wanted: Element, seed: number): void {
  const [foundLines, wantedLines] = [xmlOf(found).split("\n"), xmlOf(wanted).split("\n")];
  const at = foundLines.findIndex((line, number) => line !== wantedLines[number]);
  const around = (lines: readonly string[]): string => lines.slice(Math.max(0, at - 5), at + 6).join("\n");
  assert.ok(at < 0, `seed ${seed}: the file makes\n${around(foundLines)}\nof\n${around(wantedLines)}`);
}

test("applied to the same cluster, an exported file changes nothing", () => {
  for (const seed of SEEDS) {
    // true: the CIB includes the state that agents, commands and the cluster write.
    const cib = randomCib(new Random(`same ${seed}`), true);
    const { configuration, lost, ignored } = configurationOf(evaluate(exported(cib)), cib, agents);
    assert.deepEqual([...lost, ...ignored], [], `seed ${seed}`);
    assertSame(configuration, configurationIn(cib), seed);
  }
});

/** Elements whose id is chosen by the user. */
const NAMED = /^(primitive|template|group|clone|master|bundle|tag|alert|acl_.*|role|resource_ref|obj_ref)$/;
const MAY_BE_EMPTY = /^(.*_attributes|utilization|cluster_property_set|operations)$/;

/** Normalizes an element: explicit defaults, and no generated ids, empty sets or insignificant order. */
function meaningOf({ name, attributes, children }: Element, parent = ""): Element {
  const effective: Record<string, string | undefined> = {
    ...attributes,
    id: NAMED.test(name) ? attributes["id"] : undefined,
  };
  if (name === "rsc_order" && children.length === 0) {
    effective["then-action"] ??= effective["first-action"] ?? "start";
    effective["first-action"] ??= "start";
    effective["kind"] ??= "Mandatory";
    effective["symmetrical"] ??= "true";
  }
  if (name === "rule") {
    effective["boolean-op"] = children.length > 1 ? (effective["boolean-op"] ?? "and") : undefined;
    effective["role"] = effective["role"]?.replace("Master", "Promoted");
    if (parent === "rule") for (const key of ["role", "score", "score-attribute"]) effective[key] = undefined;
  }
  const hasNoEffect = (child: Element): boolean =>
    (name === "configuration" || MAY_BE_EMPTY.test(child.name)) &&
    child.children.length + Object.keys(child.attributes).length === 0;
  const inner = children.map((child) => meaningOf(child, name)).filter((child) => !hasNoEffect(child));
  const keyOf = (child: Element): string =>
    child.name === "op" ? xmlOf(child) : child.name === "nvpair" ? `nvpair ${child.attributes["name"]}` : child.name;
  const isOrdered = name === "resources" || name === "constraints";
  return element(
    name,
    effective,
    isOrdered ? inner : inner.toSorted((a, b) => Number(keyOf(a) > keyOf(b)) - Number(keyOf(a) < keyOf(b))),
  );
}

test("applied to a cluster that has only the nodes, it makes an equivalent valid configuration", () => {
  const texts: string[] = [];
  for (const seed of SEEDS) {
    const cib = randomCib(new Random(`new ${seed}`), false);
    const nodes = configurationIn(cib).children.filter(({ name }) => name === "nodes");
    const bare = element("cib", {}, [element("configuration", {}, nodes)]);
    texts.push(exported(cib));
    const { configuration } = configurationOf(evaluate(texts.at(-1) ?? ""), bare, agents);
    const errors = validateCib(element("cib", {}, [configuration])).filter(({ severity }) => severity === "error");
    assert.deepEqual(errors, [], `seed ${seed}: ${errors[0]?.path} ${errors[0]?.text}`);
    assertSame(meaningOf(withoutComments(configuration)), meaningOf(withoutComments(configurationIn(cib))), seed);
  }
  // The files must use the short forms. The property would also hold if everything were exported as raw elements.
  for (const form of [
    /resource\(/,
    /clone\(/,
    /alert\(/,
    /"stop of /,
    / symmetrical=false"/,
    / nodes where /,
    /properties: /,
  ])
    assert.ok(
      texts.some((text) => form.test(text)),
      `no file has ${form}`,
    );
});
