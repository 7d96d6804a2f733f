// Tests that the size limits agree with each other: whatever the validator accepts must also fit into the messages
// between nodes. Sizes around every limit go through the validator, whole nodes and the real codec.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { parseXml } from "../../runtime/formats/xml.ts";
import { applyEdits } from "../../runtime/kernel/cib/edits.ts";
import { element } from "../../runtime/kernel/cib/element.ts";
import { emptyCib } from "../../runtime/kernel/cib/version.ts";
import { CIB_LIMITS, DOCUMENT_LIMITS, MESSAGE_LIMITS } from "../../runtime/kernel/limits.ts";
import type { CibEdit } from "../../runtime/kernel/messages.ts";
import { createMessageCodec } from "../../runtime/protocol/codec-message.ts";
import { OperationLists } from "../../runtime/services/controller/transition/operation-lists.ts";
import { createValidator } from "../../runtime/services/validation.ts";
import { runs } from "../runs.ts";
import { Cluster } from "../unit/services/cluster.ts";
import type { Action } from "../unit/services/scripted-plugins.ts";

const SETTLE_MS = 3_000;
const codec = createMessageCodec();
const nodes = [1, 2].map((id) => ({ id, name: `n${id}`, votes: 1 }));
const SETTINGS = { nodes, mode: "fence" as const, acceptLoss: true };

/** An ordinary resource. `own` and `inherited` count the extra parameters of the resource and of its template. */
const PLAIN = {
  id: "web",
  type: "dummy",
  action: "monitor",
  timeout: "20s",
  parameter: "port",
  own: 0,
  inherited: 0,
  isCloned: false,
};
type Shape = typeof PLAIN;

function pairs(set: string, count: number): string {
  const all = Array.from({ length: count }, (_, at) => `<nvpair id="${set}${at}" name="${set}${at}" value="v"/>`);
  return `<instance_attributes id="${set}">${all.join("")}</instance_attributes>`;
}

/** One resource that prefers n2, which is not the coordinator. */
function sectionsOf({ id, type, action, timeout, parameter, own, inherited, isCloned }: Shape): string {
  const template = `<template id="base" class="ocf" provider="acme" type="${type}">${pairs("t", inherited)}</template>`;
  const operations = `<operations><op id="check" name="${action}" interval="1s" timeout="${timeout}"/></operations>`;
  const named = `<instance_attributes id="n"><nvpair id="n1" name="${parameter}" value="-1.5x"/></instance_attributes>`;
  const primitive = `<primitive id="${id}" template="base">${pairs("p", own)}${named}${operations}</primitive>`;
  const flags = ["notify", "globally-unique"].map((name) => `<nvpair id="${name}" name="${name}" value="true"/>`);
  const clone = `<clone id="all"><meta_attributes id="m">${flags.join("")}</meta_attributes>${primitive}</clone>`;
  const device = `<primitive id="power" class="stonith" type="systole:dummy"/>`;
  const location = `<rsc_location id="home" rsc="${isCloned ? "all" : id}" node="n2" score="50"/>`;
  return `<crm_config/><nodes/><resources>${template}${device}${isCloned ? clone : primitive}</resources><constraints>${location}</constraints>`;
}

function replacement(shape: Shape): CibEdit {
  return { edit: "replace-configuration", element: parseXml(`<configuration>${sectionsOf(shape)}</configuration>`) };
}

function documentOf(shape: Shape) {
  const edited = applyEdits(emptyCib(), [replacement(shape)]);
  assert.ok(edited.ok);
  return edited.cib;
}

/** The codes with which the validator refuses a change from the resource `stored` to `shape`. */
function refusalsOf(shape: Shape, stored = PLAIN): string[] {
  return createValidator(SETTINGS)(documentOf(shape), documentOf(stored)).map(({ code }) => code);
}

