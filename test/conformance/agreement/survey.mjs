// Describes the runtime that loads it: globals, built-ins and their behaviour, and algorithms. `candidates.json` comes
// from the test.

import crypto from "node:crypto";
import candidates from "./candidates.json";

const hex = (bytes) => Buffer.from(bytes).toString("hex");
const bytesOf = (length) => Buffer.from(Array.from({ length }, (_, at) => at));

/** The result as JSON, or the name of the error. */
async function outcomeOf(work) {
  try {
    return JSON.stringify(await work(), (_, value) =>
      value instanceof Set || value instanceof Map ? [...value] : value,
    );
  } catch (error) {
    return `throws ${error.name}`;
  }
}

/** The inherited members count too: it does not matter where in the chain a method is. */
function membersOf(path, owner) {
  const names = [];
  const roots = [null, Object.prototype, Function.prototype].filter((root) => root !== owner);
  for (let at = owner; !roots.includes(at); at = Object.getPrototypeOf(at))
    names.push(...Object.getOwnPropertyNames(at));
  const hidden = ["arguments", "caller", "constructor", "length", "name", "prototype", "prepareStackTrace"];
  return names.filter((name) => !hidden.includes(name)).map((name) => `${path}.${name}`);
}

function builtIns() {
  const present = candidates.language.filter((name) => name !== "globalThis" && globalThis[name] instanceof Object);
  return present.flatMap((name) => {
    const { prototype } = globalThis[name];
    return [...membersOf(name, globalThis[name]), ...(prototype ? membersOf(`${name}.prototype`, prototype) : [])];
  });
}

function* counting(log = []) {
  try {
    for (let value = 1; value < 6; value += 1) yield value;
  } finally {
    log.push("closed");
  }
}

const [abc, cb] = [new Set("abc"), new Set("cb")];

const BEHAVIOUR = {
  fromAsync: () => Array.fromAsync([Promise.resolve(1), 2], async (value, index) => value + index),
  groupBy: () => [Object.groupBy([1, 2, 3], (n) => n % 2), Map.groupBy("abc", (_, at) => at > 0)],
  withResolvers() {
    const { promise, resolve } = Promise.withResolvers();
    resolve(5);
    return promise;
  },
  try: () => Promise.try(JSON.parse, "{"),
  isError: () => [new TypeError(), { name: "Error" }].map(Error.isError),
  sets: () => ["union", "intersection", "difference", "symmetricDifference"].map((name) => abc[name](new Set("dc"))),
  subsets: () => [abc.intersection(cb), cb.isSubsetOf(abc), cb.isSupersetOf(abc), cb.isDisjointFrom(new Map())],
  getOrInsert: () => [new Map([[1, 2]]).getOrInsert(1, 3), new WeakMap().getOrInsertComputed(abc, (key) => key.size)],
  helpers: () =>
    counting()
      .drop(1)
      .filter((n) => n !== 3)
      .map((n, at) => n * at)
      .flatMap((n) => [n, n])
      .take(5)
      .toArray(),
  searches: () => [counting().find((n) => n > 2), counting().some((n) => n > 9), counting().every((n) => n < 9)],
  reduce: () => [counting().reduce((a, b) => a + b), [...Iterator.concat([1], abc)], Iterator.from([7]).next()],
  closing(log = []) {
    counting(log).take(1).forEach(Boolean);
    return [log, counting() instanceof Iterator];
  },
  transfer(buffer = new Uint8Array([1, 2]).buffer) {
    return [buffer.detached, hex(buffer.transfer(3)), buffer.detached];
  },
  encodings: () => [new Uint8Array([255, 254]).toBase64({ alphabet: "base64url" }), hex(Uint8Array.fromHex("0aff"))],
  badHex: () => Uint8Array.fromHex("xy"),
  setFrom: (bytes = new Uint8Array(4)) => [bytes.setFromBase64("AQIDBAUG"), bytes.toHex()],
  numbers: () => [Math.sumPrecise([1e20, 0.1, -1e20]), Math.f16round(5.05), RegExp.escape("a.b-c")],
  async disposal(log = []) {
    const stack = new AsyncDisposableStack();
    stack.use({ [Symbol.dispose]: () => log.push("used") });
    stack.adopt("adopted", (value) => log.push(value));
    await stack.move().disposeAsync();
    return [log, stack.disposed];
  },
  suppression() {
    const stack = new DisposableStack();
    stack.defer(() => JSON.parse("{"));
    stack.defer(() => new Array(-1));
    try {
      return stack.dispose();
    } catch ({ name, error, suppressed }) {
      return [name, error.name, suppressed.name];
    }
  },
  pattern(pattern = new URLPattern({ pathname: "/vms/:id" })) {
    return [
      pattern.exec("http://a/vms/7").pathname.groups,
      pattern.test(new URL("http://a/b")),
      pattern instanceof URLPattern,
    ];
  },
  badPattern: () => new URLPattern("("),
  temporal: () => [
    `${Temporal.PlainDate.from("2024-02-28").add({ days: 2 })}`,
    Temporal.Instant.from("2024-01-01T00:00Z").until(new Date(0).toTemporalInstant()).total("hours"),
    Temporal.Now.instant().epochNanoseconds > 0n,
    Temporal.Now.zonedDateTimeISO("UTC").timeZoneId,
    Temporal.Duration.from({ seconds: 3 }),
  ],
  duration: () => new Intl.DurationFormat("en", { style: "long" }).format({ minutes: 2 }),
};

