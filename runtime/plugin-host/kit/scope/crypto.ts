// Gives a plugin under test a node:crypto and a WebCrypto with exactly the algorithms of the sandbox. No list is kept:
// the first use of each algorithm is tried in the mirror, which is a process of the sandbox's Deno (../mirror/main.ts).
//
// Node.js still does the work where it can, so that keys and streams are the objects that the test knows.

import nodeCrypto from "node:crypto";
import { type Mirror, NotCopyable } from "../mirror/client.ts";

/**
 * The functions that take the name of an algorithm, with its position. Those with a callback have the same arguments as
 * their `Sync` form.
 */
const ALGORITHM_POSITIONS: Readonly<Record<string, number>> = {
  createCipheriv: 0,
  createDecipheriv: 0,
  createDiffieHellmanGroup: 0,
  createECDH: 0,
  createHash: 0,
  createHmac: 0,
  createSign: 0,
  createVerify: 0,
  generateKeyPair: 0,
  generateKeyPairSync: 0,
  getDiffieHellman: 0,
  hash: 0,
  hkdf: 0,
  hkdfSync: 0,
  pbkdf2: 4,
  pbkdf2Sync: 4,
  sign: 0,
  verify: 0,
};

const LISTS = ["getCiphers", "getCurves", "getHashes"];

/**
 * The methods of SubtleCrypto that need no key, with the position of their algorithm. Every key comes from one of them.
 */
const SUBTLE_POSITIONS: Readonly<Record<string, number>> = { digest: 0, generateKey: 0, importKey: 2 };

/** The uses that have worked in the mirror. */
const supported = new Set<string>();

function useOf(name: string, algorithm: unknown, options?: unknown): string {
  const { name: algorithmName = algorithm, hash, namedCurve = Object(options).namedCurve } = Object(algorithm);
  return JSON.stringify([name, algorithmName, hash, namedCurve]);
}

/** Wraps a function so that each new algorithm is tried in the mirror first. A proxy keeps what `promisify` reads. */
function checked(mirror: Mirror, name: string, original: () => unknown, position: number): unknown {
  const synchronous = `${name}Sync` in nodeCrypto ? `${name}Sync` : name;
  return new Proxy(original, {
    apply(_, self, args: unknown[]) {
      const use = useOf(synchronous, args[position], args[position + 1]);
      const callback = args.find((arg) => typeof arg === "function");
      const data = args.filter((arg) => arg !== callback || arg === undefined);
      const inMirror = (): unknown => mirror.call(`crypto.${synchronous}`, data);

      try {
        if (!supported.has(use)) inMirror();
        supported.add(use);
      } catch (error) {
        if (!(error instanceof NotCopyable)) throw error;
      }

      // If Node.js fails with an algorithm that works in the mirror, the mirror gives the result or the error.
      const recover = (error: unknown): unknown => {
        if (!supported.has(use)) throw error;
        return inMirror();
      };
      const finish = (error: unknown, ...results: unknown[]): void => {
        const outcome = error ? Promise.reject(error).catch((cause) => [recover(cause)]) : Promise.resolve(results);
        outcome.then(
          (values) => callback?.(null, ...values),
          (cause) => callback?.(cause),
        );
      };
      try {
        return Reflect.apply(original, self, callback === undefined ? args : [...data, finish]);
      } catch (error) {
        return callback === undefined ? recover(error) : finish(error);
      }
    },
  });
}

/** The exports of node:crypto. Those that the sandbox lacks are left out. */
export function mirroredCrypto(mirror: Mirror, webcrypto: typeof crypto): object {
  const available = new Set(Reflect.ownKeys(Object(mirror.get("crypto"))));
  const members = Object.entries(nodeCrypto).map(([name, member]): [string, unknown] => {
    const position = ALGORITHM_POSITIONS[name];
    if (LISTS.includes(name)) return [name, () => mirror.call(`crypto.${name}`, [])];
    const isChecked = position !== undefined && typeof member === "function";
    return [name, isChecked ? checked(mirror, name, Object(member), position) : member];
  });
  return {
    ...Object.fromEntries(members.filter(([name]) => available.has(name))),
    webcrypto,
    subtle: webcrypto.subtle,
  };
}

async function callSubtle(mirror: Mirror, name: string, args: readonly unknown[]): Promise<unknown> {
  const inMirror = async (): Promise<unknown> => await mirror.call(`globalThis.crypto.subtle.${name}`, args);
  const original: unknown = Reflect.get(crypto.subtle, name);
  if (typeof original !== "function" || args.some((arg) => mirror.owns(arg))) return await inMirror();

  const position = SUBTLE_POSITIONS[name];
  if (position === undefined) return await Reflect.apply(original, crypto.subtle, args);
  const use = useOf(name, args[position]);
  if (!supported.has(use)) await inMirror();
  supported.add(use);
  return await Reflect.apply(original, crypto.subtle, args).catch(inMirror);
}

/** The global `crypto`. */
export function mirroredWebCrypto(mirror: Mirror): typeof crypto {
  const subtle = new Proxy(crypto.subtle, {
    get(target, name) {
      if (typeof name !== "string" || name in Object.prototype) return Reflect.get(target, name);
      const exists = name in target || name in Object(mirror.get("globalThis.crypto.subtle"));
      return exists ? (...args: unknown[]) => callSubtle(mirror, name, args) : undefined;
    },
  });
  return new Proxy(crypto, {
    get(target, name) {
      const member: unknown = name === "subtle" ? subtle : Reflect.get(target, name);
      return typeof member === "function" && name !== "constructor" ? member.bind(target) : member;
    },
  });
}
