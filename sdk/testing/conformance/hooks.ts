// Registers the module hooks that load a plugin as a node does. They hold the real bundler, so they are a program of the release, found by its path.

import { register } from "node:module";

/** Which files the hooks replace by their bundles, besides those that are imported with BUNDLE_QUERY. */
export interface HookSettings {
  /** Every file that defines a plugin. */
  readonly everyPlugin?: boolean;
  /** This one, a real path. */
  readonly file?: string;
}

/** In the query of an import: it asks for the bundle. Each value gives a module with variables of its own. */
export const BUNDLE_QUERY = "systole-bundle";

/** The author's frames come after those of the kit and of the standard APIs. */
const STACK_FRAMES = 40;

/** Marks a process that has the hooks, for every copy of the kit in it. */
const REGISTERED = Symbol.for("systole.conformance.hooks");

const HOOKS = import.meta.url.endsWith(".ts") ? "../../../runtime/plugin-host/kit/hooks.ts" : "./kit-hooks.mjs";

export function registerHooks(settings: HookSettings): void {
  process.setSourceMapsEnabled(true);
  Error.stackTraceLimit = Math.max(Error.stackTraceLimit, STACK_FRAMES);
  register(HOOKS, import.meta.url, { data: settings });
  Reflect.set(globalThis, REGISTERED, true);
}

/** Makes BUNDLE_QUERY work. */
export function requireHooks(): void {
  if (!(REGISTERED in globalThis)) registerHooks({});
}
