// Reads the declarations that an author gives to `defineDaemon`: validates them, derives permissions and reloadable
// parameters, and fills in placeholders such as `{port}`.

import { AgentError } from "../errors.ts";
import { PERMISSION_KINDS, type Permissions } from "../permissions.ts";
import type { ListenAddress } from "../processes/types.ts";
import type { AnyDaemonSpec, DaemonCommand, DaemonContext } from "./spec.ts";

type Templates = string | readonly string[] | undefined;

const PLACEHOLDER = /\{([A-Za-z][\w-]*)\}/g;
const ENDPOINT = /^\[?(.+?)\]?:([^:/]+)\/(tcp|udp)$/;
const LOOPBACK_URL = /^https?:\/\/((?:127\.0\.0\.1|localhost|\[::1\]):[^/]+)/;

function listOf(...templates: readonly Templates[]): string[] {
  return templates.flatMap((template) => template ?? []);
}

/** The names of the placeholders in these templates. */
function namesIn(...templates: readonly Templates[]): string[] {
  return listOf(...templates).flatMap((template) => [...template.matchAll(PLACEHOLDER)].map(([, name = ""]) => name));
}

/** A keyword of a parameter's schema, such as `default`. */
function keywordOf({ parameters }: AnyDaemonSpec, name: string, keyword: string): unknown {
  return Reflect.get(Object(parameters.properties[name]), keyword);
}

/** The first placeholder that names a secret parameter. */
function secretIn(spec: AnyDaemonSpec, templates: Templates): string | undefined {
  return namesIn(templates).find((name) => keywordOf(spec, name, "systole") === "secret");
}

function mayBeUnset(spec: AnyDaemonSpec, name: string): boolean {
  const required: readonly string[] = spec.parameters.required ?? [];
  const preset = keywordOf(spec, name, "default");
  return preset === undefined ? name in spec.parameters.properties && !required.includes(name) : preset === "";
}

/** The words of the declared command, with their placeholders. Empty if a function computes the command. */
function wordsOf({ command }: AnyDaemonSpec): readonly string[] {
  if (typeof command === "function") return [];
  return typeof command === "string" ? command.trim().split(/\s+/) : command;
}

/** The declared addresses, or else the address of a health URL on loopback. */
function addressTemplates({ address, health }: AnyDaemonSpec): string[] {
  const origin = typeof health === "string" ? LOOPBACK_URL.exec(health)?.[1] : undefined;
  return listOf(address ?? (origin && `${origin}/tcp`));
}

/**
 * The systemd unit of the daemon's package: the declared one, or `PROGRAM.service` for a fixed program with an address.
 */
export function unitTemplate(spec: AnyDaemonSpec): string | undefined {
  const program = /(?:^|\/)([\w.-]+)$/.exec(wordsOf(spec)[0] ?? "")?.[1];
  const hasDefault = program !== undefined && addressTemplates(spec).length > 0;
  return spec.unit?.replace(/(\.service)?$/, ".service") ?? (hasDefault ? `${program}.service` : undefined);
}

/** The parameters that a running process cannot change. */
function fixedNames(spec: AnyDaemonSpec): string[] {
  const { user, env = {}, directory, data } = spec;
  return namesIn(wordsOf(spec), user, Object.values(env), directory, addressTemplates(spec), data);
}

