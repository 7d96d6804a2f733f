// DNS of the fake world.

import type { Dns, RecordType } from "../grants/names.ts";
import { type FakeGuard, systemFailure } from "./fake-pipe.ts";

/**
 * The records of a name by type, as `node:dns` returns them. `A` and `AAAA` are lists of addresses. An address has its
 * names in `reverse`.
 */
export type ScriptedRecords = {
  readonly [Type in RecordType]?: Type extends "A" | "AAAA" ? readonly string[] : object;
};

export type ScriptedNames = Readonly<Record<string, ScriptedRecords>>;

const TTL_SECONDS = 60;

function recordsOf(names: ScriptedNames, name: string): ScriptedRecords | undefined {
  const known: ScriptedNames = { localhost: { A: ["127.0.0.1"] }, ...names };
  return Object.entries(known).find(([one]) => one === name.toLowerCase().replace(/\.$/, ""))?.[1];
}

/** The addresses that a test has given to a name. */
export function scriptedAddresses(names: ScriptedNames, name: string): readonly string[] {
  const { A = [], AAAA = [] } = names[name] ?? {};
  return [...A, ...AAAA];
}

export function fakeDns(names: ScriptedNames, guard: FakeGuard): Dns {
  return {
    async lookup(name, { family }) {
      await guard();
      const { A = [], AAAA = [] } = recordsOf(names, name) ?? {};
      const addresses = [...(family === 6 ? [] : A), ...(family === 4 ? [] : AAAA)];
      if (addresses.length === 0) throw systemFailure(`The name ${name} cannot be resolved`, "ENOTFOUND");
      return addresses;
    },
    async resolve(name, type) {
      await guard();
      const records = recordsOf(names, name);
      if (records?.[type] === undefined)
        throw systemFailure(`The name ${name} cannot be resolved`, records === undefined ? "ENOTFOUND" : "ENODATA");
      if (type !== "A" && type !== "AAAA") return structuredClone(records[type]);
      return records[type]?.map((address) => ({ address, ttl: TTL_SECONDS }));
    },
  };
}
