// Describes the runtime that loads it: globals, built-ins and their behaviour. `candidates.json` comes from the test.

import candidates from "./candidates.json";

const hex = (bytes) => Buffer.from(bytes).toString("hex");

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
};

async function outcomes(entries) {
  const lines = [];
  for (const [name, work] of entries) lines.push(`${name}: ${await outcomeOf(work)}`);
  return lines;
}

const spec = {
  globals: Object.getOwnPropertyNames(globalThis).filter((name) => globalThis[name] !== undefined),
  builtIns: builtIns(),
  behaviour: await outcomes(Object.entries(BEHAVIOUR)),
};

export default { kind: "survey", api: 1, spec };
