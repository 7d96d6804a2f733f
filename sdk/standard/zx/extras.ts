// The libraries that zx includes. The bundler leaves this file out unless one of its exports is used.

import { fs as zxFs, glob as zxGlob } from "zx";
import * as streams from "../files/streams.ts";
import { currentSettings } from "./settings.ts";

export { dotenv, minimist, parseArgv, VERSION, version, versions, YAML } from "zx";

/** Relative patterns start from the directory of `cd`. */
export const glob = new Proxy(zxGlob, {
  apply: (target, _this, [patterns, options]) => target(patterns, { cwd: currentSettings().cwd ?? "/", ...options }),
});

/** zx's `fs`, with the sandbox's streams. zx's own streams would need file descriptors. */
export const fs = new Proxy(zxFs, {
  get: (target, name) => Reflect.get(Object.hasOwn(streams, name) ? streams : target, name),
});
