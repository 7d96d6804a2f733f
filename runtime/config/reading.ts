// Evaluates a configuration file in the sandbox. The result must be deterministic, so clocks, timers and randomness are
// removed.

const NONDETERMINISTIC_GLOBALS = [
  ...[
    "Date",
    "performance",
    "crypto",
    "Temporal",
    "Intl",
    "WeakRef",
    "FinalizationRegistry",
    "SharedArrayBuffer",
    "Atomics",
  ],
  ...["setTimeout", "setInterval", "setImmediate", "queueMicrotask"],
];

function refuse(name: string): never {
  throw new Error(`${name} is not available in a configuration, which must be deterministic`);
}

function removeNondeterminism(): void {
  for (const name of NONDETERMINISTIC_GLOBALS) {
    Reflect.defineProperty(globalThis, name, { get: () => refuse(name), configurable: true });
  }
  Math.random = () => refuse("Math.random");
}

/** The file's default export as JSON (deflated and in base64 when long), or its error with a stack trace. */
export type ConfigurationResult =
  | { readonly text: string }
  | { readonly packed: string }
  | { readonly problem: string; readonly stack: string };

/** A longer result is compressed, because messages from the sandbox are limited in size. */
const MAX_PLAIN_CHARACTERS = 100_000;
/** Safely below the engine's limit for the arguments of one call. */
const MAXIMUM_ARGUMENTS = 8_192;

async function pack(text: string): Promise<ConfigurationResult> {
  const reader = new Blob([text]).stream().pipeThrough(new CompressionStream("deflate")).getReader();
  let binary = "";
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    for (let at = 0; at < part.value.length; at += MAXIMUM_ARGUMENTS)
      binary += String.fromCharCode(...part.value.subarray(at, at + MAXIMUM_ARGUMENTS));
  }
  return { packed: btoa(binary) };
}

export default async function readConfiguration(
  load: () => Promise<{ readonly default?: unknown }>,
  site: object,
): Promise<ConfigurationResult> {
  removeNondeterminism();
  try {
    const exported = (await load()).default;
    const text = JSON.stringify(typeof exported === "function" ? exported(site) : exported) ?? "null";
    return text.length > MAX_PLAIN_CHARACTERS ? await pack(text) : { text };
  } catch (error) {
    if (!(error instanceof Error)) return { problem: String(error), stack: "" };
    return { problem: error.message === "" ? error.name : error.message, stack: error.stack ?? "" };
  }
}
