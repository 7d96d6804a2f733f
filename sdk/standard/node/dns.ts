// `node:dns`: the callback forms of dns-promises.ts.

import promises, { Resolver } from "./dns-promises.ts";
import { nextTick } from "./process.ts";

function withCallback(query: (name: string, options: unknown) => Promise<unknown>) {
  return (name: string, ...rest: unknown[]): void => {
    const callback = rest.at(-1);
    if (typeof callback !== "function") throw new TypeError("The callback must be a function.");
    const answer = (...args: unknown[]): void => nextTick(() => callback(...args));
    query(name, rest[0]).then(
      (found) =>
        found instanceof Object && "address" in found && "family" in found
          ? answer(null, found.address, found.family)
          : answer(null, found),
      answer,
    );
  };
}

export const lookup = withCallback(promises.lookup);
export const resolve = withCallback(promises.resolve);
export const [ADDRCONFIG, V4MAPPED, ALL] = [32, 8, 16];

export {
  promises,
  Resolver,
  resolve as resolve4,
  resolve as resolve6,
  resolve as resolveSrv,
  resolve as resolveTxt,
  resolve as reverse,
};
export default {
  lookup,
  resolve,
  resolve4: resolve,
  resolve6: resolve,
  resolveSrv: resolve,
  resolveTxt: resolve,
  reverse: resolve,
  Resolver,
  promises,
  ADDRCONFIG,
  V4MAPPED,
  ALL,
};