/** Two running nodes with this stored configuration. Every message must be readable. */
function running(shape: Shape): Cluster {
  const cluster = new Cluster(2, sectionsOf(shape));
  cluster.beforeEffect = (_, effect) => {
    if (effect.type !== "send") return false;
    const { message } = effect;
    assert.ok("value" in codec.decode(codec.encode(message)), `${message.type} is dropped`);
    return false;
  };

  cluster.start(1, 2);
  cluster.view([1, 2]);
  cluster.run(SETTLE_MS);
  return cluster;
}

/** Each limit, and one more. */
const around = (...limits: number[]) => fc.constantFrom(...limits.flatMap((limit) => [limit, limit + 1]));
const mostly = <Value>(usual: Value, rare: fc.Arbitrary<Value>) =>
  fc.oneof({ arbitrary: fc.constant(usual), weight: 2 }, rare);
const nameOf = (...limits: number[]) =>
  fc.tuple(fc.constantFrom("r", "r", "é"), around(...limits)).map(([letter, length]) => letter.repeat(length));

const { resourceIdBytes, nameCharacters, idCharacters, parameters } = CIB_LIMITS;
const shapes: fc.Arbitrary<Shape> = fc.record({
  id: mostly("web", nameOf(resourceIdBytes / 2, resourceIdBytes, nameCharacters, idCharacters)),
  type: mostly("dummy", nameOf(nameCharacters, idCharacters)),
  action: mostly("monitor", nameOf(resourceIdBytes, nameCharacters)),
  timeout: mostly("20s", fc.constantFrom("99999999999999999999h", "P99999999999Y")),
  parameter: mostly(
    "port",
    fc.constantFrom("CRM_meta_timeout", "CRM_meta_interval", "CRM_meta_op_target_rc", "p".repeat(idCharacters)),
  ),
  own: mostly(0, around(parameters / 2, parameters, 1_024)),
  inherited: mostly(0, around(parameters / 2, parameters)),
  isCloned: fc.boolean(),
});

test("an accepted or stored resource starts, fails and recovers", () => {
  const reason = "x".repeat(MESSAGE_LIMITS.textCharacters + 1);
  const largest = { id: "r".repeat(resourceIdBytes), type: "t".repeat(nameCharacters), own: parameters - 3 };
  assert.deepEqual(refusalsOf({ ...PLAIN, ...largest, isCloned: true }), []);

  fc.assert(
    fc.property(shapes, (shape) => {
      const cluster = running(shape);
      const isStart = ({ action, node, resource }: Action) =>
        action === "start" && node === "n2" && resource?.startsWith(shape.id);
      assert.ok(cluster.actions.some(isStart), "it is started on n2");

      cluster.onAgentCall = (node, { verb, resource }) => {
        if (node !== "n2" || verb !== "monitor" || !resource.id.startsWith(shape.id)) return undefined;
        cluster.onAgentCall = undefined;
        return { outcome: "error", code: "generic", reason };
      };
      cluster.run(SETTLE_MS);
      assert.equal(cluster.whenDone({ action: "power-off" }), undefined);
    }),
    { numRuns: runs(20), seed: 1, endOnFailure: true, examples: [[{ ...PLAIN, ...largest, isCloned: true }]] },
  );
});

test("a request for an attribute is refused or answered, whatever its size", () => {
  const cluster = running(PLAIN);
  for (const nameLength of [0, nameCharacters, nameCharacters + 1]) {
    for (const length of [MESSAGE_LIMITS.textCharacters, DOCUMENT_LIMITS.valueCharacters + 1]) {
      const id = `${nameLength} ${length}`;
      const attribute = { node: "n2", name: "a".repeat(nameLength), value: "v".repeat(length), dampeningMs: 0 };
      cluster.input(2, { type: "request", request: { id, request: "attribute", ...attribute, who: "test" } });
      cluster.run(100);
      const fits = nameLength === nameCharacters && length <= DOCUMENT_LIMITS.valueCharacters;
      assert.equal(cluster.answers.get(id)?.outcome, fits ? "done" : "refused", id);
    }
  }
});

