// Finds the unknown members of a plugin's definition, such as a misspelled `user`. Nothing checks types when a plugin
// is loaded, so they would silently have no effect. Shared by the node and the conformance kit.

import type { AlertSinkSpec } from "./alert.ts";
import type { ArbiterSpec } from "./arbiter.ts";
import type { DaemonStop } from "./context.ts";
import type { DaemonExchange, DaemonSpec } from "./daemon/spec.ts";
import type { FenceDeviceSpec, FenceTraits } from "./fence-device.ts";
import { isRecord } from "./json.ts";
import type { Permissions } from "./permissions.ts";
import type { AgentTimeouts, Exclusive, OperatorAction, ResourceAgentSpec, ResourceTraits } from "./resource-agent.ts";
import type { TransportProvides, TransportSpec } from "./transport.ts";

/** The known members of an object. `true`: the member's content is not checked here. `*` stands for any name. */
interface Shape {
  readonly [name: string]: true | Shape;
}

/** Makes a member that is missing from the shape, or from the type, a compile error. */
function shapeOf<Type>(shape: Record<keyof NonNullable<Type>, true | Shape>): Shape {
  return shape;
}

const PERMISSIONS = shapeOf<Permissions>({
  run: true,
  daemon: true,
  env: true,
  user: true,
  group: true,
  limits: true,
  net: true,
  listen: true,
  network: true,
  unix: true,
  read: true,
  write: true,
  attributes: true,
  processes: true,
  shell: true,
  legacyTls: true,
  promotionScore: true,
  cluster: true,
  record: true,
  schedule: true,
  corosync: true,
});

/** The members of every kind of plugin. */
const COMMON = { name: true, summary: true, parameters: true, permissions: PERMISSIONS, strict: true } as const;
/** The members of every kind but transports, which run in the node's own process. */
const SANDBOXED = { ...COMMON, memoryLimitMiB: true } as const;

const AGENT = {
  ...SANDBOXED,
  // A node accepts a timeout for every function.
  timeouts: shapeOf<AgentTimeouts & Pick<ResourceAgentSpec, "watch" | "restartCheck" | "strayCheck">>({
    monitor: true,
    start: true,
    stop: true,
    promote: true,
    demote: true,
    notify: true,
    reload: true,
    migrate: true,
    preflight: true,
    paths: true,
    watch: true,
    restartCheck: true,
    strayCheck: true,
  }),
  unsafe: true,
  cloneMeta: true,
  exclusive: shapeOf<Exclusive>({ reason: true, unless: true }),
  traits: shapeOf<ResourceTraits>({
    stateless: true,
    passive: true,
    singlePrimary: true,
    supplies: true,
    addressParameter: true,
    interfaceParameter: true,
    diskParameter: true,
    mountParameter: true,
    unitParameter: true,
    packagedUnits: true,
    containerParameter: true,
    pingParameter: true,
    siteDefaultsParameter: true,
  }),
  reloadable: true,
  monitor: true,
  watch: true,
  preflight: true,
  restartCheck: true,
  strayCheck: true,
  paths: true,
  start: true,
  stop: true,
  promotion: shapeOf<ResourceAgentSpec["promotion"]>({ promote: true, demote: true, veto: true, vetoStop: true }),
  migration: shapeOf<ResourceAgentSpec["migration"]>({ to: true, from: true }),
  reload: true,
  actions: { "*": shapeOf<OperatorAction<unknown>>({ summary: true, warning: true, run: true }) },
  notify: true,
} satisfies Record<keyof ResourceAgentSpec, true | Shape>;

const DAEMON = shapeOf<DaemonSpec>({
  ...AGENT,
  command: true,
  user: true,
  env: true,
  directory: true,
  address: true,
  health: shapeOf<DaemonExchange>({ send: true, expect: true }),
  isFull: true,
  configuration: true,
  data: true,
  validate: true,
  shutdown: shapeOf<DaemonStop>({ signal: true, to: true, graceMs: true }),
  unit: true,
  copies: true,
});

const SHAPES: Readonly<Record<string, Shape>> = {
  "resource-agent": AGENT,
  "fence-device": shapeOf<FenceDeviceSpec>({
    ...SANDBOXED,
    timeouts: shapeOf<FenceDeviceSpec["timeouts"] & Pick<FenceDeviceSpec, "list" | "identity">>({
      power: true,
      setPower: true,
      check: true,
      list: true,
      identity: true,
    }),
    unsafe: true,
    settleTime: true,
    minOffTime: true,
    bmcParameter: true,
    traits: shapeOf<FenceTraits>({ switchTime: true, failsWith: true }),
    power: true,
    setPower: true,
    list: true,
    identity: true,
    check: true,
  }),
  alert: shapeOf<AlertSinkSpec>({
    ...SANDBOXED,
    timeouts: shapeOf<AlertSinkSpec["timeouts"]>({ deliver: true, notify: true }),
    unsafe: true,
    reminders: true,
    unconfirmed: true,
    deliver: true,
    notify: true,
  }),
  arbiter: shapeOf<ArbiterSpec>({
    ...SANDBOXED,
    timeouts: shapeOf<ArbiterSpec["timeouts"]>({ read: true, replace: true }),
    read: true,
    replace: true,
  }),
  transport: shapeOf<TransportSpec>({
    ...COMMON,
    provides: shapeOf<TransportProvides>({ maxBytes: true, ordered: true, views: true }),
    open: true,
  }),
};

/** What other tools call a member, in lower case. */
const SYNONYMS = new Map([
  ["description", "summary"],
  ["params", "parameters"],
  ["status", "monitor"],
  ["cmd", "command"],
  ["args", "command"],
  ["cwd", "directory"],
  ["workingdirectory", "directory"],
  ["port", "address"],
]);

