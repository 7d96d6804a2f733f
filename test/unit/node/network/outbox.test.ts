// Messages sent in one event loop turn are batched in order, and an invalid message in a batch does not affect the
// others.

import assert from "node:assert/strict";
import { test } from "node:test";
import { deflateRawSync } from "node:zlib";
import { Outbox } from "../../../../runtime/node/network/outbox.ts";
import { encodeCbor } from "../../../../runtime/protocol/cbor.ts";
import { bundle, createMessageCodec } from "../../../../runtime/protocol/codec-message.ts";
import type { Message } from "../../../../runtime/services/messages.ts";

const commit = (sequence: number): Message => ({ type: "commit", view: { number: 1, proposer: 1 }, sequence });
const large = (resource: string): Message => ({ type: "history-clear", resource: resource.repeat(200) });

function makeOutbox() {
  const codec = createMessageCodec();
  const turns: (() => void)[] = [];
  const handed: { readonly to: number; readonly bytes: Uint8Array }[][] = [];
  const timers = new Set<() => void>();
  const machine = { isCrowded: false };
  const after = (_: number, call: () => void) => {
    timers.add(call);
    return () => void timers.delete(call);
  };
  const outbox = new Outbox({
    codec,
    submit: (messages) => void handed.push([...messages]),
    timers: { soon: (call) => void turns.push(call), after },
    machine,
  });
  const endTurn = (): void => {
    for (const call of turns.splice(0)) call();
  };
  const read = (to: number): unknown[] =>
    handed
      .flat()
      .filter((message) => message.to === to)
      .flatMap(({ bytes }) => codec.decodeAll(bytes))
      .map((decoded) => ("value" in decoded ? decoded.value : decoded.rejection.code));
  return { outbox, endTurn, handed, read, machine, timers };
}

test("messages to one node in a turn form one batch, and all batches are sent at once", () => {
  const { outbox, endTurn, handed, read } = makeOutbox();
  for (const sequence of [1, 2, 3]) for (const to of [2, 3]) outbox.send(to, commit(sequence));
  outbox.send(2, commit(4));
  assert.equal(handed.length, 0);
  endTurn();
  assert.deepEqual(
    handed.map((messages) => messages.map(({ to }) => to)),
    [[2, 3]],
  );
  assert.deepEqual(read(2), [1, 2, 3, 4].map(commit));
  assert.deepEqual(read(3), [1, 2, 3].map(commit));
  outbox.send(3, commit(5));
  endTurn();
  assert.deepEqual(read(3).at(-1), commit(5));
});

test("a flush sends before the end of the turn, and only once", () => {
  const { outbox, endTurn, handed } = makeOutbox();
  outbox.flush();
  outbox.send(2, commit(1));
  outbox.flush();
  endTurn();
  assert.equal(handed.length, 1);
});

test("long messages keep their order and do not make long batches", () => {
  const { outbox, endTurn, handed, read } = makeOutbox();
  const messages = Array.from({ length: 1_200 }, (_, at) => (at % 2 === 0 ? commit(at) : large("x")));
  for (const message of messages) outbox.send(2, message);
  endTurn();
  assert.deepEqual(read(2), messages);
  assert.ok((handed[0]?.length ?? 0) > 1);
  assert.ok(handed[0]?.every(({ bytes }) => bytes.length < 70_000));
});

test("an invalid message in a batch is rejected alone; an invalid batch is rejected entirely", () => {
  const codec = createMessageCodec();
  const kinds = (bytes: Uint8Array) =>
    codec.decodeAll(bytes).map((decoded) => ("value" in decoded ? decoded.value.type : decoded.rejection.code));
  const good = codec.encode(commit(1));
  assert.deepEqual(kinds(bundle([good, Uint8Array.of(0xf6), good])), ["commit", "unknown-type", "commit"]);
  assert.deepEqual(kinds(Uint8Array.of(0x81, 0x01)), ["not-plain"]);
  assert.deepEqual(kinds(Uint8Array.of(0x82, 0x81, 0x81)), ["too-deep"]);
  assert.deepEqual(kinds(bundle([bundle([good, good]), good])), ["unknown-type", "commit"]);
  assert.deepEqual(kinds(Uint8Array.of(0x9a, 0xff, 0xff, 0xff, 0xff)), ["truncated"]);
});

test("long batches are compressed", () => {
  const { outbox, endTurn, handed, read } = makeOutbox();
  const messages = Array.from({ length: 20 }, () => large("x"));
  for (const message of messages) for (const to of [2, 3]) outbox.send(to, message);
  endTurn();
  assert.deepEqual([read(2), read(3)], [messages, messages]);
  assert.deepEqual(
    handed[0]?.map(({ bytes }) => bytes.length < 1_000),
    [true, true],
  );
});

test("a batch that is corrupt, compressed twice, or too large when decompressed is rejected", () => {
  const codec = createMessageCodec();
  const codes = (bytes: Uint8Array) => codec.decodeAll(bytes).map((one) => "rejection" in one && one.rejection.code);
  const deflated = (bytes: Uint8Array) => encodeCbor(deflateRawSync(bytes, { level: 1 }));
  assert.deepEqual(codes(encodeCbor(Uint8Array.of(0xff, 0xff))), ["invalid"]);
  assert.deepEqual(codes(deflated(deflated(codec.encode(commit(1))))), ["unknown-type"]);
  assert.deepEqual(codes(deflated(new Uint8Array(129 * 1024 * 1024))), ["too-large"]);
});

test("under load, operation messages are held for batching, or until any other message is sent", () => {
  const { outbox, endTurn, read, machine, timers } = makeOutbox();
  const noted = (callId: number): Message => ({ type: "operation-noted", callId });
  const sentAfter = (message: Message): number => {
    outbox.send(2, message);
    endTurn();
    return read(2).length;
  };
  assert.equal(sentAfter(noted(1)), 1);
  machine.isCrowded = true;
  assert.deepEqual([noted(2), noted(3), commit(1), noted(4)].map(sentAfter), [1, 1, 4, 4]);
  for (const call of timers) call();
  assert.deepEqual(read(2), [noted(1), noted(2), noted(3), commit(1), noted(4)]);
});

test("the first result of a turn leaves at once, with what precedes it, except under load", () => {
  const { outbox, endTurn, handed, machine } = makeOutbox();
  const handedAfter = (type: string): number => {
    outbox.send(2, { type });
    return handed.length;
  };
  assert.deepEqual(["operation", "operation-result", "operation-result"].map(handedAfter), [0, 1, 1]);
  endTurn();
  assert.deepEqual([handed.length, handedAfter("operation-result")], [2, 3]);
  endTurn();
  machine.isCrowded = true;
  assert.equal(handedAfter("operation-result"), 3);
});
