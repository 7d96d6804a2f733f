// Tests arbitrary CIB content: it is refused with a reason, or replicated identically, and no member stops.
// Messages go through the real codec, and must also be readable at feature level 1.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { formatXml, parseXml } from "../../../../runtime/formats/xml.ts";
import { createDigest } from "../../../../runtime/kernel/cib/digest.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { type Element, element } from "../../../../runtime/kernel/cib/element.ts";
import { elementAt } from "../../../../runtime/kernel/cib/version.ts";
import type { CibEdit, KernelMessage } from "../../../../runtime/kernel/messages.ts";
import { createMessageCodec } from "../../../../runtime/protocol/codec-message.ts";
import { attributeEdit } from "../../../../runtime/services/attributes/edits.ts";
import { Cluster, nodeState, property, sha256 } from "../cluster.ts";

const codec = createMessageCodec();
const digestOf = createDigest(sha256);

/**
 * Finds content that a node of feature level 1 drops in any message: invalid strings, and elements that XML cannot
 * hold.
 */
function unreadableForLevel1(value: unknown): string | undefined {
  if (typeof value === "string") {
    if (value === "__proto__") return "a text __proto__";
    return /\p{Cs}/u.test(value) ? "half of a pair" : undefined;
  }
  if (typeof value !== "object" || value === null) return undefined;
  if ("attributes" in value && "children" in value) {
    // biome-ignore lint/suspicious/noControlCharactersInRegex: these are the ones to find
    const notXml = /[\u0000-\u0008\u000b\u000c\u000e-\u001f\ufffe\uffff]/;
    for (const [name, text] of Object.entries(value.attributes ?? {})) {
      if (!/^[A-Za-z_][\w.:-]{0,255}$/.test(name)) return `an attribute ${JSON.stringify(name)}`;
      if (text.length > 1_048_576 || notXml.test(text)) return `${name} = ${JSON.stringify(text.slice(0, 40))}`;
    }
  }
  for (const [key, part] of Object.entries(value)) {
    const problem = unreadableForLevel1(key) ?? unreadableForLevel1(part);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

const unread: string[] = [];

function wire(message: KernelMessage): KernelMessage | undefined {
  const decoded = codec.decode(codec.encode(message));
  const problem = "value" in decoded ? unreadableForLevel1(decoded.value) : decoded.rejection.text;
  if (problem !== undefined) unread.push(`${message.type}: ${problem}`);
  // Only kernel messages are encoded, so nothing else is decoded.
  return "value" in decoded && "view" in decoded.value ? decoded.value : undefined;
}

const oddText = fc.oneof(
  fc.constantFrom(
    "__proto__",
    "constructor",
    "toString",
    "",
    "\u001b[31mred\u001b[0m",
    "\ufffe",
    "\ud83d",
    "\ude00x",
    "a\u0000b",
  ),
  fc.string({ unit: "binary", maxLength: 12 }),
  fc.array(fc.integer({ min: 0, max: 0xffff }), { maxLength: 6 }).map((units) => String.fromCharCode(...units)),
  fc.string({ unit: "grapheme-ascii", maxLength: 12 }),
);
/** Rarely larger than any message, because each copy costs time. */
const longText = fc.constantFrom(1_048_576, 1_048_577, 3_000_000).map((length) => "x".repeat(length));
const anyText = fc.oneof({ arbitrary: oddText, weight: 60 }, { arbitrary: longText, weight: 1 });

const CONFIGURATION = [{ name: "configuration" }, { name: "crm_config" }];
const attributes = fc.dictionary(
  fc.oneof(fc.constantFrom("value", "name", "__proto__", "toString"), oddText),
  anyText,
  {
    maxKeys: 3,
    noNullPrototype: true,
  },
);

/** User edits: any names and values, anywhere in the configuration. */
const byUsers: fc.Arbitrary<CibEdit> = fc.oneof(
  fc.record({ id: oddText, attributes }).map(({ id, attributes }): CibEdit => {
    return { edit: "set", path: [...CONFIGURATION, { name: "nvpair", id }], attributes };
  }),
  fc.record({ name: fc.oneof(fc.constant("nvpair"), oddText), attributes }).map(({ name, attributes }): CibEdit => {
    return { edit: "put", parent: CONFIGURATION, element: { name, attributes, children: [] } };
  }),
  attributes.map((attributes): CibEdit => {
    const child = { name: "nvpair", attributes, children: [] };
    return {
      edit: "replace-configuration",
      element: element("configuration", {}, [element("crm_config", {}, [child])]),
    };
  }),
);

/** Edits in which services record the output of programs. */
function byServices(cib: () => Element): fc.Arbitrary<CibEdit> {
  const parent = [{ name: "status" }, { name: "node_state", id: "1" }, { name: "lrm", id: "1" }];
  return fc.oneof(
    fc.record({ id: fc.constantFrom("a", "b"), reason: anyText }).map(({ id, reason }): CibEdit => {
      return { edit: "put", parent, element: element("lrm_rsc_op", { id, "exit-reason": reason }) };
    }),
    fc.record({ name: oddText, value: anyText }).map(({ name, value }): CibEdit => {
      return attributeEdit(cib(), "1", name, value) ?? assert.fail("no edit");
    }),
  );
}

function numbered(word: string): () => string {
  let count = 0;
  return () => {
    count += 1;
    return `${word}-${count}`;
  };
}

function clusterOfThree(): Cluster {
  const withLrm = { ...nodeState(1, ""), children: [element("lrm", { id: "1" })] };
  const cluster = new Cluster({ nodes: 3, wire });
  cluster.view([1, 2, 3]);
  cluster.run(20);
  cluster.ask(1, { id: "first", edits: [{ edit: "put", parent: [{ name: "status" }], element: withLrm }] });
  cluster.run(20);
  unread.length = 0;
  return cluster;
}

/** All nodes are running and have the same CIB. */
function assertOneCluster(cluster: Cluster): void {
  assert.deepEqual(unread, []);
  const [first, ...others] = [...cluster.nodes.values()];
  assert.ok(first?.up);
  for (const other of others) {
    assert.ok(other.up, other.notes.join("\n"));
    assert.equal(digestOf(other.kernel.cib), digestOf(first.kernel.cib));
  }
}

test("a user's edit is refused with a reason, or arrives intact on every member", () => {
  const cluster = clusterOfThree();
  const ids = numbered("change");
  fc.assert(
    fc.property(byUsers, oddText, oddText, (edit, who, why) => {
      const id = ids();
      const asked = 1 + (id.length % 3);
      cluster.ask(asked, { id, edits: [edit], who, why });
      cluster.run(5);
      const outcome = cluster.node(asked).answers.get(id)?.[0];
      assert.ok(outcome !== undefined && outcome.outcome !== "unknown", JSON.stringify(outcome));
      if (outcome.outcome === "refused") assert.match(outcome.reason, /\. [A-Z].*\.$/s);
      else if (edit.edit === "set") {
        const found = elementAt(cluster.node(3).kernel.cib, edit.path)?.attributes ?? {};
        for (const [name, value] of Object.entries(edit.attributes)) assert.equal(found[name], value);
      }
      assertOneCluster(cluster);
    }),
    { numRuns: 200, seed: 7 },
  );
  const xml = formatXml(cluster.node(2).kernel.cib);
  assert.equal(formatXml(parseXml(xml)), xml);
});

test("program output is sanitized, never refused", () => {
  const cluster = clusterOfThree();
  const ids = numbered("status");
  fc.assert(
    fc.property(
      byServices(() => cluster.node(1).kernel.cib),
      (edit) => {
        const id = ids();
        cluster.ask(1, { id, edits: [edit] });
        cluster.run(3);
        assert.equal(cluster.node(1).answers.get(id)?.[0]?.outcome, "done", JSON.stringify(edit).slice(0, 300));
        assertOneCluster(cluster);
      },
    ),
    { numRuns: 200, seed: 8 },
  );
  // The state that a node reports when the next view forms is sanitized too.
  const own = nodeState(2, "\u001b[31mred\u001b[0m\u0007");
  cluster.crash(2);
  cluster.start(2);
  cluster.input(2, { type: "node-state", element: own });
  cluster.view([1, 2, 3]);
  cluster.run(20);
  assertOneCluster(cluster);
  const reported = elementAt(cluster.node(3).kernel.cib, [{ name: "status" }, { name: "node_state", id: "2" }]);
  assert.equal(reported?.attributes["text"], "red\ufffd");
});

test("a refusal names the character and where it is", () => {
  const edit: CibEdit = { edit: "set", path: CONFIGURATION, attributes: { colour: "\u001b[31mred" } };
  const refused = applyEdits(element("cib"), [edit]);
  assert.ok(!refused.ok);
  assert.equal(
    refused.reason,
    "colour of <crm_config> has a character that a CIB cannot hold (U+001B, at position 1). Remove it.",
  );
});

test("a CIB grows no larger than can be sent to a joining member", () => {
  const cluster = clusterOfThree();
  cluster.crash(3);
  cluster.wipe(3, false);
  cluster.view([1, 2]);
  cluster.run(20);
  const long = "x".repeat(1_000_000);
  const ids = numbered("long");
  const grow = (): string | undefined => {
    const id = ids();
    cluster.ask(1, { id, edits: [property(id, long)] });
    cluster.run(3);
    const outcome = cluster.node(1).answers.get(id)?.[0];
    return outcome?.outcome === "refused" ? outcome.code : outcome?.outcome;
  };
  let grown = 0;
  while (grown < 100 && grow() === "done") grown += 1;
  assert.ok(grown >= 60 && grown < 70, `${grown}`);
  assert.equal(grow(), "too-large");
  cluster.start(3);
  cluster.view([1, 2, 3]);
  cluster.run(20);
  assertOneCluster(cluster);
});
