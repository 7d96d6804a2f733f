// The exports of zx that cannot work in a plugin: they can be imported, and throw when they are used.

import { unsupported } from "../errors.ts";

export function refused(name: string, instead: string): () => never {
  return () => {
    throw unsupported(`${name} of zx`, instead);
  };
}
