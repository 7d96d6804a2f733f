// `node:module`: nothing can be loaded at run time. Libraries call `createRequire` when they are imported, and catch
// the failure later.

import { missingModule } from "../unavailable-module.ts";

export const builtinModules: string[] = [];

export function createRequire(): (name: string) => never {
  return Object.assign((name: string) => missingModule(name), { resolve: missingModule });
}

export default { builtinModules, createRequire };
