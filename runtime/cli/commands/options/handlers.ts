// What the commands about properties and defaults do.

import { clusterProperties, propertyEdits } from "../../../model/edits/cluster.ts";
import { type DefaultsOf, defaultEdits, defaultsThatAreSet } from "../../../model/edits/meta.ts";
import { didYouMean } from "../../../model/nearest.ts";
import { KEY_PROPERTY, ROSTER_PROPERTY } from "../../../model/records/roster.ts";
import { RECORD_PREFIX } from "../../../model/records/safety-state.ts";
import {
  OPERATION_META_WORDS,
  type OptionWords,
  PROPERTY_WORDS,
  RESOURCE_META_WORDS,
} from "../../../model/validate/option-words.ts";
import { CLUSTER_PROPERTIES, OPERATION_META, RESOURCE_META } from "../../../model/validate/options.ts";
import type { ValueKind } from "../../../model/validate/values.ts";
import { refused } from "../../failure.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { printOne, printPairs } from "../../render/pairs.ts";
import { line, span, wrap } from "../../render/text.ts";
import { type ChangeOptions, queryCib, type SessionOptions, withClient } from "../../session.ts";
import { changeAndTell } from "../../tell-change.ts";

/** What the command was asked. */
export interface OptionFlags extends ChangeOptions {
  readonly force?: true;
}

/** What the command was asked. */
export interface DefaultFlags extends OptionFlags {
  readonly operations?: true;
}

const ofWhat = ({ operations }: DefaultFlags): DefaultsOf => (operations ? "operations" : "resources");

/** Prints the cluster properties that are set. */
export async function getProperties(io: CliIo, options: SessionOptions, name: string | undefined): Promise<void> {
  const { cib } = await withClient(io, options, queryCib);
  const pairs = clusterProperties(cib);
  if (name !== undefined) printOne(io, options, pairs, name, `The property "${name}"`);
  else printPairs(io, options, withoutRecords(pairs), "No property is set: all have their defaults.");
}

/** The cluster's records of its nodes and its key, and the shared records of resources, are no options. */
function withoutRecords({ [ROSTER_PROPERTY]: _roster, [KEY_PROPERTY]: _key, ...options }: Record<string, string>) {
  return Object.fromEntries(Object.entries(options).filter(([name]) => !name.startsWith(RECORD_PREFIX)));
}

/** Sets (or, with undefined, deletes) a cluster property. */
export async function setProperty(
  io: CliIo,
  options: OptionFlags,
  name: string,
  value: string | undefined,
): Promise<void> {
  await changeAndTell(io, options, (cib) => propertyEdits(cib, name, value, options.force === true));
}

/** Prints the defaults that are set. */
export async function getDefaults(io: CliIo, options: DefaultFlags, name: string | undefined): Promise<void> {
  const { cib } = await withClient(io, options, queryCib);
  const pairs = defaultsThatAreSet(cib, ofWhat(options));
  if (name !== undefined) printOne(io, options, pairs, name, `The default "${name}"`);
  else printPairs(io, options, pairs, "No default is set.");
}

/** Sets (or, with undefined, deletes) a default. */
export async function setDefault(
  io: CliIo,
  options: DefaultFlags,
  name: string,
  value: string | undefined,
): Promise<void> {
  await changeAndTell(io, options, (cib) => defaultEdits(cib, ofWhat(options), name, value, options.force === true));
}

interface Schema {
  readonly what: string;
  readonly kinds: Readonly<Record<string, ValueKind>>;
  readonly words: Readonly<Record<string, OptionWords>>;
}

const PROPERTIES: Schema = { what: "property", kinds: CLUSTER_PROPERTIES, words: PROPERTY_WORDS };
const DEFAULTS: Readonly<Record<DefaultsOf, Schema>> = {
  resources: { what: "meta attribute", kinds: RESOURCE_META, words: RESOURCE_META_WORDS },
  operations: { what: "meta attribute", kinds: OPERATION_META, words: OPERATION_META_WORDS },
};

/** Prints all cluster properties that do something. */
export async function listProperties(io: CliIo, options: SessionOptions, name: string | undefined): Promise<void> {
  const { cib } = await withClient(io, options, queryCib);
  list(io, options, PROPERTIES, clusterProperties(cib), name);
}

/** The same for meta attributes. */
export async function listDefaults(io: CliIo, options: DefaultFlags, name: string | undefined): Promise<void> {
  const { cib } = await withClient(io, options, queryCib);
  list(io, options, DEFAULTS[ofWhat(options)], defaultsThatAreSet(cib, ofWhat(options)), name);
}

function list(
  io: CliIo,
  options: SessionOptions,
  { what, kinds, words }: Schema,
  set: Readonly<Record<string, string>>,
  name: string | undefined,
): void {
  const asked = name === undefined ? undefined : (words[name]?.same ?? name);
  const all = Object.entries(words).flatMap(([one, { text, without }]) =>
    text === undefined
      ? []
      : [{ name: one, value: set[one] ?? null, default: without ?? null, allowed: kinds[one]?.wanted ?? "", text }],
  );
  const found = all.filter((one) => asked === undefined || one.name === asked);
  if (found.length === 0) {
    const ignored = name !== undefined && Object.hasOwn(words, name);
    const hint = didYouMean(name ?? "", Object.keys(words));
    throw refused(
      "not-found",
      ignored ? `The ${what} "${name}" does nothing here. Pacemaker has it.` : `There is no ${what} "${name}".${hint}`,
    );
  }
  if (options.json) {
    io.out(`${JSON.stringify(found)}\n`);
    return;
  }
  const render = renderOptions(io);
  const lines = found.flatMap(({ name: own, value, default: without, allowed, text }) => [
    line([span(own, "bold"), span(value === null ? ` = ${without ?? "(not set)"}` : ` = ${value} (set)`)], render),
    ...wrap(text, "  ", render),
    ...wrap(`It can be ${allowed}.`, "  ", render, "dim"),
  ]);
  io.out(`${lines.join("\n")}\n`);
}
