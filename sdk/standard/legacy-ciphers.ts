// `node:crypto` with the ciphers of SNMPv3 that Deno lacks: AES in CFB mode, and single DES. The bundler substitutes it
// in a plugin that names one of them.

import { Buffer } from "node:buffer";
import crypto, { type BinaryLike, type CipherKey } from "node:crypto";
import { Transform, type TransformCallback } from "node:stream";
import { StringDecoder } from "node:string_decoder";

const BLOCK_BYTES = 16;
const DES_KEY_BYTES = 8;
const ADDED = ["aes-128-cfb", "aes-192-cfb", "aes-256-cfb", "des-cbc"];

function bytesOf(value: CipherKey, encoding?: BufferEncoding): Buffer {
  if (typeof value === "string") return Buffer.from(value, encoding);
  if (!ArrayBuffer.isView(value)) return value.export();
  return Buffer.from(new Uint8Array(value.buffer, value.byteOffset, value.byteLength));
}

function invalid(code: string, message: string): Error {
  return Object.assign(new RangeError(message), { code });
}

function keyOf(key: CipherKey, bytes: number): Buffer {
  const given = bytesOf(key);
  if (given.length !== bytes) throw invalid("ERR_CRYPTO_INVALID_KEYLEN", "Invalid key length");
  return given;
}

/**
 * CFB with 128-bit segments (NIST SP 800-38A): the data is combined with the encryption of the previous block of
 * ciphertext.
 */
class FeedbackCipher extends Transform {
  readonly #block: crypto.Cipher;
  readonly #decrypts: boolean;
  /** The last block of ciphertext. The current block overwrites it byte by byte. */
  readonly #feedback: Buffer;
  #keyStream: Buffer = Buffer.alloc(0);
  #position = 0;
  #decoder: StringDecoder | undefined;

  constructor(algorithm: string, key: CipherKey, iv: BinaryLike | null, decrypts: boolean) {
    super();
    const bits = Number(algorithm.split("-")[1]);
    this.#block = crypto.createCipheriv(`aes-${bits}-ecb`, keyOf(key, bits / 8), null).setAutoPadding(false);
    this.#decrypts = decrypts;
    this.#feedback = bytesOf(iv ?? "");
    if (this.#feedback.length !== BLOCK_BYTES) throw invalid("ERR_CRYPTO_INVALID_IV", "Invalid initialization vector");
  }

  update(data: BinaryLike, inputEncoding?: BufferEncoding, outputEncoding?: BufferEncoding): Buffer | string {
    const bytes = bytesOf(data, inputEncoding);
    for (const [at, input] of bytes.entries()) {
      if (this.#position === 0) this.#keyStream = this.#block.update(this.#feedback);
      const output = input ^ this.#keyStream.readUInt8(this.#position);
      bytes[at] = output;
      this.#feedback[this.#position] = this.#decrypts ? input : output;
      this.#position = (this.#position + 1) % BLOCK_BYTES;
    }

    if (outputEncoding === undefined) return bytes;
    this.#decoder ??= new StringDecoder(outputEncoding);
    return this.#decoder.write(bytes);
  }

  final(outputEncoding?: BufferEncoding): Buffer | string {
    return outputEncoding === undefined ? Buffer.alloc(0) : (this.#decoder?.end() ?? "");
  }

  /** This mode has no padding. */
  setAutoPadding(): this {
    return this;
  }

  override _transform(chunk: Buffer, _encoding: BufferEncoding, done: TransformCallback): void {
    done(null, this.update(chunk));
  }
}

function withLegacyCiphers(create: typeof crypto.createCipheriv | typeof crypto.createDecipheriv, decrypts: boolean) {
  return (written: string, key: CipherKey, iv: BinaryLike | null, options?: object): object => {
    const algorithm = String(written).toLowerCase();
    if (!ADDED.includes(algorithm)) return create(written, key, iv, options);
    if (algorithm !== "des-cbc") return new FeedbackCipher(algorithm, key, iv, decrypts);

    // Triple DES with one key is single DES.
    const single = keyOf(key, DES_KEY_BYTES);
    return create("des-ede3-cbc", Buffer.concat([single, single, single]), iv, options);
  };
}

export const createCipheriv = withLegacyCiphers(crypto.createCipheriv, false);
export const createDecipheriv = withLegacyCiphers(crypto.createDecipheriv, true);

export function getCiphers(): string[] {
  return [...new Set([...crypto.getCiphers(), ...ADDED])].sort();
}

export * from "node:crypto";
export default Object.defineProperties(
  {},
  {
    ...Object.getOwnPropertyDescriptors(crypto),
    ...Object.getOwnPropertyDescriptors({ createCipheriv, createDecipheriv, getCiphers }),
  },
);
