// Compares the direct calls of OpenSSL with `node:crypto`, which nodes of 0.4.0 use.

import assert from "node:assert/strict";
import { createCipheriv } from "node:crypto";
import { test } from "node:test";
import fc from "fast-check";
import { decryptGcm, encryptGcm } from "../../../runtime/os/aes-gcm.ts";

const bytes = (minLength: number, maxLength = minLength) => fc.uint8Array({ minLength, maxLength, size: "max" });

test("a message is encrypted as by node:crypto, and decrypts only if no bit has changed", () => {
  const messages = fc.record({ key: bytes(32), nonce: bytes(12), header: bytes(44), input: bytes(0, 100) });
  const holds = fc.property(messages, fc.nat(), (message, bit) => {
    const cipher = createCipheriv("aes-256-gcm", message.key, message.nonce).setAAD(message.header);
    const expected = Buffer.concat([cipher.update(message.input), cipher.final(), cipher.getAuthTag()]);
    const [output, tag] = [Buffer.alloc(message.input.length), Buffer.alloc(16)];
    encryptGcm({ ...message, output, tag });
    assert.deepEqual(Buffer.concat([output, tag]), expected);

    const received = { ...message, input: output, output: new Uint8Array(output.length), tag };
    for (const part of [message.key, message.nonce, message.header, output, tag].filter(({ length }) => length > 0)) {
      const flip = () => part.set([(part[(bit >> 3) % part.length] ?? 0) ^ (1 << (bit % 8))], (bit >> 3) % part.length);
      flip();
      assert.equal(decryptGcm(received), false);
      flip();
    }
    assert.equal(decryptGcm(received), true);
    assert.deepEqual(received.output, message.input);
  });
  fc.assert(holds, { seed: 1, numRuns: 300 });
});