/** Describes the first contradiction in the declarations, as a clause; undefined if there is none. */
export function definitionProblem(spec: AnyDaemonSpec): string | undefined {
  const words = wordsOf(spec);
  const secret = secretIn(spec, words);
  if (secret !== undefined) return `every user of a node could read the secret {${secret}} in command. Pass it in env`;

  // With `-p {port}` and no port, `-p` would be left without its value.
  const isOptional = (word: string) => namesIn(word).some((name) => word === `{${name}}` && mayBeUnset(spec, name));
  const option = words.find((word, index) => /^-[^=]+$/.test(word) && isOptional(words[index + 1] ?? ""));
  if (option !== undefined)
    return `the value after ${option} may be unset. Give it a default, or join them in one word`;

  const fixed = spec.reloadable?.find((name) => fixedNames(spec).includes(name));
  if (fixed !== undefined) return `a change of ${fixed} needs a restart. Remove it from reloadable`;

  const addresses = addressTemplates(spec);
  const invalid = addresses.find((address) => !ENDPOINT.test(address) && !/^[/{][^:]*$/.test(address));
  if (invalid !== undefined) return `the address ${invalid} is not HOST:PORT/tcp, HOST:PORT/udp or a socket's path`;

  const lacksStream = typeof spec.health === "object" && addresses.every((address) => address.endsWith("/udp"));
  return lacksStream ? "its health check needs a TCP address or a Unix socket in address" : undefined;
}

/**
 * The default of `reloadable`: the parameters that a running process can change. It is empty if `command` or `start` is
 * a function, which may pass any parameter to the process.
 */
export function reloadableOf(spec: AnyDaemonSpec): readonly string[] {
  if (typeof spec.command === "function" || spec.start !== undefined) return [];
  return Object.keys(spec.parameters.properties).filter((name) => !fixedNames(spec).includes(name));
}

/**
 * The pattern for `permissions.daemon`. A pattern has one word per argument, so it ends with `...` at the first word
 * that may not yield exactly one argument, such as a list or an optional parameter.
 */
function commandPattern(spec: AnyDaemonSpec): string[] {
  const words = wordsOf(spec);
  const varies = (name: string) => mayBeUnset(spec, name) || keywordOf(spec, name, "type") === "array";
  const end = words.findIndex((word, index) => index > 0 && (!/^\S+$/.test(word) || namesIn(word).some(varies)));
  return words.length === 0 ? [] : [(end < 0 ? words : [...words.slice(0, end), "..."]).join(" ")];
}

/** The author's permissions, merged with those that the declarations need. */
export function permissionsOf(spec: AnyDaemonSpec): Permissions {
  const { permissions = {}, health, user, env = {}, directory, configuration, data } = spec;
  const addresses = addressTemplates(spec);
  const derived: Permissions = {
    run: listOf(unitTemplate(spec)).map((unit) => `systemctl stop --no-block ${unit}`),
    daemon: commandPattern(spec),
    env: Object.entries(env).map(([name, value]) => `${name}=${value}`),
    user: listOf(user),
    net: [...addresses.filter((address) => ENDPOINT.test(address)), ...(typeof health === "string" ? [health] : [])],
    unix: addresses.filter((address) => !ENDPOINT.test(address)),
    read: listOf(configuration, data, directory),
  };

  const merged = PERMISSION_KINDS.filter((kind) => listOf(derived[kind]).length > 0).map((kind) => [
    kind,
    [...new Set(listOf(derived[kind], permissions[kind]))],
  ]);
  return { ...permissions, ...Object.fromEntries(merged) };
}

/**
 * Fills in placeholders. A list parameter yields one text per value, and an unset parameter yields none. Values are not
 * searched for further placeholders.
 */
export function fill(ctx: DaemonContext, templates: Templates, format: (value: unknown) => string = String): string[] {
  const values: Readonly<Record<string, unknown>> = { ...ctx.params, node: ctx.node, resource: ctx.resource };
  const valuesOf = (name: string) => (values[name] === "" ? [] : [values[name] ?? []].flat().map(format));

  return listOf(templates).flatMap((template) =>
    template
      .split(PLACEHOLDER)
      // The split yields literal text at even indexes, and the names of placeholders at odd ones.
      .map((piece, index) => (index % 2 === 0 ? [piece] : valuesOf(piece)))
      .reduce((texts, endings) => texts.flatMap((text) => endings.map((ending) => text + ending))),
  );
}

/** Fills in a URL, with brackets around an IPv6 address. Undefined if one of its parameters is unset. */
export function fillUrl(ctx: DaemonContext, template: string): string | undefined {
  return fill(ctx, template, (value) => String(value).replace(/^[\da-f]*:[\da-f]*:[\da-f:.]*$/i, "[$&]"))[0];
}

export function commandOf(spec: AnyDaemonSpec, ctx: DaemonContext): DaemonCommand {
  const [user] = fill(ctx, spec.user);
  const [directory] = fill(ctx, spec.directory);
  const variables = Object.entries(spec.env ?? {}).flatMap(([name, template]) =>
    fill(ctx, template).map((value) => [name, value] as const),
  );
  const options = {
    ...(user && { user }),
    ...(directory && { directory }),
    ...(spec.env && { env: Object.fromEntries(variables) }),
  };
  if (typeof spec.command === "function") return { ...options, ...spec.command(ctx) };

  const [first, ...rest] = wordsOf(spec);
  const [program] = fill(ctx, first);
  if (program === undefined) throw new AgentError("not-configured", `The program ${first} is not set.`);
  return { ...options, program, args: fill(ctx, rest) };
}

/**
 * A hash (FNV-1a) of the command, by which a monitor notices that it has changed. Secrets are left out, because the
 * hash is stored.
 */
export function commandDigest(spec: AnyDaemonSpec, ctx: DaemonContext): string {
  const variables = Object.entries(spec.env ?? {}).map(([name, value]) => [name, secretIn(spec, value) ? "" : value]);
  const text = JSON.stringify(commandOf({ ...spec, env: Object.fromEntries(variables.sort()) }, ctx));

  let hash = 0x811c9dc5;
  for (const byte of new TextEncoder().encode(text)) hash = Math.imul(hash ^ byte, 0x01000193);
  return (hash >>> 0).toString(16);
}

export function parseAddress(address: string): ListenAddress {
  if (address.startsWith("/")) return { protocol: "unix", path: address };

  const [, host, port, protocol] = ENDPOINT.exec(address) ?? [];
  if (host === undefined) throw new AgentError("not-configured", `The socket ${address} needs an absolute path.`);
  return { protocol: protocol === "udp" ? "udp" : "tcp", host, port: Number(port) };
}

export function addressesOf(spec: AnyDaemonSpec, ctx: DaemonContext): ListenAddress[] {
  return fill(ctx, addressTemplates(spec)).map(parseAddress);
}

export function formatAddress(address: ListenAddress): string {
  if (address.protocol === "unix") return address.path;
  return `${address.host.replace(/.*:.*/, "[$&]")}:${address.port}/${address.protocol}`;
}
