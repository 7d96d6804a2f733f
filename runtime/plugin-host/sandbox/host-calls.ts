// Table of the host methods, with their argument schemas. Each is the node's side of a function of `ctx`, which a
// plugin's process (the guest) requests. The capabilities check the permissions (capabilities/context.ts).

import * as Type from "typebox";
import { AgentError } from "../../../sdk/errors.ts";
import { LIMIT_NAMES } from "../../../sdk/process-limits.ts";
import { closed } from "../../model/values/schema.ts";
import type { HostContext } from "../capabilities/context.ts";
import { env, fromBase64, type GuestSockets, type HostMethod, method, tlsOptions, toBase64 } from "./host-method.ts";
import { IO_METHODS } from "./stream-calls.ts";

/** The permission in the manifest that each capability needs. */
const PERMISSION_OF = {
  run: "run",
  daemon: "daemon",
  fetch: "net",
  udp: "net",
  network: "network",
  attributes: "attributes",
  processes: "processes",
  cluster: "cluster",
  record: "record",
  schedule: "schedule",
  promotionScore: "promotionScore",
} as const;

/**
 * Returns a capability of the context. Throws if the manifest does not declare it, or the cluster withholds it.
 * `example` is the pattern for the manifest line that the error suggests.
 */
function granted<Name extends keyof typeof PERMISSION_OF>(
  context: HostContext,
  name: Name,
  example?: string,
): NonNullable<HostContext[Name]> {
  const capability = context[name];
  if (capability !== undefined && capability !== null) return capability;
  context.refuseWithheld(PERMISSION_OF[name], example);
  throw new AgentError("privileges", `The plugin's manifest does not declare ctx.${name}.`);
}

const { Array: List, Boolean: Flag, Integer, Object: Form, Optional, Record: Dictionary, String: Text, Union } = Type;
const stringList = List(Text());
const identity = closed({ pid: Integer(), startTicks: Integer(), bootId: Text() });
const identities = List(identity, { maxItems: 65_536 });

const runOptions = closed({
  env,
  input: Optional(Text()),
  directory: Optional(Text()),
  allowFailure: Optional(Flag()),
  user: Optional(Text()),
  timeoutMs: Optional(Type.Number()),
});
const limit = Union([Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER }), Type.Literal("unlimited")]);
const daemonOptions = closed({
  env,
  directory: Optional(Text()),
  logFile: Optional(Text()),
  user: Optional(Text()),
  group: Optional(Text()),
  limits: Optional(Type.Partial(Dictionary(Type.Enum(LIMIT_NAMES), limit), { additionalProperties: false })),
});
const daemonArguments = Form({ program: Text(), args: Optional(stringList), options: Optional(daemonOptions) });
const daemonStop = closed({
  signal: Optional(Text()),
  to: Optional(Type.Enum(["group", "leader"])),
  graceMs: Optional(Integer({ minimum: 0 })),
});
const listenAddress = Union([
  closed({ protocol: Type.Enum(["tcp", "udp"]), host: Text(), port: Integer({ minimum: 0, maximum: 65_535 }) }),
  closed({ protocol: Type.Literal("unix"), path: Text() }),
]);
const copySearch = Form({
  program: Text(),
  args: stringList,
  addresses: List(listenAddress, { maxItems: 64 }),
  options: Optional(
    closed({
      ...daemonOptions.properties,
      paths: Optional(stringList),
      data: Optional(stringList),
      listener: Optional(listenAddress),
      configuredBy: Optional(
        closed({
          option: Text(),
          defaults: Optional(Dictionary(Text(), Text())),
          prefixOption: Optional(Text()),
          directoryOption: Optional(Text()),
          extension: Optional(Text()),
        }),
      ),
    }),
  ),
});
const processSignal = Type.Enum(["SIGTERM", "SIGINT", "SIGQUIT", "SIGHUP", "SIGCONT"]);
const attributeOptions = closed({ dampeningMs: Optional(Integer({ minimum: 0, maximum: 2_147_483_647 })) });
const tls = Optional(tlsOptions);
const fetchOptions = closed({
  method: Optional(Text()),
  headers: Optional(Dictionary(Text(), Text())),
  body: Optional(Text()),
  timeoutMs: Optional(Integer({ minimum: 1, maximum: 2_147_483_647 })),
  tls,
  proxy: Optional(Text()),
});
const cipherArguments = Form({
  cipher: Type.Enum(["des-cbc", "aes-128-cfb", "aes-192-cfb", "aes-256-cfb"]),
  key: Text(),
  iv: Text(),
  bytes: Text(),
});
const processQuery = Union([closed({ marker: Text() }), closed({ identities })]);
const udpGroup = closed({ address: Text(), device: Text() });
const bindAddress = closed({
  address: Text(),
  port: Integer({ minimum: 0, maximum: 65_535 }),
  groups: Optional(List(udpGroup, { maxItems: 20 })),
  device: Optional(Text()),
  hops: Optional(Integer({ minimum: 0, maximum: 255 })),
});