test("a change that one message cannot carry is refused", () => {
  const cluster = running(PLAIN);
  const outcomeOf = (id: string, edits: CibEdit[]) => {
    cluster.input(1, { type: "change", request: { id, edits, who: "test", why: "test" } });
    cluster.run(100);
    const outcome = cluster.answers.get(id);
    return outcome?.outcome === "refused" ? outcome.code : outcome?.outcome;
  };

  const id = "i".repeat(DOCUMENT_LIMITS.valueCharacters);
  const notes = (count: number): CibEdit => {
    const children = Array.from({ length: count }, (_, at) => element("note", { id: `${at}` }));
    return { edit: "put", parent: [{ name: "status" }], element: element("notes", { id }, children) };
  };
  assert.equal(outcomeOf("parent", [notes(0)]), "done");
  assert.equal(outcomeOf("children", [notes(200)]), "too-large");

  const onRoot = (prefix: string): CibEdit => {
    const names = Array.from({ length: DOCUMENT_LIMITS.attributes - 100 }, (_, at) => [`${prefix}${at}`, "v"]);
    return { edit: "set", path: [], attributes: Object.fromEntries(names) };
  };
  assert.equal(outcomeOf("root", [onRoot("a"), onRoot("b")]), "bad-edit");
});

test("pending operations that are too large for one message reach the coordinator of a new view, which repeats none", () => {
  const value = "v".repeat(CIB_LIMITS.attributeCharacters);
  const template = `<template id="base" class="ocf" provider="acme" type="dummy">
    <instance_attributes id="t"><nvpair id="t1" name="text" value="${value}"/></instance_attributes></template>`;
  const ids = Array.from({ length: 10 }, (_, at) => `r${at}`);
  const resources = ids.map((id) => `<primitive id="${id}" template="base"/>`).join("");
  const device = `<primitive id="power" class="stonith" type="systole:dummy"/>`;
  const location = `<rsc_location id="home" rsc-pattern="^r" node="n3" score="INFINITY"/>`;
  const sections = `<crm_config/><nodes/><resources>${template}${device}${resources}</resources><constraints>${location}</constraints>`;

  const cluster = new Cluster(3, sections);
  for (const id of ids) cluster.agentMs.set(`start ${id}`, 3 * SETTLE_MS);
  const lists = new OperationLists();
  let [starts, parts, joined] = [0, 0, 0];
  cluster.beforeEffect = (from, effect) => {
    const message = effect.type === "send" && (from === 3 || effect.to === 3) ? effect.message : undefined;
    if (message?.type === "operation" && message.operation.action === "start") starts += 1;
    if (message?.type !== "operations-under-way" || message.operations.length === 0) return false;

    const bytes = codec.encode(message);
    assert.ok("value" in codec.decode(bytes));
    assert.ok(bytes.length < 2 * MESSAGE_LIMITS.operationListCharacters);
    parts += 1;
    joined = lists.add(from, message)?.operations.filter(({ resource }) => ids.includes(resource.id)).length ?? 0;
    return false;
  };
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);
  const before = starts;

  cluster.kill(2);
  cluster.view([1, 3]);
  cluster.run(SETTLE_MS);

  assert.ok(before >= ids.length);
  assert.deepEqual([starts, joined], [before, ids.length]);
  assert.ok(parts > 1);
});

const OVERSIZED = { ...PLAIN, id: "r".repeat(300), own: 2_000 };

test("a stored resource above the limits does not block changes, but may not grow", () => {
  assert.deepEqual(refusalsOf(OVERSIZED), ["too-long", "too-large"]);
  assert.deepEqual(refusalsOf({ ...OVERSIZED, timeout: "30s" }, OVERSIZED), []);
  assert.deepEqual(refusalsOf({ ...OVERSIZED, inherited: 1 }, OVERSIZED), ["too-large"]);
});
