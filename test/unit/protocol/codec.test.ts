// The codec: messages round-trip, and any other input is rejected without an exception.

import assert from "node:assert/strict";
import { test } from "node:test";
import { encode } from "cborg";
import fc from "fast-check";
import { type Element, element } from "../../../runtime/kernel/cib/element.ts";
import { DOCUMENT_LIMITS } from "../../../runtime/kernel/limits.ts";
import type { Datagram } from "../../../runtime/kernel/membership/datagram.ts";
import { decodeCbor, encodeCbor } from "../../../runtime/protocol/cbor.ts";
import { createDatagramCodec } from "../../../runtime/protocol/codec-datagram.ts";
import { createMessageCodec } from "../../../runtime/protocol/codec-message.ts";
import type { Message } from "../../../runtime/services/messages.ts";

const BOUNDS = { maxBytes: 10_000, maxDepth: 8, maxItems: 1_000 };
const datagrams = createDatagramCodec();
const messages = createMessageCodec();

/** Objects with Object's prototype, as the codec creates them, because deepEqual compares prototypes. */
const plain = <Shape extends object>(shape: { [Key in keyof Shape]: fc.Arbitrary<Shape[Key]> }): fc.Arbitrary<Shape> =>
  fc.record<Shape>(shape, { noNullPrototype: true });

const nodeId = fc.integer({ min: 1, max: 2 ** 31 - 1 });
const counter = fc.maxSafeNat();
const member = plain({ id: nodeId, incarnation: counter });
const viewId = plain({ number: counter, proposer: nodeId });
const chain = { primaryNumber: counter, seniority: counter };
const departure = plain({
  id: nodeId,
  incarnation: counter,
  cause: fc.constantFrom("left" as const, "silent" as const, "restarted" as const, "unreachable" as const),
});
const view = plain({
  id: viewId,
  members: fc.array(plain({ ...chain, id: nodeId, incarnation: counter, featureLevel: counter }), { minLength: 1 }),
  departures: fc.array(departure),
});
const fragment = { incarnation: counter, to: counter, stream: counter };
const anyDatagram: fc.Arbitrary<Datagram> = fc.oneof(
  plain({
    type: fc.constant("heartbeat" as const),
    incarnation: counter,
    sequence: counter,
    heard: fc.array(member),
    view: viewId,
    promised: counter,
    featureLevel: counter,
  }),
  plain({ type: fc.constant("propose" as const), incarnation: counter, id: viewId, members: fc.array(member) }),
  plain({
    type: fc.constant("accept" as const),
    incarnation: counter,
    id: viewId,
    chain: plain(chain),
    featureLevel: counter,
    departures: fc.array(departure),
  }),
  plain({ type: fc.constant("refuse" as const), incarnation: counter, id: viewId, promised: counter }),
  plain({ type: fc.constant("install" as const), incarnation: counter, view }),
  plain({ type: fc.constant("leave" as const), incarnation: counter }),
  plain({
    ...fragment,
    type: fc.constant("fragment" as const),
    sequence: counter,
    last: fc.boolean(),
    bytes: fc.uint8Array({ maxLength: 2000 }),
  }),
  plain({ ...fragment, type: fc.constant("acknowledge" as const), upTo: counter, also: fc.array(counter) }),
);

const xmlName = fc.stringMatching(/^[A-Za-z_][\w.-]{0,20}$/).filter((name) => name !== "__proto__");
const xmlValue = fc
  .string({ unit: "grapheme", maxLength: 40 })
  .filter((text) => [...text].every((character) => character >= " " && !/[\ufffe\uffff]/.test(character)));
const elementOfDepth: (depth?: number) => fc.Arbitrary<Element> = fc.memo((depth) =>
  plain({
    name: xmlName,
    attributes: fc.dictionary(xmlName, xmlValue, { noNullPrototype: true }),
    children: depth <= 1 ? fc.constant([]) : fc.array(elementOfDepth(depth - 1), { maxLength: 3 }),
  }),
);
const anyElement = elementOfDepth(4);

