// The libraries that zx includes. The bundler leaves this file out unless one of its exports is used.

import { glob as zxGlob } from "zx";
import { currentSettings } from "./settings.ts";

export { dotenv, fs, minimist, parseArgv, VERSION, version, versions, YAML } from "zx";

/** Relative patterns start from the directory of `cd`. */
export const glob = new Proxy(zxGlob, {
  apply: (target, _this, [patterns, options]) => target(patterns, { cwd: currentSettings().cwd ?? "/", ...options }),
});
