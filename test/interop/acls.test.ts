// Compares the evaluation of ACLs with Debian's cibadmin, on generated rules and requests. Systole may be stricter for
// a known reason, but must never allow or show what cibadmin denies ("LAXER").

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { formatXml, parseXml, parseXmlFragment } from "../../runtime/formats/xml.ts";
import { applyEdits } from "../../runtime/kernel/cib/edits.ts";
import { type Element, element, sameElement, withAttributes, withChildren } from "../../runtime/kernel/cib/element.ts";
import { elementAt, formatPath, stepOf } from "../../runtime/kernel/cib/version.ts";
import type { CibEdit, CibPath } from "../../runtime/kernel/messages.ts";
import { Privileges } from "../../runtime/model/acl/privileges.ts";
import { rightsIn } from "../../runtime/model/acl/rights.ts";
import { type AclUser, type Rule, rulesOf } from "../../runtime/model/acl/rules.ts";
import { grantEdits } from "../../runtime/model/acl/tag-role.ts";
import { deniedWrite } from "../../runtime/model/acl/writes.ts";
import { Random } from "../../runtime/sim/random.ts";
import { requires } from "../lab/requires.ts";
import { role, sampleCib } from "../unit/model/acl/sample.ts";

const skip = requires({ cibadmin: "pacemaker-cli-utils" });
const COMBINATIONS = 1_000;
/** The exit code of cibadmin for insufficient privileges. */
const DENIED = 4;
/** The outcome when cibadmin crashes, as 2.1.5 does on some denials of nested elements. Another seed replaces it. */
const CRASHED = "no verdict";

const XPATHS = [
  ...["/cib", "/", "/cib/configuration", "//resources", "//constraints", "//nodes", "//crm_config", "/cib/status"],
  ...["//primitive[@id='db']", "//group//nvpair", "//nvpair[@name='target-role']", "//nvpair[@name='password']"],
  ...["//primitive/@description", "//meta_attributes | //rsc_location", "//nvpair[@value!='Started']"],
  ...["//*[starts-with(@id,'web') or @rsc='site']", "//primitive[not(@description)]", "//*[contains(@id,'-i')]"],
  ...["//resources/*[@id=/cib/configuration/tags/tag[@id='shop']/obj_ref/@id]", "//group/*", "//nothing"],
];
const SELECTORS = [
  ...XPATHS.map((xpath) => `xpath="${xpath}"`),
  ...["db", "web", "site", "web-m", "db-password", "new", "db-n1", "1"].map((id) => `reference="${id}"`),
  ...["primitive", "nvpair", "meta_attributes", "group", "rsc_location"].map((name) => `object-type="${name}"`),
  ...['object-type="primitive" attribute="description"', 'object-type="nvpair" attribute="value"'],
];
const ADDITIONS: Readonly<Record<string, readonly string[]>> = {
  resources: [
    '<primitive id="new" class="ocf" provider="p" type="New"/>',
    '<primitive id="new" type="New" description="x"><meta_attributes id="new-m"><nvpair id="new-r" name="target-role" value="Stopped"/></meta_attributes></primitive>',
  ],
  group: ['<primitive id="new" class="ocf" provider="p" type="New"/>'],
  primitive: [
    '<meta_attributes id="new-m"><nvpair id="new" name="target-role" value="Stopped"/></meta_attributes>',
    '<instance_attributes id="new-i"><nvpair id="new" name="password" value="x"/></instance_attributes>',
  ],
  meta_attributes: ['<nvpair id="new" name="is-managed" value="false"/>'],
  constraints: ['<rsc_location id="cli-prefer-site" rsc="site" node="n1" score="INFINITY"/>'],
};

/** A user who is in a group on this machine, if there is any: cibadmin asks the system for the members of a group. */
function systemUser(): AclUser {
  const groups = spawnSync("getent", ["group"], { encoding: "utf8" }).stdout.split("\n");
  const [group, , , name] = groups.map((line) => line.split(/[:,]/)).find(isOrdinary) ?? [];
  return group && name ? { name, groups: [group] } : { name: "ann", groups: [] };
}

function isOrdinary([, , , member = ""]: readonly string[]): boolean {
  return !["", "root", "hacluster"].includes(member);
}

function edited(cib: Element, edits: readonly CibEdit[]): Element {
  const result = applyEdits(cib, edits);
  return result.ok ? result.cib : assert.fail(result.reason);
}