/** How deep a definition nests its functions: as deep as `actions.NAME.run`. */
const FUNCTION_DEPTH = 3;
/**
 * Matches code that may use any member without naming it: code that passes on or indexes `this`, or that calls the
 * definition of another plugin.
 */
const USES_ANY_MEMBER = /(?:[(,=]|\.\.\.)\s*this\s*[,;)}\n]|\bthis\[|\.spec\b/;
/** Matches a property access such as `this.probe`, except on the context, the parameters or a global. */
const PROPERTY = /(?<!\b(?:ctx|params|process|AbortSignal)\d*|\.\.)\.([A-Za-z$][\w$]*)/g;

/** Whether the names differ in one short stretch, in two swapped letters, or only by an ending. */
function isNear(written: string, known: string): boolean {
  const [shorter = "", longer = ""] = [written.toLowerCase(), known.toLowerCase()].sort((a, b) => a.length - b.length);
  if (shorter.length >= 3 && longer.startsWith(shorter)) return true;

  let head = 0;
  let tail = 0;
  while (head < shorter.length && shorter[head] === longer[head]) head += 1;
  while (head + tail < shorter.length && shorter.at(-1 - tail) === longer.at(-1 - tail)) tail += 1;

  // What remains between the common head and the common tail.
  const stretch = longer.slice(head, longer.length - tail);
  const isSwap = [...stretch].reverse().join("") === shorter.slice(head, shorter.length - tail);
  return isSwap || stretch.length <= Math.max(1, longer.length / 3);
}

/**
 * Suggests what an unknown member may stand for. Returns a sentence that begins with a space, or "". `prefix`: the path
 * of the member's object, such as `promotion.`.
 */
function hintFor(name: string, prefix: string, shape: Shape, root: Shape): string {
  if (shape === AGENT && Object.hasOwn(DAEMON, name)) return " It is a member of defineDaemon.";

  const known = Object.keys(shape);
  const nested = Object.entries(shape)
    .filter(([group]) => group !== "timeouts")
    .flatMap(([group, members]) => Object.keys(members).map((member) => [member, `${group}.${member}`] as const));
  const distance = (other: string): number => Math.abs(other.length - name.length);
  const [sibling] = known
    .filter((other) => isNear(name, other) || SYNONYMS.get(name.toLowerCase()) === other)
    .sort((a, b) => distance(a) - distance(b));

  // In order of preference: the same name one level down, a similar name on this level, the same name on the top level,
  // and a similar name one level down.
  const meant =
    nested.find(([member]) => member === name)?.[1] ??
    (sibling && prefix + sibling) ??
    (Object.hasOwn(root, name) ? name : nested.find(([member]) => isNear(name, member))?.[1]);
  return meant === undefined ? "" : ` Did you mean "${meant}"?`;
}

/** The source text of the functions in a value. */
function sourcesIn(value: unknown, depth = FUNCTION_DEPTH): string[] {
  if (typeof value === "function")
    return [Function.prototype.toString.call(Reflect.get(value, Symbol.for("systole.wrapped")) ?? value)];
  return depth > 0 && isRecord(value) ? Object.values(value).flatMap((member) => sourcesIn(member, depth - 1)) : [];
}

/** Whether another function of the definition may use the member. */
function isHelper(name: string, value: unknown, hasHint: boolean, definitions: readonly unknown[]): boolean {
  const itself = sourcesIn(value);
  const sources = definitions.flatMap((definition) => sourcesIn(definition));
  const code = sources.filter((source) => !itself.includes(source)).join("\n");

  if ([...code.matchAll(PROPERTY)].some(([, property]) => property === name)) return true;
  // Code that may use any member excuses this one, unless its name looks like a typo and appears nowhere in the code.
  return USES_ANY_MEMBER.test(code) && (!hasHint || code.split(/[^\w$]+/).includes(name));
}

/** Returns the path and a message for each unknown member. `definitions` hold the functions that may use a helper. */
function findUnknown(definition: unknown, root: Shape, definitions: readonly unknown[]): [string, string][] {
  const visit = (owner: unknown, shape: Shape, prefix: string): [string, string][] => {
    if (!isRecord(owner)) return [];
    const mayHaveHelpers = prefix === "" || Object.values(owner).some((member) => typeof member === "function");

    return Object.entries(owner).flatMap(([name, value]): [string, string][] => {
      const path = prefix + name;
      const known = Object.hasOwn(shape, name) ? shape[name] : shape["*"];
      if (known !== undefined) return known === true ? [] : visit(value, known, `${path}.`);
      if (value === undefined || name.startsWith("_")) return [];

      const hint = hintFor(name, prefix, shape, root);
      if (mayHaveHelpers && isHelper(name, value, hint !== "", definitions)) return [];
      const remedy = mayHaveHelpers ? ` Remove it, or name it "_${name}" if it is a helper.` : " Remove it.";
      return [[path, `The member "${path}" is unknown, so it has no effect.${hint || remedy}`]];
    });
  };
  return visit(definition, root, "");
}

/**
 * One message for each unknown member. A helper is not unknown: a member that another function of the definition uses,
 * as in `this.probe(ctx)`, or whose name begins with `_`.
 */
export function unknownMembers(kind: string, spec: unknown): string[] {
  const declarations: unknown = Reflect.get(Object(spec), Symbol.for("systole.daemon"));
  const definitions = [spec, declarations];

  // An agent that `defineDaemon` has built inherits the unknown members of its declarations. For those, the message
  // about the declarations wins, because it has the better suggestion.
  const ofAgent = findUnknown(spec, SHAPES[kind] ?? { "*": true }, definitions);
  return [...new Map([...ofAgent, ...findUnknown(declarations, DAEMON, definitions)]).values()];
}