const device = Text({ maxLength: 256 });
const ipAddress = Text({ maxLength: 64 });
/** Bounds the work of one call on the node's main thread. */
const MAX_ADDRESSES = 1_024;
const ipAddresses = List(ipAddress, { maxItems: MAX_ADDRESSES });
const byte = Integer({ minimum: 0, maximum: 255 });
const newAddress = closed({ address: ipAddress, prefix: byte, isDeprecated: Optional(Flag()) });
const route = closed({
  destination: Text({ pattern: "^[^/]{1,64}/[0-9]{1,3}$" }),
  metric: Integer({ minimum: 0, maximum: 0xffff_ffff }),
  typeOfService: Optional(byte),
  gateway: Optional(ipAddress),
  source: Optional(ipAddress),
  protocol: Optional(byte),
  scope: Optional(byte),
  isOnLink: Optional(Flag()),
  settings: Optional(Text({ pattern: "^[0-9a-f]*$", maxLength: 1_024 })),
});
const routes = List(route, { maxItems: 20_000 });
const networkOf = (context: HostContext) => granted(context, "network", "read *");

const NETWORK_METHODS: readonly HostMethod[] = [
  method("network.read", Form({ device }), (context, args) => networkOf(context).read(args.device)),
  method("network.find", Form({ addresses: ipAddresses }), (context, args) => networkOf(context).find(args.addresses)),
  method("network.usedByCluster", Form({ addresses: ipAddresses }), (context, args) =>
    networkOf(context).usedByCluster(args.addresses),
  ),
  method(
    "network.add",
    Form({
      device,
      addresses: List(newAddress, { maxItems: MAX_ADDRESSES }),
      options: Optional(closed({ announce: Optional(Flag()) })),
    }),
    (context, args) => networkOf(context).add(args.device, args.addresses, args.options),
  ),
  method(
    "network.remove",
    Form({ device, addresses: ipAddresses, options: Optional(closed({ resetConnections: Optional(Flag()) })) }),
    (context, args) => networkOf(context).remove(args.device, args.addresses, args.options),
  ),
  method("network.announce", Form({ device, addresses: ipAddresses }), (context, args) =>
    networkOf(context).announce(args.device, args.addresses),
  ),
  method("network.probe", Form({ device, addresses: ipAddresses }), (context, args) =>
    networkOf(context).probe(args.device, args.addresses),
  ),
  method("network.routes", Form({ device, version: Type.Enum([4, 6]) }), (context, args) =>
    networkOf(context).routes(args.device, args.version),
  ),
  method("network.replaceRoutes", Form({ device, routes, removed: Optional(routes) }), (context, args) =>
    networkOf(context).replaceRoutes(args.device, args.routes, args.removed),
  ),
];