test("every datagram round-trips", () => {
  fc.assert(
    fc.property(anyDatagram, (datagram) => {
      const decoded = datagrams.decode(datagrams.encode(datagram));
      assert.ok("value" in decoded, JSON.stringify(decoded));
      assert.deepEqual(decoded.value, datagram);
    }),
    { numRuns: 300, seed: 1 },
  );
});

test("a message with any CIB round-trips", () => {
  fc.assert(
    fc.property(anyElement, counter, fc.boolean(), (tree, number, isCbor) => {
      const message: Message = {
        type: "fetched",
        view: { number, proposer: 1 },
        status: tree,
      };
      const decoded = messages.decode(isCbor ? encodeCbor(message) : messages.encode(message));
      assert.ok("value" in decoded, JSON.stringify(decoded));
      assert.deepEqual(decoded.value, message);
    }),
    { numRuns: 200, seed: 2 },
  );
});

test("the same message for several members is encoded once", () => {
  const message: Message = { type: "commit", view: { number: 1, proposer: 1 }, sequence: 4 };
  assert.equal(messages.encode(message), messages.encode(message));
});

test("JSON is sent, CBOR is read too, and bytes are never sent as JSON", () => {
  const message: Message = { type: "commit", view: { number: 1, proposer: 1 }, sequence: 4 };
  assert.deepEqual(JSON.parse(Buffer.from(messages.encode(message)).toString()), message);
  assert.deepEqual(messages.decode(encodeCbor(message)), { value: message });
  const bundle = { type: "bundle-given", sha512: "0".repeat(128), bytes: Uint8Array.of(1, 2) } as const;
  assert.deepEqual(messages.encode(bundle), encodeCbor(bundle));
});

test("a CIB that JSON would make too long still arrives", () => {
  const quotes = element("nvpair", { value: '"'.repeat(1024 * 1024) });
  const status = element("status", {}, new Array(32).fill(quotes));
  assert.ok("value" in messages.decode(messages.encode({ type: "fetched", view: { number: 1, proposer: 1 }, status })));
});

test("JSON that is malformed, too deep or not a message is rejected without an exception", () => {
  const fetched = (status: string) => `{"type":"fetched","view":{"number":1,"proposer":1},"status":${status}}`;
  const nested = (depth: number) => '{"name":"a","attributes":{},"children":['.repeat(depth) + "]}".repeat(depth);
  assert.ok("value" in messages.decode(Buffer.from(fetched(nested(3)))));
  const prototype = '{"name":"a","attributes":{"__proto__":"x"},"children":[]}';
  for (const text of ["{", "{}", '{"type":"commit"}', fetched(nested(100_000)), fetched(prototype), fetched("null")])
    assert.ok("rejection" in messages.decode(Buffer.from(text)), text.slice(0, 100));
});

test("garbage is rejected without an exception", () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 300 }), (bytes) => {
      assert.ok("rejection" in datagrams.decode(bytes));
      assert.ok("rejection" in messages.decode(bytes));
    }),
    { numRuns: 2000, seed: 3 },
  );
});

test("a datagram with a flipped byte is decoded or rejected, without an exception", () => {
  fc.assert(
    fc.property(anyDatagram, fc.nat(), fc.integer({ min: 1, max: 255 }), (datagram, at, flip) => {
      const bytes = datagrams.encode(datagram);
      const index = at % bytes.length;
      bytes[index] = (bytes[index] ?? 0) ^ flip;
      const decoded = datagrams.decode(bytes);
      assert.ok("rejection" in decoded || typeof decoded.value.incarnation === "number");
    }),
    { numRuns: 1000, seed: 4 },
  );
});