/** With the first sizes of key and IV that the cipher accepts. */
function encrypt(name) {
  const options = /ccm|ocb|poly/i.test(name) ? { authTagLength: 16 } : undefined;
  const keyLengths = /192|ede3/.test(name) ? [24] : /128/.test(name) ? [16] : [32];
  for (const [key, iv] of keyLengths.flatMap((length) => [16, 12, 8, 4, 0].map((size) => [length, size]))) {
    try {
      return hex(crypto.createCipheriv(name, bytesOf(key), iv === 0 ? null : bytesOf(iv), options).update(bytesOf(32)));
    } catch {}
  }
  return "unsupported";
}

async function generateKey(name, namedCurve) {
  const rsa = { modulusLength: 1024, publicExponent: new Uint8Array([1, 0, 1]) };
  for (const usage of ["sign", "decrypt", "wrapKey", "deriveBits", "decapsulateBits"]) {
    const algorithm = { name, namedCurve, hash: "SHA-256", length: 256, ...rsa };
    const key = await globalThis.crypto.subtle.generateKey(algorithm, true, [usage]).catch(() => undefined);
    if (key !== undefined) return (key.privateKey ?? key).type;
  }
  return "unsupported";
}

const namesOf = (listed, more) => [...new Set([...listed, ...more])].sort();
const derive = (hash) =>
  new Promise((resolve, reject) =>
    crypto.pbkdf2("a", "b", 1, 8, hash, (error, key) => (error ? reject(error) : resolve(key))),
  );

function* algorithms() {
  const { subtle } = crypto.webcrypto;
  for (const list of ["getCiphers", "getCurves", "getHashes"]) yield [list, () => crypto[list]()];
  for (const name of namesOf(crypto.getCiphers(), candidates.ciphers)) yield [`cipher ${name}`, () => encrypt(name)];
  for (const name of namesOf(crypto.getHashes(), [...candidates.hashes, "SHA256", "SHA-256"])) {
    yield [
      `hash ${name}`,
      () =>
        crypto
          .createHash(name, { outputLength: /shake/i.test(name) ? 8 : undefined })
          .update("a")
          .digest("hex"),
    ];
    yield [`hmac ${name}`, () => crypto.createHmac(name, crypto.createSecretKey(bytesOf(8))).digest("hex")];
    yield [`pbkdf2 ${name}`, () => derive(name).then(hex)];
    yield [`hkdf ${name}`, () => hex(crypto.hkdfSync(name, "a", "b", "c", 8))];
  }
  for (const namedCurve of namesOf(crypto.getCurves(), candidates.curves)) {
    yield [`ecdh ${namedCurve}`, () => crypto.createECDH(namedCurve).generateKeys().length];
    yield [`key ${namedCurve}`, () => crypto.generateKeyPairSync("ec", { namedCurve }).publicKey.type];
  }
  for (const type of candidates.keyTypes)
    yield [`key ${type}`, () => crypto.generateKeyPairSync(type, { modulusLength: 1024 }).publicKey.asymmetricKeyType];
  for (const name of candidates.digests)
    yield [`subtle ${name}`, () => subtle.digest({ name, outputLength: 256, length: 256 }, bytesOf(1)).then(hex)];
  for (const [name, curve] of candidates.keyAlgorithms)
    yield [`subtle ${name} ${curve}`, () => generateKey(name, curve)];
  yield [
    "subtle round trip",
    async (algorithm = { name: "ChaCha20-Poly1305", iv: bytesOf(12) }) => {
      const key = await subtle.importKey("raw-secret", bytesOf(32), algorithm.name, false, ["encrypt"]);
      return hex(await subtle.encrypt(algorithm, key, bytesOf(4)));
    },
  ];
}

async function outcomes(entries) {
  const lines = [];
  for (const [name, work] of entries) lines.push(`${name}: ${await outcomeOf(work)}`);
  return lines;
}

const spec = {
  globals: Object.getOwnPropertyNames(globalThis).filter((name) => globalThis[name] !== undefined),
  builtIns: builtIns(),
  behaviour: await outcomes(Object.entries(BEHAVIOUR)),
  cryptoExports: Object.keys(crypto),
  algorithms: await outcomes(algorithms()),
};

export default { kind: "survey", api: 1, spec };
