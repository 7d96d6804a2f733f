// `node:dns/promises`. The node sends the queries, and only for names that `permissions.net` has.

import * as codes from "../dns/codes.ts";
import { getDefaultResultOrder, lookup, setDefaultResultOrder } from "../dns/lookup.ts";
import {
  defaultClient,
  getServers,
  queryFunctions,
  type ResolverOptions,
  resolveAny,
  resolverMembers,
  setServers,
} from "../dns/resolver.ts";
import { unavailable } from "../errors.ts";

export class Resolver {
  constructor(options?: ResolverOptions) {
    Object.assign(
      this,
      resolverMembers(options, (query) => query),
    );
  }
}

const queries = queryFunctions(defaultClient, (query) => query);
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
export const lookupService = unavailable("dns.lookupService", "Use dns.reverse.");

export * from "../dns/codes.ts";
export { getDefaultResultOrder, getServers, lookup, resolveAny, setDefaultResultOrder, setServers };
export default {
  ...codes,
  ...queries,
  getDefaultResultOrder,
  getServers,
  lookup,
  lookupService,
  Resolver,
  resolveAny,
  setDefaultResultOrder,
  setServers,
};
