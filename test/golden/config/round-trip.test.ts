// Round trip of stored CIBs through a configuration file. Each export is read like an administrator's file. Applied to
// the same cluster, it changes nothing. Applied to a cluster that has only nodes, it leads to the same plan.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { diffElements } from "../../../runtime/kernel/cib/diff.ts";
import { childNamed, type Element, element } from "../../../runtime/kernel/cib/element.ts";
import { type Agents, configurationOf } from "../../../runtime/model/as-code/build.ts";
import { describeConfiguration } from "../../../runtime/model/as-code/describe.ts";
import type { ClusterDocument } from "../../../runtime/model/as-code/document.ts";
import { isMove } from "../../../runtime/model/as-code/state.ts";
import { fileText } from "../../../runtime/model/as-code/text.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { schedule } from "../../../runtime/services/scheduler/schedule.ts";
import { ROOT } from "../../docs/pages.ts";
import { REFERENCE_CASES, skipReferenceCases } from "../../reference-cases.ts";
import { CIB_TEXT } from "../../unit/cli/fake-node.ts";
import { evaluate } from "../../unit/model/as-code/evaluate.ts";

const CLI_FILES = join(ROOT, "test/golden/cli/files");
const OPTIONS = { nowEpochSeconds: 1_795_000_000, md5Hex, timeZoneOffsetMinutes: () => 0 };

/**
 * Agents that declare every parameter as a plain string. None is secret, because a new cluster lacks the old secrets.
 */
function openAgents(cib: Element): Agents {
  const names = new Set<string>();
  const collect = ({ name, attributes, children }: Element): void => {
    if (name === "nvpair") names.add(attributes["name"] ?? "");
    children.forEach(collect);
  };
  collect(cib);
  const parameters = [...names].map((name) => ({ name, type: "string" }));
  return () => ({ timeouts: {}, parameters });
}

/** Describes what the round trip loses; undefined if nothing. */
function lossOf(cib: Element): string | undefined {
  const configuration = childNamed(cib, "configuration") ?? element("configuration");
  const agents: Agents = () => ({ timeouts: { start: "20s", monitor: "7s" } });
  const text = fileText(describeConfiguration(cib, agents), ["A cluster"]);
  const again = configurationOf(evaluate(text), cib, agents);
  const [change] = diffElements(configuration, again.configuration);
  return change === undefined && again.lost.length === 0 ? undefined : JSON.stringify(change ?? again.lost);
}

/** The plan as text, without the constraint ids that appear in some reasons. */
function planOf(cib: Element): string {
  return JSON.stringify(schedule(cib, OPTIONS).summary).replace(/\b(location|colocation) [\w.:-]+/g, "$1");
}

/** Whether the plan stays the same when the configuration is emptied, and then rebuilt from its exported file. */
function isPlannedAlike(cib: Element): boolean {
  const agents = openAgents(cib);
  const file = evaluate(fileText(describeConfiguration(cib, agents), []));
  const nothing: ClusterDocument = { resources: [], constraints: [], more: [] };
  const withConfiguration = (configuration: Element): Element => {
    const children = cib.children.map((child) => (child.name === "configuration" ? configuration : child));
    return { ...cib, children };
  };
  const kept = configurationOf(nothing, cib, agents).configuration;
  // Emptying the configuration deletes the constraints of moves with their resources. Put them back, because the
  // resources return.
  const moves = childNamed(childNamed(cib, "configuration"), "constraints")?.children.filter(isMove) ?? [];
  const sections = kept.children.map((section) =>
    section.name === "constraints" ? element(section.name, {}, moves) : section,
  );
  const bare = withConfiguration({ ...kept, children: sections });
  return planOf(withConfiguration(configurationOf(file, bare, agents).configuration)) === planOf(cib);
}

function storedCibs(folder: string): [string, Element][] {
  const files = readdirSync(folder).filter((name) => name.endsWith(".xml"));
  return files.flatMap((name): [string, Element][] => {
    try {
      return [[name, parseXml(readFileSync(join(folder, name), "utf8"))]];
    } catch {
      // Some are invalid on purpose.
      return [];
    }
  });
}

for (const family of ["cts", "mut"]) {
  test(`the scheduler's cases survive a file (${family})`, { skip: skipReferenceCases }, () => {
    const cibs = storedCibs(join(REFERENCE_CASES, family));
    assert.ok(cibs.length > 500);
    const lost = cibs.flatMap(([name, cib]) => {
      const loss = lossOf(cib);
      return loss === undefined ? [] : [`${name}: ${loss}`];
    });
    assert.deepEqual(lost, []);
  });
}

test("a new cluster built from the file has the same plan as the old one", { skip: skipReferenceCases }, () => {
  const others = storedCibs(join(REFERENCE_CASES, "cts")).filter(([, cib]) => !isPlannedAlike(cib));
  assert.deepEqual(
    others.map(([name]) => name),
    [],
  );
});

test("the CIBs of the other tests survive export and apply", () => {
  const cibs = [...storedCibs(CLI_FILES), ["fake-node", parseXml(CIB_TEXT)] as const];
  assert.ok(cibs.length > 5);
  for (const [name, cib] of cibs) assert.equal(lossOf(cib), undefined, name);
});
