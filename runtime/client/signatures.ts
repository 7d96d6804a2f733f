// The argument schemas of the library's operations that change the cluster.

import * as Type from "typebox";

const optional = Type.Optional;
const text = Type.String();
const texts = Type.Array(text);
/** For a list whose absence means "all". */
const someTexts = Type.Array(text, { minItems: 1 });
const textOrUndefined = Type.Union([text, Type.Undefined()]);
const flag = Type.Boolean();
const callback = Type.Function([], Type.Unknown());
const signal = Type.Unsafe<AbortSignal>({ type: "object", required: ["aborted"] });

/** A schema takes a Promise (a forgotten `await`) or a Map for an object without members. */
function plain<S extends Type.TSchema>(schema: S) {
  const isPlain = (value: unknown): boolean => Object.prototype.toString.call(value) === "[object Object]";
  return Type.Refine(schema, isPlain, () => "must be a plain object");
}

/** An object with no other members than these. Those that are not `required` may be absent or undefined. */
function closed<P extends Type.TProperties>(members: P, required: readonly (keyof P)[] = []) {
  return plain(Type.Object(members, { additionalProperties: false, required }));
}

function options<P extends Type.TProperties>(members: P) {
  return optional(closed(members));
}

/** No member may be undefined: an unset variable would widen a selection, or turn a move into a ban. */
function strict<P extends Type.TProperties>(members: P) {
  return Type.Refine(
    closed(members),
    (value) => !Object.values(value).some((member) => member === undefined),
    () => "must not have an undefined member",
  );
}

const selector = Type.Union([strict({ ids: texts, all: Type.Literal(true), node: text, type: text, tag: text }), text]);
const record = plain(Type.Record(text, text));
const pairs = Type.Union([record, Type.Array(Type.Tuple([text, text]))]);
const operations = Type.Array(closed({ name: text, options: record }, ["name", "options"]));
const group = closed({ id: text, before: text, after: text }, ["id"]);
const monitor = Type.Union([Type.String({ minLength: 1 }), Type.Literal(false)]);
const definition = { parameters: pairs, meta: pairs, monitor, force: flag };
const placement = { group, clone: Type.Enum(["clone", "promotable"]), disabled: flag, on: someTexts };
const creation = closed({ id: text, agent: text, operations, ...definition, ...placement }, ["id", "agent"]);
const update = closed({ ...definition, operations: closed({ remove: operations, set: operations, add: operations }) });
const deletion = options({ force: flag, stopFirst: flag });
const force = options({ force: flag });
const previewing = { onProgress: callback, forceSwitchover: flag };
const applying = {
  ...previewing,
  signal,
  timeoutMs: Type.Number(),
  reason: text,
  acceptLoss: flag,
  confirm: callback,
  onDanger: callback,
};
const fencing = { confirmNode: callback, onDanger: callback, signal };
const plugin = { ...applying, kind: text, approve: callback, without: texts, allowOlderNodes: flag };
const action = closed({ node: text, timeout: text, confirm: callback, signal }, ["timeout"]);

export const SIGNATURES = {
  change: { apply: ["options", options(applying)] },
  cluster: {
    start: ["options", options({ without: texts })],
    setUnfenced: ["wanted, options", flag, force],
    stop: ["options", options({ keepNodes: flag, startAgain: flag, force: flag })],
  },
  resources: {
    create: ["options", creation],
    update: ["id, options", text, update],
    delete: ["selector, options", selector, deletion],
    start: ["selector", selector],
    stop: ["selector", selector],
    restart: ["selector, options", selector, options({ ignoreFailedReload: flag })],
    rollingRestart: ["id, options", text, options({ ignoreFailedReload: flag })],
    setManaged: ["selector, managed", selector, flag],
    cleanup: ["selector, signal", optional(selector), optional(signal)],
    release: ["id, node", text, optional(text)],
    move: ["id, options", text, optional(strict({ to: text, from: text, promoted: flag, lifetime: text }))],
    clear: ["id, node", text, optional(text)],
    group: ["group, ids", group, texts],
    ungroup: ["id", text],
    clone: ["id, options", text, options({ promotable: flag })],
    unclone: ["id", text],
    runAction: ["id, name, options", text, text, action],
  },
  fenceDevices: {
    create: ["options", creation],
    update: ["id, options", text, update],
    delete: ["id, options", text, deletion],
    addLevel: ["node, level, devices", text, text, texts],
    removeLevel: ["node, level", text, text],
  },
  constraints: { create: ["sentence, id", text, optional(text)], delete: ["idOrSentence", text] },
  tags: { add: ["tag, ids", text, texts], remove: ["tag, ids", text, optional(someTexts)] },
  acls: { grant: ["user, tag", text, text], revoke: ["user, tag", text, optional(text)] },
  tickets: { change: ["name, action", text, Type.Enum(["grant", "revoke", "standby", "activate"])] },
  nodes: {
    standby: ["node", optional(text)],
    online: ["node", optional(text)],
    setMaintenance: ["enabled, node", flag, optional(text)],
    setAttribute: ["node, name, value", text, text, textOrUndefined],
    setUtilization: ["node, name, value", text, text, textOrUndefined],
    setTransientAttribute: [
      "node, name, value, options",
      text,
      text,
      textOrUndefined,
      options({ dampeningMs: Type.Number(), signal }),
    ],
    stop: ["options", options({ ...previewing, onDanger: callback, keepServices: flag, force: flag })],
  },
  fencing: {
    fence: ["node, options", text, options({ ...fencing, action: Type.Enum(["off", "reboot", "on"]) })],
    confirm: ["node, options", text, options(fencing)],
  },
  plugins: {
    rollback: ["name, options", text, options({ ...plugin, force: flag })],
    renameParameters: ["name, options", text, options({ kind: text, revert: flag })],
    remove: ["name, options", text, options(plugin)],
  },
  options: {
    setProperty: ["name, value, options", text, textOrUndefined, force],
    setDefault: ["of, name, value, options", Type.Enum(["resources", "operations"]), text, textOrUndefined, force],
  },
  alerts: { delete: ["id", text] },
  remotes: {
    add: [
      "name, options",
      text,
      options({
        server: text,
        port: Type.Integer({ minimum: 1, maximum: 65_535 }),
        reconnectInterval: text,
        validForMs: Type.Integer(),
      }),
    ],
    invite: ["name, options", text, options({ validForMs: Type.Integer() })],
    revoke: ["name, options", text, options(applying)],
    remove: ["name, options", text, options(applying)],
  },
  secrets: { set: ["name, value", text, text], delete: ["name, options", text, force] },
  cib: { undo: ["number", Type.Integer()] },
  config: { load: ["file, options", text, force] },
} as const;