function randomCib(random: Random, { name, groups: [group = "absent"] }: AclUser): Element {
  if (random.chance(0.1)) {
    const grant = grantEdits(sampleCib(), name, "shop");
    return "edits" in grant ? edited(sampleCib(), grant.edits) : assert.fail(grant.refused);
  }

  const permission = (): string => `${random.pick(["read", "write", "write", "deny"])} ${random.pick(SELECTORS)}`;
  const some = (): string[] => Array.from({ length: random.integer(1, 3) }, permission);
  const base = random.pick([[], ['read xpath="/cib"'], ['read xpath="/cib"'], ['write xpath="/cib"']]);
  const second = random.pick([
    `<acl_target id="second" name="${name}"><role id="b"/></acl_target>`,
    `<acl_target id="other"><role id="b"/></acl_target>`,
    `<acl_group id="team" name="${group}"><role id="b"/></acl_group>`,
    `<acl_group id="${group}"><role id="b"/></acl_group>`,
    `<acl_group id="${group}" name="absent"><role id="b"/></acl_group>`,
  ]);
  const first = `<acl_target id="${name}"><role id="a"/></acl_target>`;
  return sampleCib(role("a", [...base, ...some()]) + role("b", some()) + first + second);
}

function pathsIn(parent: Element, path: CibPath = []): CibPath[] {
  const children = parent.children.filter(({ name }) => !["acls", "status", "crm_config", "tags"].includes(name));
  return [path, ...children.flatMap((child) => pathsIn(child, [...path, stepOf(child)]))];
}

interface Write {
  readonly kind: string;
  readonly edit: CibEdit;
  readonly args: readonly string[];
}

/** The same request for us and for cibadmin. */
function randomWrite(random: Random, cib: Element): Write {
  const kind = random.pick(["create", "create", "modify", "modify", "delete", "replace", "move"]);
  const fits = (one: Element): boolean => {
    if (kind === "create") return Object.hasOwn(ADDITIONS, one.name);
    return kind === "move" ? one.name === "group" : Object.keys(one.attributes).length > 1;
  };
  const path = random.pick(pathsIn(cib).filter((one) => one.length > 1 && fits(elementAt(cib, one) ?? cib)));
  const target = elementAt(cib, path) ?? cib;
  const at = (command: string, content: Element) => [command, "-A", formatPath(path), "-X", formatXml(content)];

  if (kind === "delete") return { kind, edit: { edit: "delete", path }, args: ["-D", "-A", formatPath(path)] };
  if (kind === "create") {
    const added = parseXmlFragment(random.pick(ADDITIONS[target.name] ?? []));
    // --create takes only a section. An element within one is added by a modification of its parent.
    const parent = formatXml(element(target.name, { id: target.attributes["id"] }, [added]));
    const args = path.length === 2 ? ["-C", "-o", target.name, "-X", formatXml(added)] : ["-M", "-X", parent];
    return { kind, edit: { edit: "put", parent: path, element: added }, args };
  }

  const names = target.name === "nvpair" ? ["value", "value", "name"] : ["description", "type"];
  const attributes = { [random.pick(names)]: random.pick(["Stopped", "target-role"]) };
  const wanted =
    kind === "move" ? withChildren(target, target.children.toReversed()) : withAttributes(target, attributes);
  if (sameElement(wanted, target)) return randomWrite(random, cib);
  if (kind !== "modify")
    return { kind, edit: { edit: "put", parent: path.slice(0, -1), element: wanted }, args: at("-R", wanted) };

  const update = element(target.name, { id: target.attributes["id"], ...attributes });
  return { kind, edit: { edit: "set", path, attributes }, args: ["-M", "-X", formatXml(update)] };
}

/** Each element and each attribute, with its path. cibadmin maintains the attributes of <cib>. */
function factsOf({ name, attributes, children }: Element, above = ""): string[] {
  const path = `${above}/${name}[${attributes["id"] ?? ""}]`;
  const own = name === "cib" ? [] : Object.entries(attributes).map(([key, value]) => `${path}@${key}=${value}`);
  return [path, ...own, ...children.flatMap((child) => factsOf(child, path))];
}

/**
 * Names the reason why Systole denies a write that cibadmin allows: it follows Pacemaker's manual, or closes a hole.
 * docs/reference/acl-rules.md lists these reasons.
 */
