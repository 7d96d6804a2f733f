// Reads, sets and describes cluster properties, and the defaults for resources and operations.

import { clusterProperties, propertiesEdits, propertyEdits } from "../model/edits/cluster.ts";
import {
  type ConditionalDefault,
  conditionalDefaultEdits,
  conditionalDefaults,
} from "../model/edits/conditional-defaults.ts";
import { configuredDefaults, type DefaultsOf, defaultEdits } from "../model/edits/meta.ts";
import { didYouMean } from "../model/nearest.ts";
import { BINDING_PREFIX } from "../model/records/data-bindings.ts";
import { PATCH_PROPERTY } from "../model/records/patch-turn.ts";
import { RULES_PROPERTY } from "../model/records/quorum.ts";
import { KEY_PROPERTY, ROSTER_PROPERTY } from "../model/records/roster.ts";
import {
  ACTIVATION,
  CLUSTER_SECRET,
  CREATION,
  FORMER_CONTAINERS,
  FORMER_FILES,
  NEVER_RUN,
  PROOFS,
  RECORD_PREFIX,
  REMOTE_STOP,
  WEB_PREFIX,
} from "../model/records/safety-state.ts";
import {
  OPERATION_META_DESCRIPTIONS,
  type OptionDescription,
  PROPERTY_DESCRIPTIONS,
  RESOURCE_META_DESCRIPTIONS,
} from "../model/validate/option-descriptions.ts";
import { CLUSTER_PROPERTIES, OPERATION_META, RESOURCE_META } from "../model/validate/options.ts";
import type { ValueKind } from "../model/validate/values.ts";
import { refused } from "../os/errors.ts";
import type { Binder } from "./binding/binder.ts";
import { Change } from "./change/change.ts";
import type { Connection } from "./connection.ts";
import { queryCib, type Session } from "./session.ts";

/** The properties that are set. The cluster's own records are not options, and are left out unless requested. */
export async function getProperties(
  connection: Connection,
  { withRecords = false } = {},
): Promise<Record<string, string>> {
  const all = clusterProperties((await queryCib(connection)).cib);
  const isRecord = (name: string) =>
    name === ROSTER_PROPERTY ||
    name === KEY_PROPERTY ||
    name.startsWith(RULES_PROPERTY) ||
    name.startsWith(REMOTE_STOP.name) ||
    name.startsWith(FORMER_CONTAINERS.name) ||
    name.startsWith(FORMER_FILES.name) ||
    name.startsWith(CREATION.name) ||
    name.startsWith(BINDING_PREFIX) ||
    name === PATCH_PROPERTY ||
    [RECORD_PREFIX, WEB_PREFIX, CLUSTER_SECRET.name, ACTIVATION.name, NEVER_RUN.name, PROOFS.name].some((prefix) =>
      name.startsWith(prefix),
    );
  return Object.fromEntries(Object.entries(all).filter(([name]) => withRecords || !isRecord(name)));
}

/** An undefined value deletes the property. `force` accepts an unknown name. */
export function setProperty(session: Session, name: string, value: string | undefined, { force = false } = {}): Change {
  return new Change(session, { edit: (cib) => propertyEdits(cib, name, value, force), force });
}

/** Several properties in one change. An empty value deletes. */
export function setProperties(session: Session, values: Readonly<Record<string, string>>): Change {
  return new Change(session, { edit: (cib) => propertiesEdits(cib, values) });
}

export async function getDefaults(connection: Connection, of: DefaultsOf): Promise<Record<string, string>> {
  return configuredDefaults((await queryCib(connection)).cib, of);
}

/** An undefined value deletes the default. `force` accepts an unknown name. */
export function setDefault(
  session: Session,
  of: DefaultsOf,
  name: string,
  value: string | undefined,
  { force = false } = {},
): Change {
  return new Change(session, { edit: (cib) => defaultEdits(cib, of, name, value, force), force });
}

/** The defaults that apply only while a rule holds. `getDefaults` leaves them out. */
export async function getConditionalDefaults(connection: Connection, of: DefaultsOf): Promise<ConditionalDefault[]> {
  return conditionalDefaults((await queryCib(connection)).cib, of);
}

/** As `setDefault`, for the times at which a condition such as `date-spec hours=9-16` holds. */
export function setConditionalDefault(
  session: Session,
  of: DefaultsOf,
  when: string,
  name: string,
  value: string | undefined,
  { force = false } = {},
): Change {
  return new Change(session, { edit: (cib) => conditionalDefaultEdits(cib, of, { name, value, when }, force), force });
}

interface Schema {
  readonly what: string;
  readonly kinds: Readonly<Record<string, ValueKind>>;
  readonly words: Readonly<Record<string, OptionDescription>>;
}

const PROPERTIES: Schema = { what: "property", kinds: CLUSTER_PROPERTIES, words: PROPERTY_DESCRIPTIONS };
const DEFAULTS: Readonly<Record<DefaultsOf, Schema>> = {
  resources: { what: "meta attribute", kinds: RESOURCE_META, words: RESOURCE_META_DESCRIPTIONS },
  operations: { what: "meta attribute", kinds: OPERATION_META, words: OPERATION_META_DESCRIPTIONS },
};

/** The options that have an effect, with their values, defaults and descriptions. */
export async function describeOptions(connection: Connection, of: DefaultsOf | "cluster", name?: string) {
  const { what, kinds, words } = of === "cluster" ? PROPERTIES : DEFAULTS[of];
  const set = await (of === "cluster" ? getProperties(connection) : getDefaults(connection, of));
  const canonical = name === undefined ? undefined : (words[name]?.same ?? name);
  const all = Object.entries(words).flatMap(([option, { text, without }]) =>
    text === undefined
      ? []
      : [
          {
            name: option,
            value: set[option] ?? null,
            default: without ?? null,
            allowed: kinds[option]?.wanted ?? "",
            text,
          },
        ],
  );
  const found = all.filter((option) => canonical === undefined || option.name === canonical);

  if (found.length === 0) {
    const ignored = name !== undefined && Object.hasOwn(words, name);
    const hint = didYouMean(name ?? "", Object.keys(words));
    throw refused(
      "not-found",
      ignored
        ? `The ${what} "${name}" exists in Pacemaker, but has no effect here.`
        : `There is no ${what} "${name}".${hint}`,
    );
  }
  return found;
}

export const optionOperations = ({ bind, checked, text, textOrUndefined, oneOf, force }: Binder) => ({
  describe: bind(describeOptions),
  getProperties: bind(getProperties),
  setProperty: checked(setProperty, "setProperty(name, value, options)", text, textOrUndefined, force),
  getDefaults: bind(getDefaults),
  getConditionalDefaults: bind(getConditionalDefaults),
  setConditionalDefault: checked(
    setConditionalDefault,
    "setConditionalDefault(of, when, name, value, options)",
    oneOf(["resources", "operations"]),
    text,
    text,
    textOrUndefined,
    force,
  ),
  setDefault: checked(
    setDefault,
    "setDefault(of, name, value, options)",
    oneOf(["resources", "operations"]),
    text,
    textOrUndefined,
    force,
  ),
});
