// `node:dns`: the callback forms of dns-promises.ts.

import { findCall } from "../call.ts";
import { defaultClient, queryFunctions, type ResolverOptions, resolverMembers } from "../dns/resolver.ts";
import promises, {
  getDefaultResultOrder,
  getServers,
  lookupService,
  resolveAny,
  setDefaultResultOrder,
  setServers,
} from "./dns-promises.ts";
import { nextTick } from "./process.ts";

/** `spread`: the arguments of the callback for a result. */
function withCallback(
  query: (name: unknown, options?: never) => Promise<unknown>,
  spread = (result: unknown) => [result],
) {
  return (...args: unknown[]): void => {
    const callback = args.pop();
    if (typeof callback !== "function")
      throw Object.assign(new TypeError("The callback must be a function."), { code: "ERR_INVALID_ARG_TYPE" });

    // A query that outlasts its call still gets its callback, because a library may queue later queries behind it. A
    // query that begins after the call has ended gets none: the library would retry forever.
    const isAfterCall = findCall()?.ended === true;
    const answer = (...results: unknown[]): void => {
      if (!isAfterCall) nextTick(() => callback(...results));
    };
    const result: Promise<unknown> = Reflect.apply(query, undefined, args);
    result.then((found) => answer(null, ...spread(found)), answer);
  };
}

export class Resolver {
  constructor(options?: ResolverOptions) {
    Object.assign(this, resolverMembers(options, withCallback));
  }
}

export const lookup = withCallback(promises.lookup, (found) =>
  found instanceof Object && "address" in found && "family" in found ? [found.address, found.family] : [found],
);
Object.assign(lookup, { [Symbol.for("nodejs.util.promisify.custom")]: promises.lookup });

const queries = queryFunctions(defaultClient, withCallback);
export const {
  resolve,
  resolve4,
  resolve6,
  resolveCaa,
  resolveCname,
  resolveMx,
  resolveNaptr,
  resolveNs,
  resolvePtr,
  resolveSoa,
  resolveSrv,
  resolveTxt,
  reverse,
} = queries;

export * from "../dns/codes.ts";
export { getDefaultResultOrder, getServers, lookupService, promises, resolveAny, setDefaultResultOrder, setServers };
export default { ...promises, ...queries, lookup, promises, Resolver };