function causeOfStrictness(before: Element, after: Element, rules: readonly Rule[], kind: string): string {
  if (deniedWrite(before, after, rules) === undefined) return "names hidden content";
  if (kind === "move") return "order";
  const withoutReads = rules.filter((rule) => rule.kind !== "read");
  const denial = deniedWrite(before, after, withoutReads);
  if (denial === undefined) return "deeper read";

  const accessIn = (cib: Element) =>
    denial.path.reduce((parent, { name, id }) => parent.child(name, id) ?? parent, rightsIn(cib, withoutReads)).access;
  if (denial.action === "delete" && accessIn(before) === "write") return "denied content";
  if (denial.action === "modify" && accessIn(before) !== accessIn(after)) return "leaves or enters the permission";
  return "unexplained";
}

type Cibadmin = (args: readonly string[]) => { status: number | null; stdout: string; stored: () => Element };

function outcomeOfRead(privileges: Privileges, cibadmin: Cibadmin): string {
  const { status, stdout } = cibadmin(["-Q"]);
  if (status === null) return CRASHED;

  const theirs = new Set(status === 0 ? factsOf(parseXml(stdout)) : []);
  const ours = privileges.readsSomething ? factsOf(privileges.view()) : [];
  if (!ours.every((fact) => theirs.has(fact))) return "LAXER read";
  if (new Set(ours).size === theirs.size) return "same view";
  return privileges.rules.some(({ shows }) => shows) ? "stricter: view of a tag" : "stricter: unexplained";
}

function outcomeOfWrite(privileges: Privileges, cibadmin: Cibadmin, { kind, edit, args }: Write): string {
  const { cib, rules } = privileges;
  const { status, stored } = cibadmin(args);
  if (status === null) return CRASHED;

  // cibadmin may drop a denied part and still exit with 0, so check what it has stored.
  const after = edited(cib, [edit]);
  const isDone = status === 0 && isEquivalent(stored(), after);
  const judgement = privileges.judge([edit]);
  // For the user, a hidden element does not exist, so its deletion does nothing.
  const ours = "denied" in judgement ? cib : edited(cib, judgement.edits);
  if (sameElement(ours, cib)) return isDone ? `stricter: ${causeOfStrictness(cib, after, rules, kind)}` : "both deny";
  return isDone && isEquivalent(ours, after) ? "both allow" : `LAXER ${args.join(" ")}`;
}

test("generated rules and requests: nothing is allowed or shown that cibadmin denies", { skip }, (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-acls-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const [file, user] = [join(directory, "cib.xml"), systemUser()];
  const cibadmin: Cibadmin = (args) => {
    const env = { PATH: process.env["PATH"], CIB_file: file, CIB_user: user.name };
    const { status, signal, stdout, stderr } = spawnSync("cibadmin", args, { cwd: directory, env, encoding: "utf8" });
    assert.ok(status === 0 || status === DENIED || signal !== null, `${args.join(" ")}: ${status} ${stderr}`);
    return { status, stdout, stored: () => parseXml(readFileSync(file, "utf8")) };
  };

  const counts = new Map<string, number>();
  const countOf = (outcome: string): number => counts.get(outcome) ?? 0;
  for (let seed = 1; seed <= COMBINATIONS + countOf(CRASHED); seed += 1) {
    const random = new Random(`acls ${seed}`);
    const cib = randomCib(random, user);
    writeFileSync(file, formatXml(cib));

    const privileges = new Privileges(cib, rulesOf(cib, user));
    const outcome = random.chance(0.35)
      ? outcomeOfRead(privileges, cibadmin)
      : outcomeOfWrite(privileges, cibadmin, randomWrite(random, cib));
    counts.set(outcome, countOf(outcome) + 1);
    assert.doesNotMatch(
      outcome,
      /LAXER|unexplained/,
      `seed ${seed}: ${outcome} ${/<acls>.*<\/acls>/s.exec(formatXml(cib))}`,
    );
    assert.ok(countOf(CRASHED) < COMBINATIONS / 10, "cibadmin seldom crashes");
  }

  t.diagnostic(`${JSON.stringify(Object.fromEntries(counts))}, with the groups [${user.groups.join()}]`);
  const agreed = ["same view", "both allow", "both deny"].map(countOf);
  assert.ok(Math.min(...agreed) > COMBINATIONS / 6, "each outcome is exercised");
  assert.ok(agreed.reduce((sum, count) => sum + count) > COMBINATIONS * 0.9, "we are seldom stricter");
});

function isEquivalent(one: Element, other: Element): boolean {
  const contentOf = (cib: Element): string => factsOf(cib).toSorted().join("\n");
  return contentOf(one) === contentOf(other);
}
