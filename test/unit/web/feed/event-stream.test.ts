// Tests the stream of server-sent events that carries the console's feed, and the limit of its backlog.

import assert from "node:assert/strict";
import { test } from "node:test";
import { eventStream, MAX_BACKLOG_BYTES } from "../../../../runtime/web/feed/event-stream.ts";

function open() {
  const listeners = new Set<(json: string) => void>();
  const reader = eventStream((listener) => {
    listener("0");
    listeners.add(listener);
    return () => listeners.delete(listener);
  }).getReader();
  const send = (json: string) => {
    for (const listener of listeners) listener(json);
  };
  const read = async () => {
    const { value } = await reader.read();
    return value && Buffer.from(value).toString();
  };
  return { listeners, reader, send, read };
}

test("it subscribes from the first read until it is cancelled, and delivers in order", async () => {
  const { listeners, reader, send, read } = open();
  assert.equal(listeners.size, 0);
  assert.equal(await read(), "data: 0\n\n");
  send("1");
  send("2");
  assert.equal(await read(), "data: 1\n\ndata: 2\n\n");
  await reader.cancel();
  assert.equal(listeners.size, 0);
});

test("a page that keeps up may receive any amount; one that does not is disconnected", async () => {
  const { listeners, send, read } = open();
  await read();
  const large = "1".repeat(MAX_BACKLOG_BYTES / 2);
  for (let count = 0; count < 4; count += 1) {
    send(large);
    assert.ok(await read());
  }
  for (let count = 0; count < 3; count += 1) send(large);
  assert.equal(listeners.size, 0);
  assert.equal(await read(), undefined);
});