const METHODS: readonly HostMethod[] = [
  ...IO_METHODS,
  ...NETWORK_METHODS,
  method("state.get", Form({ key: Text() }), ({ state }, { key }) => state.get(key)),
  method(
    "state.set",
    Form({ key: Text(), value: Text(), options: Optional(Form({ lazy: Optional(Flag()) })) }),
    ({ state }, { key, value, options }) => state.set(key, value, options),
  ),
  method("state.remove", Form({ key: Text() }), ({ state }, { key }) => state.remove(key)),
  method(
    "run",
    Form({ program: Text(), args: Optional(stringList), options: Optional(runOptions) }),
    (context, { program, args, options }) => granted(context, "run", program)(program, args, options),
  ),
  method("daemon.start", daemonArguments, (context, { program, args, options }) =>
    granted(context, "daemon", program).start(program, args, options),
  ),
  method("daemon.check", daemonArguments, (context, { program, args, options }) =>
    granted(context, "daemon", program).check(program, args, options),
  ),
  method("daemon.adopt", Form({}), (context) => granted(context, "daemon").adopt()),
  method(
    "daemon.signal",
    Form({ signal: Type.Enum(["SIGHUP", "SIGUSR1", "SIGUSR2", "SIGWINCH"]) }),
    (context, { signal }) => granted(context, "daemon").signal(signal),
  ),
  method("daemon.stop", Form({ options: Optional(daemonStop) }), (context, { options }) =>
    granted(context, "daemon").stop(options),
  ),
  method("daemon.findCopies", copySearch, (context, { program, args, addresses, options }) =>
    granted(context, "daemon", program).findCopies(program, args, addresses, options),
  ),
  method("daemon.stopCopy", Form({ identity, options: Optional(daemonStop) }), (context, { identity: copy, options }) =>
    granted(context, "daemon").stopCopy(copy, options),
  ),
  method("daemon.adoptCopy", Form({ identity }), (context, { identity: copy }) =>
    granted(context, "daemon").adoptCopy(copy),
  ),
  method("fetch", Form({ url: Text(), options: Optional(fetchOptions) }), (context, { url, options }) =>
    granted(context, "fetch", url)(url, options),
  ),
  method("udp.bind", Form({ local: bindAddress }), async (context, { local }, sockets) => {
    let number = 0;
    const udp = granted(context, "udp", `${local.address}:${local.port}/udp`);
    const socket = await udp.bind(local, (bytes, address, port) => {
      sockets.received(number, bytes, address, port);
    });
    number = sockets.open(socket);
    return { socket: number, port: socket.port };
  }),
  method(
    "udp.resolve",
    Form({ host: Text(), port: Integer({ minimum: 1, maximum: 65_535 }) }),
    (context, { host, port }) => granted(context, "udp", `${host}:${port}/udp`).resolve(host, port),
  ),
  method("udp.close", Form({ socket: Integer() }), (_, { socket }, sockets) => sockets.close(socket)),
  method("attributes.get", Form({ name: Text(), node: Optional(Text()) }), (context, { name, node }) =>
    granted(context, "attributes", name).get(name, node),
  ),
  method(
    "attributes.set",
    Form({ name: Text(), value: Text(), options: Optional(attributeOptions) }),
    (context, { name, value, options }) => granted(context, "attributes", name).set(name, value, options),
  ),
  method("attributes.remove", Form({ name: Text() }), (context, { name }) =>
    granted(context, "attributes", name).remove(name),
  ),
  method("crypto.encrypt", cipherArguments, async ({ crypto }, { cipher, key, iv, bytes }) =>
    toBase64(await crypto.encrypt(cipher, fromBase64(key), fromBase64(iv), fromBase64(bytes))),
  ),
  method("crypto.decrypt", cipherArguments, async ({ crypto }, { cipher, key, iv, bytes }) =>
    toBase64(await crypto.decrypt(cipher, fromBase64(key), fromBase64(iv), fromBase64(bytes))),
  ),
  method("processes.bootId", Form({}), (context) => granted(context, "processes").bootId()),
  method("processes.find", Form({ query: processQuery }), (context, { query }) =>
    granted(context, "processes", "marker" in query ? query.marker : undefined).find(query),
  ),
  method("processes.kill", Form({ identities }), (context, { identities: victims }) =>
    granted(context, "processes").kill(victims),
  ),
  method("processes.signal", Form({ identity, signal: processSignal }), (context, { identity: target, signal }) =>
    granted(context, "processes").signal(target, signal),
  ),
  method("processes.inspect", Form({ pid: Integer({ minimum: 1 }) }), (context, { pid }) =>
    granted(context, "processes", "pid *").inspect(pid),
  ),
  method("cluster.nodes", Form({}), (context) => granted(context, "cluster").nodes()),
  method("cluster.instances", Form({}), (context) => granted(context, "cluster").instances()),
  method("record.get", Form({}), (context) => granted(context, "record").get()),
  method("record.replace", Form({ expected: Optional(Text()), value: Text() }), (context, { expected, value }) =>
    granted(context, "record").replace(expected, value),
  ),
  method("schedule.intervalMs", Form({}), (context) => granted(context, "schedule").intervalMs()),
  method("schedule.progress", Form({ detail: Type.String() }), async (context, { detail }) =>
    granted(context, "schedule").progress?.(detail),
  ),
  method("schedule.recheck", Form({ afterMs: Type.Number() }), (context, { afterMs }) =>
    granted(context, "schedule").recheck(afterMs),
  ),
  method("promotionScore", Form({ score: Optional(Type.Number()) }), (context, { score }) =>
    granted(context, "promotionScore")(score),
  ),
];

const BY_NAME: ReadonlyMap<string, HostMethod> = new Map(METHODS.map((one) => [one.name, one]));

/**
 * Performs a guest's request, and rejects as the capability does. Returns undefined for an unknown method, which is a
 * protocol violation.
 */
export function handleRequest(
  name: string,
  context: HostContext,
  args: readonly unknown[],
  sockets: GuestSockets,
): Promise<unknown> | undefined {
  const found = BY_NAME.get(name);
  if (found === undefined) return undefined;
  const response = found.answer(context, args, sockets);
  const { trace } = found;
  if (trace !== "hidden")
    context.traceCall?.(
      name,
      trace.args?.(args) ?? args,
      trace.result ? response.then(trace.result) : response,
      context.signal,
    );
  return response;
}
