// Registers the module hooks that load a plugin as a node does. They contain the real bundler, so they ship as a
// separate program.

import Module from "node:module";

/** Selects the files that are replaced by their bundles, besides those imported with BUNDLE_QUERY. */
export interface HookSettings {
  /** Every file that defines a plugin. */
  readonly everyPlugin?: boolean;
  /** The real path of one file. */
  readonly file?: string;
}

/** Import query that requests the bundle. Each value gives a fresh module instance. */
export const BUNDLE_QUERY = "systole-bundle";

/**
 * The depth of stack traces. It must reach the plugin's frames, which come after those of the kit and the standard
 * APIs.
 */
const STACK_FRAMES = 40;

/** Marks a process that has the hooks, across all copies of the kit. */
const REGISTERED = Symbol.for("systole.conformance.hooks");

const HOOKS = import.meta.url.endsWith(".ts") ? "../../../runtime/plugin-host/kit/hooks.ts" : "./kit-hooks.mjs";

/**
 * For each plugin, a function that loads a fresh instance of its bundle. Used in Deno, in place of the module hooks.
 */
export const bundleLoaders = new WeakMap<object, () => Promise<unknown>>();

export function extendStackTraces(): void {
  Error.stackTraceLimit = Math.max(Error.stackTraceLimit, STACK_FRAMES);
}

export function registerHooks(settings: HookSettings): void {
  process.setSourceMapsEnabled(true);
  extendStackTraces();
  // Deno lacks this function, so a named import would fail there.
  Module.register(HOOKS, import.meta.url, { data: settings });
  Reflect.set(globalThis, REGISTERED, true);
}

/** Enables BUNDLE_QUERY. */
export function requireHooks(): void {
  if (!(REGISTERED in globalThis)) registerHooks({});
}
