// Schema and validation of an evaluated configuration file (see runtime/config/mod.ts). The file may never have been
// type-checked, so errors are reported here, with their source position.

import type { Static } from "typebox";
import * as Type from "typebox";
import { Compile, Errors } from "typebox/schema";
import { given, isRecord } from "../../kernel/objects.ts";
import type { ContainerOptions } from "../cib/container-options.ts";
import { ALERT_KINDS } from "../edits/alert-kinds.ts";
import { didYouMean } from "../nearest.ts";
import { closed } from "../values/schema.ts";

/** `at` is the line and column in the evaluated module; the caller maps it to a source file. */
export class ConfigFileError extends Error {
  override readonly name = "FileFault";
  readonly at: string | undefined;

  constructor(message: string, at?: string) {
    super(message);
    this.at = at;
  }
}

const values = Type.Record(Type.String(), Type.Union([Type.String(), Type.Number(), Type.Boolean()]));
/** Nested parts are validated one by one. */
const parts = Type.Array(Type.Unknown());

const common = {
  id: Type.String(),
  meta: Type.Optional(values),
  description: Type.Optional(Type.String()),
  more: Type.Optional(parts),
  at: Type.Optional(Type.String({ pattern: "^\\d+:\\d+$" })),
};

/** A pin: the reference to one exact version of a plugin. */
const pinSchema = closed({
  name: Type.String(),
  /** Not checked here: the error for a missing or wrong digest names the right one. */
  sha512: Type.Optional(Type.String()),
  from: Type.Optional(Type.String({ minLength: 1, maxLength: 512 })),
  without: Type.Optional(Type.Array(Type.String())),
  signatures: Type.Optional(Type.Array(Type.String({ pattern: "^[A-Za-z0-9+/]{86}==$" }), { maxItems: 15 })),
  at: common.at,
});

const fileSchema = closed({
  source: Type.Optional(Type.String()),
  content: Type.Optional(Type.String()),
  base64: Type.Optional(Type.String({ pattern: "^[A-Za-z0-9+/]*={0,2}$" })),
  owner: Type.Optional(Type.String()),
  mode: Type.Optional(Type.String()),
  private: Type.Optional(Type.Boolean()),
});
export type FileOptions = Type.Static<typeof fileSchema>;

const serviceSchema = closed({
  kind: Type.Union([Type.Literal("resource"), Type.Literal("fence-device")]),
  ...common,
  agent: Type.String(),
  plugin: Type.Optional(Type.Unknown()),
  parameters: values,
  monitor: Type.Optional(Type.Union([Type.String(), Type.Literal(false)])),
  timeouts: Type.Optional(Type.Record(Type.String(), Type.String())),
  operations: Type.Optional(Type.Array(values)),
  utilization: Type.Optional(values),
  /** By path. The client turns them into parameters (client/config/files.ts). */
  files: Type.Optional(Type.Record(Type.String(), fileSchema)),
});

const collectionSchema = closed({
  kind: Type.Union([Type.Literal("group"), Type.Literal("clone"), Type.Literal("promotable")]),
  ...common,
  members: parts,
});

const count = Type.Integer({ minimum: 0 });
const portSchema = Type.Union([
  count,
  closed({ port: count, inside: Type.Optional(count) }),
  closed({ range: Type.String() }),
]);
const storageSchema = closed({
  source: Type.String(),
  target: Type.String(),
  perReplica: Type.Optional(Type.Boolean()),
  options: Type.Optional(Type.String()),
});

const bundleSchema = closed({
  kind: Type.Literal("bundle"),
  ...common,
  image: Type.String(),
  replicas: Type.Optional(count),
  replicasPerHost: Type.Optional(count),
  promoted: Type.Optional(count),
  command: Type.Optional(Type.String()),
  network: Type.Optional(Type.String()),
  options: Type.Optional(Type.String()),
  firstAddress: Type.Optional(Type.String()),
  netmask: Type.Optional(count),
  interface: Type.Optional(Type.String()),
  controlPort: Type.Optional(count),
  ports: Type.Optional(Type.Array(portSchema)),
  storage: Type.Optional(Type.Array(storageSchema)),
  resource: Type.Optional(Type.Unknown()),
});

const elementSchema = closed({
  kind: Type.Literal("element"),
  name: Type.String(),
  attributes: values,
  children: parts,
  at: common.at,
});

const alertSchema = closed({
  kind: Type.Literal("alert"),
  ...common,
  path: Type.String(),
  plugin: Type.Optional(Type.Unknown()),
  to: Type.Optional(Type.Array(Type.String())),
  about: Type.Optional(Type.Array(Type.Enum(ALERT_KINDS))),
  failuresOnly: Type.Optional(Type.Boolean()),
  problems: Type.Optional(Type.Boolean()),
  heartbeat: Type.Optional(Type.String()),
  parameters: Type.Optional(values),
});

const nodeSchema = closed({ attributes: Type.Optional(values), utilization: Type.Optional(values) });

const clusterSchema = closed({
  kind: Type.Literal("cluster"),
  plugins: Type.Optional(parts),
  resources: Type.Optional(parts),
  constraints: Type.Optional(parts),
  alerts: Type.Optional(parts),
  properties: Type.Optional(values),
  defaults: Type.Optional(values),
  nodes: Type.Optional(Type.Record(Type.String(), nodeSchema)),
  more: Type.Optional(parts),
});

