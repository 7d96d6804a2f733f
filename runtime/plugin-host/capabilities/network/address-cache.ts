// Lets a plugin that may connect to a host name also connect to the addresses of that name. Libraries resolve a name
// once, and cache its addresses in the plugin's process, across calls and resources. So the node caches the answers of
// DNS for each plugin. It caches no decision: each call applies its own permissions (grants) to them.

import { endpointOf, ResolvedNames } from "../../../../sdk/grants/names.ts";
import { normalizeHost } from "../../../../sdk/grants/normalize.ts";
import { concurrencyLimit } from "../../../os/concurrency.ts";
import { setBounded } from "../../bounded-map.ts";
import type { InstanceGrants } from "../grants.ts";
import { addressesOf, coveredAddresses, SYSTEM_RESOLVER } from "./names.ts";

/** How long an answer is reused: twice as long as nodemailer caches. A new lookup would fail for rotating addresses. */
const ANSWER_LIFETIME_MS = 10 * 60_000;
const MAX_ANSWERS = 1_024;
/** The most addresses that are taken from one answer, because a route is looked up for each. */
const MAX_USABLE_ADDRESSES = 64;

interface Answer {
  readonly name: string;
  readonly address: string;
  readonly expiresMs: number;
}

export interface CallGrants extends InstanceGrants {
  /** Records what the node's own resolver has answered. */
  remember(name: string, addresses: readonly string[]): Promise<void>;
}

const answersByPlugin = new Map<string, Map<string, Answer>>();

/** Extends an instance's grants, for one call, to the addresses to which granted names have been resolved. */
export function withResolvedNames(grants: InstanceGrants, signal: AbortSignal, resolver = SYSTEM_RESOLVER): CallGrants {
  const answers = answersByPlugin.get(grants.plugin) ?? new Map<string, Answer>();
  answersByPlugin.set(grants.plugin, answers);
  const resolved = new ResolvedNames();
  const allows: CallGrants["allows"] = (request) => grants.allows(resolved.byName(request, grants.allows));
  // A lookup cannot be cancelled, and fence devices wait for the same few threads.
  const oneAtATime = concurrencyLimit(1);

  const admit = async (name: string, addresses: readonly string[]): Promise<void> => {
    for (const address of await coveredAddresses(name, addresses, grants, resolver)) resolved.add(name, address);
  };
  const remember: CallGrants["remember"] = async (name, found) => {
    const addresses = found.slice(0, MAX_USABLE_ADDRESSES);
    const expiresMs = performance.now() + ANSWER_LIFETIME_MS;
    for (const address of addresses.map((written) => normalizeHost(written)))
      setBounded(answers, `${name} ${address}`, { name, address, expiresMs }, MAX_ANSWERS);
    await admit(name, addresses);
  };
  const reuse = async ({ name, address, expiresMs }: Answer): Promise<void> => {
    signal.throwIfAborted();
    if (performance.now() < expiresMs) await admit(name, [address]);
    else await remember(name, await addressesOf(name, resolver));
  };

  return {
    ...grants,
    allows,
    check: (request) => grants.check(resolved.byName(request, grants.allows)),
    remember,
    /** Admits the address of a request if an earlier call has found it for a name that this call may use too. */
    async recall(request) {
      if (answers.size === 0 || request.kind !== "net" || "name" in request) return;

      const endpoint = "url" in request ? endpointOf(new URL(request.url)) : request;
      const address = normalizeHost(endpoint.address);
      for (const answer of [...answers.values()]) {
        if (answer.address !== address || !grants.allows({ ...endpoint, kind: "net", address: answer.name })) continue;
        await oneAtATime(async () => (allows(request) ? undefined : reuse(answer)));
      }
    },
  };
}
