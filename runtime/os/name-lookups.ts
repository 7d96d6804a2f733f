// Finds out whether the work for a resource waits for DNS. There are two kinds of evidence: a lookup that the node makes
// for the resource's agent has not returned, or one of the agent's programs has a UDP socket that is connected to a
// name server.

import { processTrees } from "./processes/descendants.ts";
import { connectedSockets } from "./processes/listeners.ts";
import { descriptorsOf, procLink, procText } from "./processes/proc.ts";

const DNS_PORT = 53;

interface Observation {
  readonly resource: string;
  readonly programs: Set<{ readonly pid: number; readonly hasExited: boolean }>;
  readonly lookups: Set<{ readonly name: string }>;
}

/** Module state, because programs and lookups begin far from their observer. */
const observations = new Set<Observation>();

export function noteProgram(
  resource: string | undefined,
  child: { readonly pid: number; readonly hasExited: boolean },
) {
  for (const one of observations) if (one.resource === resource) one.programs.add(child);
}

/** Settles like `lookup`. */
export function noteLookup<Result>(resource: string | undefined, name: string, lookup: Promise<Result>) {
  const entry = { name };
  const observers = [...observations].filter((one) => one.resource === resource);
  for (const { lookups } of observers) lookups.add(entry);
  return lookup.finally(() => {
    for (const { lookups } of observers) lookups.delete(entry);
  });
}

async function describeWait({ programs, lookups }: Observation): Promise<string | undefined> {
  const [lookup] = lookups;
  if (lookup !== undefined) return `DNS does not answer for ${lookup.name}`;

  const pids = [...programs].filter(({ hasExited }) => !hasExited).map(({ pid }) => pid);
  const queries = pids.length === 0 ? [] : await connectedSockets(DNS_PORT);
  for (const { pid } of queries.length === 0 ? [] : processTrees(pids)) {
    const open = descriptorsOf(pid).map((descriptor) => procLink(`${pid}/fd/${descriptor}`));
    const server = queries.find(({ socket }) => open.includes(socket))?.peer;
    if (server !== undefined) return `${procText(`${pid}/comm`)?.trim() ?? "it"} waits for the DNS server ${server}`;
  }
  return undefined;
}

export interface LookupObserver {
  /** What waits for DNS at this moment, as a clause. Undefined if nothing does. */
  describe(): Promise<string | undefined>;
  close(): void;
}

/** Observes the programs and lookups that begin for the resource from now on. */
export function observeLookups(resource: string): LookupObserver {
  const observation: Observation = { resource, programs: new Set(), lookups: new Set() };
  observations.add(observation);
  return {
    describe: () => describeWait(observation).catch(() => undefined),
    close: () => void observations.delete(observation),
  };
}
