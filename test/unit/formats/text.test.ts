// Decoding of input files: encodings, compression and format detection.

import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { foreignFile } from "../../../runtime/formats/foreign.ts";
import { parseJson, readJson } from "../../../runtime/formats/json.ts";
import { readText, TextError } from "../../../runtime/formats/text.ts";

const MAX_BYTES = 4 * 1024 * 1024;
const XML = '<cib note="größer"/>';
const declared = (encoding: string): string => `<?xml version="1.0" encoding="${encoding}"?>${XML}`;
/** `<cib/>` and a newline, compressed with bzip2. */
const BZIP2 = "425a68393141592653594521d0f10000015900001000008005182020002218021804cab2e1772453850904521d0f10";

const bytes = (text: string, encoding: BufferEncoding = "utf8"): Buffer => Buffer.from(text, encoding);
const swapped = (text: string): Buffer => bytes(text, "utf16le").swap16();

const refused = (input: Uint8Array, code: string, message: RegExp): void => {
  assert.throws(
    () => readText(input, MAX_BYTES),
    (error) => error instanceof TextError && error.code === code && message.test(error.message),
  );
};

test("UTF-8 is read, with or without a byte order mark", () => {
  for (const input of [bytes(XML), bytes(`\uFEFF${XML}`), gzipSync(XML)]) assert.equal(readText(input, MAX_BYTES), XML);
});

test("another encoding is refused, with a remedy", () => {
  const inputs = [
    bytes(`\uFEFF${XML}`, "utf16le"),
    swapped(`\uFEFF${XML}`),
    bytes("<cib/>", "utf16le"),
    bytes(XML, "latin1"),
    bytes(declared("ISO-8859-1"), "latin1"),
  ];
  for (const input of inputs) refused(input, "not-utf8", /is not UTF-8 text\..* UTF-16 or Windows-1252.*iconv/);
});

test("compressed files are decompressed, up to a limit", () => {
  assert.equal(readText(Buffer.from(BZIP2, "hex"), MAX_BYTES), "<cib/>\n");
  refused(gzipSync(Buffer.alloc(MAX_BYTES + 1)), "too-large", /more than \d+ bytes when decompressed/);
  refused(gzipSync(XML).subarray(0, 20), "packed-unreadable", /corrupt/);
  refused(Buffer.from(BZIP2, "hex").fill(0, 20, 30), "packed-unreadable", /corrupt/);
  refused(Uint8Array.of(0xfd, 0x37, 0x7a, 0x58, 0x5a, 0), "not-utf8", /decompress it/);
});

test("a JSON error is reported with its position, and quotes nothing", () => {
  const cases: Readonly<Record<string, RegExp>> = {
    '{\n "a": 1,\n}': /^line 3, column 1: /,
    '{\r\n "a": 1\r\n "b": 2}': /^line 3, column 2: /,
    '{"a": 1 // one\n}': /^line 1, column 9: /,
    "{'a': 1}": /^line 1, column 2: /,
    '{\n"password": hunter2\n}': /^line 2, column 13: (?!.*hunter)/,
    "": /^it is empty$/,
  };
  for (const [text, message] of Object.entries(cases)) assert.throws(() => parseJson(text), { message });
  assert.deepEqual(readJson(bytes('\uFEFF{"a": 1}\r\n'), MAX_BYTES), { a: 1 });
});

test("files of other programs are identified, with a hint on how to get the CIB", () => {
  const files: readonly (readonly [string, RegExp])[] = [
    ["node 1: alice\nprimitive web apache\n", /crmsh.*crm configure show xml/],
    ["# saved today\n\nprimitive web apache\n", /crmsh/],
    ["totem {\n version: 2\n}\n", /corosync\.conf.*cibadmin --query/],
    ['{"primitives": []}', /pcs cluster cib/],
    ['{"cluster": "x", "keyFile": "k"}', /systole node --check/],
    ["Cluster Name: shop\nCorosync Nodes:\n", /pcs cluster cib/],
    ["Cluster Summary:\n  * Stack: corosync\n", /the status of a cluster/],
  ];
  for (const [text, hint] of files) assert.match(foreignFile(text) ?? "", hint);
  assert.equal(foreignFile("<cib>"), undefined);
  assert.equal(foreignFile("hello"), undefined);
});