test("any valid JSON value that is not a datagram is rejected", () => {
  fc.assert(
    fc.property(fc.jsonValue({ maxDepth: 4 }), (value) => {
      assert.ok("rejection" in datagrams.decode(encode(value)));
    }),
    { numRuns: 500, seed: 5 },
  );
});

test("unknown members, missing members and wrong types are refused with the type's name", () => {
  for (const wrong of [
    { type: "leave" },
    { type: "leave", incarnation: -1 },
    { type: "leave", incarnation: 1.5 },
    { type: "leave", incarnation: "1" },
    { type: "leave", incarnation: 1, more: true },
  ]) {
    const decoded = datagrams.decode(encode(wrong));
    assert.ok("rejection" in decoded);
    assert.deepEqual(decoded.rejection, { code: "invalid", text: 'it is not a valid "leave"' });
  }
  const decoded = datagrams.decode(encode({ type: "dance", incarnation: 1 }));
  assert.ok("rejection" in decoded);
  assert.equal(decoded.rejection.code, "unknown-type");
});

test("limits are enforced: bytes, depth, items, false lengths, tags, and the key that would set a prototype", () => {
  const nested = (depth: number): unknown => (depth === 0 ? 1 : [nested(depth - 1)]);
  assert.deepEqual(decodeCbor(encodeCbor(nested(8)), BOUNDS), { value: nested(8) });
  assert.equal(decodeCbor(encodeCbor(nested(9)), BOUNDS), "too-deep");
  assert.equal(decodeCbor(encodeCbor("x".repeat(10_001)), BOUNDS), "too-large");
  assert.equal(decodeCbor(encodeCbor(Array.from({ length: 1_000 }, () => 0)), BOUNDS), "too-many-items");
  assert.equal(decodeCbor(Uint8Array.of(0x9a, 0xff, 0xff, 0xff, 0xff), BOUNDS), "truncated");
  assert.equal(decodeCbor(Uint8Array.of(0x5b, 0x7f, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff), BOUNDS), "truncated");
  assert.equal(decodeCbor(Uint8Array.of(0xc0, 0x01), BOUNDS), "not-plain");
  assert.equal(decodeCbor(Uint8Array.of(0x9f, 0xff), BOUNDS), "not-plain");
  assert.equal(decodeCbor(Uint8Array.of(0x01, 0x01), BOUNDS), "not-cbor");
  assert.equal(decodeCbor(encode(new Map([["__proto__", { type: "leave" }]])), BOUNDS), "not-plain");
  assert.equal(decodeCbor(Uint8Array.of(0xa2, 0x61, 0x61, 0x01, 0x61, 0x61, 0x02), BOUNDS), "not-cbor");
  assert.deepEqual(decodeCbor(encodeCbor(1.25), BOUNDS), { value: 1.25 });
});

test("an invalid or too deep element is rejected; text that an older release allowed is read", () => {
  const message = (status: unknown) => encode({ type: "fetched", view: { number: 1, proposer: 1 }, status });
  const plain = { name: "status", attributes: { id: "1" }, children: [] };
  for (const id of ["1", "\u0000", "__proto__"]) {
    assert.ok("value" in messages.decode(message({ ...plain, attributes: { id } })));
  }
  for (const wrong of [
    { ...plain, name: "a b" },
    { ...plain, name: "" },
    { ...plain, attributes: { "x<": "1" } },
    { ...plain, attributes: { id: 1 } },
    { ...plain, attributes: [] },
    { ...plain, children: {} },
    { ...plain, children: [{}] },
    { ...plain, more: 1 },
  ]) {
    assert.ok("rejection" in messages.decode(message(wrong)), JSON.stringify(wrong));
  }
  let deep = element("status");
  for (let depth = 1; depth < DOCUMENT_LIMITS.depth; depth += 1) deep = element("status", {}, [deep]);
  assert.ok("value" in messages.decode(message(deep)));
  assert.ok("rejection" in messages.decode(message(element("status", {}, [deep]))));
});