export type Values = Static<typeof values>;
export type Pin = Static<typeof pinSchema>;
/** A resource or a fence device. */
export type Service = Omit<Static<typeof serviceSchema>, "more"> & { readonly more: readonly Part[] };
/** A group or a clone. */
export type Collection = Omit<Static<typeof collectionSchema>, "more" | "members"> & {
  readonly more: readonly Part[];
  readonly members: readonly Part[];
};
/** `members`: the resource inside, if there is one. */
export type Bundle = Omit<Collection, "kind"> & ContainerOptions & { readonly kind: "bundle" };
export type RawElement = Omit<Static<typeof elementSchema>, "children"> & { readonly children: readonly Part[] };
export type Alert = Omit<Static<typeof alertSchema>, "more"> & { readonly more: readonly Part[] };
export type Part = Service | Collection | Bundle | RawElement | Alert;

type Cluster = Static<typeof clusterSchema>;
export interface ClusterDocument extends Pick<Cluster, "properties" | "defaults" | "nodes"> {
  /** The plugins that are listed or used, each once. Absent if the file says nothing of plugins. */
  readonly plugins?: readonly Pin[];
  readonly resources: readonly Part[];
  /** Text, or raw elements for constraints that have no text form. */
  readonly constraints: readonly (string | Part)[];
  readonly alerts?: readonly Part[];
  readonly more: readonly Part[];
}

const checkService = Compile(serviceSchema);
const checkCollection = Compile(collectionSchema);
const checkBundle = Compile(bundleSchema);
const checkElement = Compile(elementSchema);
const checkAlert = Compile(alertSchema);
const checkPin = Compile(pinSchema);
const checkCluster = Compile(clusterSchema);

const NOT_A_CLUSTER = "The file exports no cluster. Write: export default cluster({ ... })";

/** @throws ConfigFileError if the file's default export is not a valid cluster */
export function readDocument(exported: unknown): ClusterDocument {
  if (!isRecord(exported) || exported["kind"] !== "cluster") throw new ConfigFileError(NOT_A_CLUSTER);
  if (!checkCluster.Check(exported)) throw schemaError("cluster", exported, clusterSchema);
  const { resources = [], constraints = [], more = [], alerts, properties, defaults, nodes } = exported;
  const document = {
    ...given({ properties, defaults, nodes, alerts: alerts?.map(readPart) }),
    resources: resources.map(readPart),
    constraints: constraints.map((one) => (typeof one === "string" ? one : readPart(one))),
    more: more.map(readPart),
  };

  const used = [...document.resources, ...(document.alerts ?? []), ...document.more].flatMap(pinsBelow);
  if (exported.plugins === undefined && used.length === 0) return document;
  const pins = [...(exported.plugins ?? []), ...used].map(readPin);
  return { ...document, plugins: [...new Map(pins.map((pin) => [JSON.stringify({ ...pin, at: "" }), pin])).values()] };
}

function pinsBelow(part: Part): unknown[] {
  if (part.kind === "element") return part.children.flatMap(pinsBelow);
  if ("members" in part) return [...part.members, ...part.more].flatMap(pinsBelow);
  return part.plugin === undefined ? [] : [part.plugin];
}

function readPin(pin: unknown): Pin {
  if (checkPin.Check(pin)) return pin;
  if (isRecord(pin) && typeof pin["name"] === "string") throw schemaError(`plugin "${pin["name"]}"`, pin, pinSchema);
  throw new ConfigFileError(
    `${JSON.stringify(pin)?.slice(0, 80)} is not a plugin. Write: plugin(NAME, { from, sha512 })`,
  );
}

function readPart(part: unknown): Part {
  if (checkService.Check(part) || checkAlert.Check(part)) return { ...part, more: (part.more ?? []).map(readPart) };
  if (checkCollection.Check(part)) {
    return { ...part, more: (part.more ?? []).map(readPart), members: part.members.map(readPart) };
  }
  if (checkBundle.Check(part)) {
    const { resource, more = [], ...options } = part;
    return { ...options, more: more.map(readPart), members: resource === undefined ? [] : [readPart(resource)] };
  }
  if (checkElement.Check(part)) return { ...part, children: part.children.map(readPart) };
  const kind = isRecord(part) ? part["kind"] : undefined;
  if (!isRecord(part) || typeof kind !== "string") {
    throw new ConfigFileError(`${JSON.stringify(part)?.slice(0, 80)} is not a resource or an element`);
  }
  const subject = `${kind} "${String(part["id"] ?? part["name"])}"`;
  if (kind === "element") throw schemaError(subject, part, elementSchema);
  if (kind === "bundle") throw schemaError(subject, part, bundleSchema);
  if (kind === "alert") throw schemaError(subject, part, alertSchema);
  if (kind === "resource" || kind === "fence-device") throw schemaError(subject, part, serviceSchema);
  throw schemaError(subject, part, collectionSchema);
}

function schemaError(subject: string, given: Readonly<Record<string, unknown>>, schema: Type.TObject): ConfigFileError {
  const at = typeof given["at"] === "string" ? given["at"] : undefined;
  const known = Object.keys(schema.properties).filter((name) => !["kind", "at", "plugin"].includes(name));
  const stray = Object.keys(given).find((name) => !Object.hasOwn(schema.properties, name));
  if (stray !== undefined) {
    const hint = didYouMean(stray, known) || ` There are ${known.join(", ")}.`;
    return new ConfigFileError(`${subject} has the unknown key "${stray}".${hint}`, at);
  }
  const [first] = Errors(schema, given)[1];
  const where = (first?.instancePath ?? "").slice(1).replaceAll("/", ".");
  return new ConfigFileError(`${subject}: ${where === "" ? "it" : `"${where}"`} ${first?.message ?? "is wrong"}`, at);
}
