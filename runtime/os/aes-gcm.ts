// AES-256-GCM through the OpenSSL of Node.js, which exports it for native modules. `node:crypto` creates a stream and a
// context for each message, which was a quarter of an idle network thread's CPU time. Here a thread has one context.
//
// Source: EVP_EncryptInit(3), "AEAD Interface".

import { assert } from "../kernel/assert.ts";
import { nativeCalls } from "./native-module.ts";

const KEY_BYTES = 32;
export const NONCE_BYTES = 12;
export const TAG_BYTES = 16;

// openssl/evp.h.
const GET_TAG = 0x10;
const SET_TAG = 0x11;
const DECRYPT = 0;
const ENCRYPT = 1;

type Bytes = Uint8Array | null;

interface OpenSsl {
  readonly context: unknown;
  readonly init: (context: unknown, cipher: unknown, engine: null, key: Bytes, nonce: Bytes, way: number) => number;
  readonly update: (context: unknown, output: Bytes, written: Int32Array, input: Uint8Array, size: number) => number;
  readonly final: (context: unknown, output: Uint8Array, written: Int32Array) => number;
  readonly control: (context: unknown, command: number, size: number, tag: Uint8Array) => number;
  readonly clearErrors: () => void;
}

const library = nativeCalls((koffi): OpenSsl => {
  const c = koffi.load(null);
  const ssl: OpenSsl = {
    context: c.func("void *EVP_CIPHER_CTX_new()")(),
    init: c.func("int EVP_CipherInit_ex(void *, void *, void *, const uint8_t *, const uint8_t *, int)"),
    update: c.func("int EVP_CipherUpdate(void *, uint8_t *, int *, const uint8_t *, int)"),
    final: c.func("int EVP_CipherFinal_ex(void *, uint8_t *, int *)"),
    control: c.func("int EVP_CIPHER_CTX_ctrl(void *, int, int, uint8_t *)"),
    clearErrors: c.func("void ERR_clear_error()"),
  };
  const cipher: unknown = c.func("void *EVP_aes_256_gcm()")();
  assert(ssl.context !== null && ssl.init(ssl.context, cipher, null, null, null, ENCRYPT) === 1, "OpenSSL has AES-GCM");
  return ssl;
});

/** Receives the lengths that OpenSSL reports. GCM writes as many bytes as it reads. */
const written = new Int32Array(new ArrayBuffer(4));

export interface GcmMessage {
  readonly key: Uint8Array;
  readonly nonce: Uint8Array;
  /** Authenticated, but not encrypted. */
  readonly header: Uint8Array;
  readonly input: Uint8Array;
  /** As long as `input`. */
  readonly output: Uint8Array;
  readonly tag: Uint8Array;
}

function transform(ssl: OpenSsl, way: number, { key, nonce, header, input, output, tag }: GcmMessage): boolean {
  const hasSizes = key.length === KEY_BYTES && nonce.length === NONCE_BYTES && tag.length === TAG_BYTES;
  assert(hasSizes && output.length === input.length, "OpenSSL stays within the buffers");
  return (
    ssl.init(ssl.context, null, null, key, nonce, way) === 1 &&
    ssl.update(ssl.context, null, written, header, header.length) === 1 &&
    (input.length === 0 || ssl.update(ssl.context, output, written, input, input.length) === 1) &&
    (way === ENCRYPT || ssl.control(ssl.context, SET_TAG, TAG_BYTES, tag) === 1) &&
    ssl.final(ssl.context, tag, written) === 1
  );
}

/** Writes `output` and `tag`. */
export function encryptGcm(message: GcmMessage): void {
  const ssl = library();
  const isDone = transform(ssl, ENCRYPT, message) && ssl.control(ssl.context, GET_TAG, TAG_BYTES, message.tag) === 1;
  assert(isDone, "OpenSSL has encrypted the message");
}

/** Writes `output`, and returns whether the message is authentic. If not, `output` must not be used. */
export function decryptGcm(message: GcmMessage): boolean {
  const ssl = library();
  if (transform(ssl, DECRYPT, message)) return true;
  // Otherwise `node:crypto` could report the failure as its own.
  ssl.clearErrors();
  return false;
}
