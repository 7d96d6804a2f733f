// Snippets for Brotli, and for the ciphers that Deno lacks.

import crypto, { createCipheriv, createDecipheriv, createHash } from "node:crypto";
import { Readable } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import { promisify } from "node:util";
import zlib from "node:zlib";
import { failureOf, type Snippets } from "./snippet.ts";

const TEXT = "Text that is longer than two blocks, and ends within the next. ".repeat(3);

export const ZLIB: Snippets = {
  "Brotli as a coding of fetch": async ({ httpPort }) => (await fetch(`http://127.0.0.1:${httpPort}/brotli`)).text(),
  "Brotli in all its forms": async () => {
    const packed = zlib.brotliCompressSync(TEXT, { params: { [zlib.constants.BROTLI_PARAM_QUALITY]: 4 } });
    const streamed = Readable.from([TEXT, TEXT]).pipe(zlib.createBrotliCompress());
    return [
      `${zlib.brotliDecompressSync(packed)}`,
      `${await promisify(zlib.brotliDecompress)(await promisify(zlib.brotliCompress)(TEXT))}`,
      await text(streamed.pipe(zlib.createBrotliDecompress())),
      await failureOf(() => zlib.brotliDecompressSync(packed, { maxOutputLength: 5 })),
      await promisify(zlib.brotliDecompress)(Buffer.from(TEXT)).then(String, () => "invalid"),
    ];
  },
};

function inFeedbackMode(bits: number): Promise<unknown> {
  const [name, key, iv] = [`aes-${bits}-cfb`, Buffer.alloc(bits / 8, "key"), Buffer.alloc(16, "iv")];
  const cipher = createCipheriv(name, key, iv);
  const hex =
    cipher.update(TEXT.slice(0, 7), "utf8", "hex") + cipher.update(TEXT.slice(7), "utf8", "hex") + cipher.final("hex");
  const decipher = crypto.createDecipheriv(name, crypto.createSecretKey(key), iv).setAutoPadding(false);
  return Promise.all([
    hex,
    Buffer.concat([decipher.update(hex, "hex"), decipher.final()]).toString(),
    buffer(createDecipheriv(name, key, iv).end(TEXT)),
    failureOf(() => createCipheriv(name, key.subarray(1), iv)),
    failureOf(() => createCipheriv(name, key, iv.subarray(1))),
    crypto.getCiphers().includes(name),
  ]);
}

export const CRYPTO: Snippets = {
  "AES in CFB mode": () => Promise.all([128, 192, 256].map(inFeedbackMode)),
  "the rest of the module beside them": () => [
    createHash("sha1").update(TEXT).digest("hex"),
    crypto.randomBytes(3).length,
  ],
};
