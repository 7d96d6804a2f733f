// The settings of `$`, such as `$.cwd`: those of a module's top level, of one call, and of one `within` block. None
// outlives its scope.

import { AsyncLocalStorage } from "node:async_hooks";
import type { CommandOptions } from "../../dollar.ts";
import { findCall } from "../call.ts";
import { unsupported } from "../errors.ts";

/** The documented options, and zx's others that apply to plugins. */
export interface Settings extends CommandOptions {
  stdio?: unknown;
  killSignal?: string | undefined;
}

const SUPPORTED = new Set(
  "cwd env user input nothrow timeout timeoutSignal killSignal signal ac verbose quiet halt stdio delimiter".split(" "),
);

const ofModule: Settings = { env: {}, nothrow: false, verbose: false, quiet: false };
const ofOwner = new WeakMap<object, Settings>();
const ofBlock = new AsyncLocalStorage<{ readonly owner: object | undefined; readonly settings: Settings }>();

function copy(settings: Settings): Settings {
  return { ...settings, env: { ...settings.env } };
}

/** The current settings. `context`: their owner if no call is bound, as in a plain test. */
export function currentSettings(context?: object): Settings {
  const call = findCall();
  const block = ofBlock.getStore();
  if (block !== undefined && block.owner === call) return block.settings;
  const owner = call ?? context;
  if (owner === undefined) return ofModule;
  const settings = ofOwner.get(owner) ?? copy(ofModule);
  ofOwner.set(owner, settings);
  return settings;
}

/** Runs `work` with a copy of the settings. */
export function within<Result>(work: () => Result): Result {
  return ofBlock.run({ owner: findCall(), settings: copy(currentSettings()) }, work);
}

export function synchronousCommands(): Error {
  return unsupported("$.sync", "Use await $`...`.");
}

/**
 * Whether to store a setting. False for a value that changes nothing, such as `shell: true`. Throws for a setting that
 * cannot be honoured, rather than ignore it.
 */
export function isEffective(name: string, value: unknown): boolean {
  if (SUPPORTED.has(name)) return true;
  if (value === undefined || value === false) return false;
  if (name === "shell" && (value === true || /(?:^|\/)bash$/.test(String(value)))) return false;
  if (name === "sync") throw synchronousCommands();
  throw unsupported(`The zx option "${name}"`, `These are: ${[...SUPPORTED].join(", ")}.`);
}
