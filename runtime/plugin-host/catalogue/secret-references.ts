// Resolves the parameter values `secret:cluster:NAME`, `secret:file:PATH`, `secret:env:NAME` and Pacemaker's `lrm://`
// on this node. They are read for each call, so rotation needs no restart.

import { createHash } from "node:crypto";
import { isAbsolute, join } from "node:path";
import { AgentError } from "../../../sdk/errors.ts";
import { baseId } from "../../model/cib/resources.ts";
import { embeddedPasswords } from "../../model/embedded-passwords.ts";
import { isNodeParameter } from "../../model/files/parameters.ts";
import { referencedSecret } from "../../model/records/cluster-secrets.ts";
import { isDistinctive, PACEMAKER_SECRET } from "../../model/secrets.ts";
import { unlessAborted, withDeadline } from "../../os/deadline.ts";
import { systemCode } from "../../os/errors.ts";
import { fileCall, isForeign, ownFacts, readOwnFile, visibleFacts } from "../../os/files/resource-files.ts";

/** A reference to a file or a variable. A path without `file:`, a likely typo, is accepted too. */
const REFERENCE = /^secret:(?:(file|env):|(?=\/))(.+)$/;
const MAX_SECRET_BYTES = 65_536;
/**
 * After this time, a secret on a share that hangs counts as missing. It is far less than the usual timeout of a stop,
 * which must still happen. A path is "foreign" if it is outside the file systems that the node itself depends on.
 */
const FOREIGN_TIMEOUT_MS = 5_000;
/** Where `cibsecret` keeps the values: RESOURCE/PARAMETER, and its MD5 sum in RESOURCE/PARAMETER.sign. */
export const PACEMAKER_SECRETS_DIRECTORY = "/var/lib/pacemaker/lrm/secrets";
const ONLY_IN_CLUSTER = "is available only to the resources, fence devices and alerts that a node runs. Use a file.";

export type SecretLookup =
  | { readonly secret: string }
  /** `former`: an outdated value that this owner may use, because it has to stop a service or to fence. */
  | { readonly problem: string; readonly former?: string };

/** Reads a secret of the cluster for the resource, device or alert `owner`. */
export type ReadSecret = (name: string, owner: string) => Promise<SecretLookup>;

export interface ResolvedParameters<Value> {
  /** The agent's parameters, with each reference replaced by its secret. */
  readonly given: Readonly<Record<string, Value | string>>;
  /** The same for the parameters that the node acts on itself (model/files/parameters.ts). Absent without any. */
  readonly ofNode?: Readonly<Record<string, Value | string>>;
  /** What to redact: the referenced values, and the passwords that are embedded in any value, as in a URL. */
  readonly secrets: readonly string[];
}

/**
 * Replaces the references among the parameters by their secrets. A missing secret throws AgentError `not-installed`,
 * because another node may have it. `who` begins that message; without `who`, such a parameter is omitted instead.
 * `owner` is the id of the resource or device, if `who` is not.
 */
export async function resolveSecrets<Value>(
  given: Readonly<Record<string, Value>>,
  who?: string,
  owner = who ?? "",
  readSecret?: ReadSecret,
): Promise<ResolvedParameters<Value>> {
  const found = await lookUpSecrets(given, owner, readSecret);
  const values = new Map<string, string | undefined>();
  for (const [name, lookup] of found) {
    if ("problem" in lookup && lookup.former === undefined && who !== undefined)
      throw new AgentError("not-installed", `${who}: ${formatMissing(name, lookup.problem)}`);
    values.set(name, "secret" in lookup ? lookup.secret : lookup.former);
  }
  return withSecrets(given, values);
}

interface Sources {
  readonly readSecret: ReadSecret | undefined;
  readonly pacemakerDirectory: string;
}

/** Looks up each parameter that is a reference. The lookups run together, so that their timeouts do not add up. */
export async function lookUpSecrets(
  given: Readonly<Record<string, unknown>>,
  owner: string,
  readSecret: ReadSecret | undefined,
  pacemakerDirectory = PACEMAKER_SECRETS_DIRECTORY,
): Promise<(readonly [string, SecretLookup])[]> {
  const lookups = Object.entries(given).map(async ([name, value]) => {
    const found = typeof value === "string" && (await lookUp(value, name, owner, { readSecret, pacemakerDirectory }));
    return found ? [[name, found] as const] : [];
  });
  return (await Promise.all(lookups)).flat();
}

/** Replaces the parameters that `secrets` names. One without a value is left out. */
export function withSecrets<Value>(
  given: Readonly<Record<string, Value>>,
  secrets: ReadonlyMap<string, string | undefined>,
): ResolvedParameters<Value> {
  const values = Object.entries(given).flatMap(([name, value]): [string, Value | string][] => {
    const secret = secrets.get(name);
    return secrets.has(name) && secret === undefined ? [] : [[name, secret ?? value]];
  });

  const referenced = [...secrets.values()].flatMap((secret) => secret || []);
  const embedded = values.flatMap(([, value]) => (typeof value === "string" ? embeddedPasswords(value) : []));
  const ofNode = values.filter(([name]) => isNodeParameter(name));
  return {
    given: Object.fromEntries(values.filter(([name]) => !isNodeParameter(name))),
    ...(ofNode.length > 0 && { ofNode: Object.fromEntries(ofNode) }),
    secrets: [...referenced, ...embedded.filter(isDistinctive)],
  };
}

export function formatMissing(name: string, problem: string): string {
  return `the secret of parameter ${name} cannot be used here: ${problem}`;
}

/** The path of the file that a value refers to. Undefined for any other value. */
export function referencedFile(value: string): string | undefined {
  const [, kind, where = ""] = REFERENCE.exec(value) ?? [];
  return kind !== "env" && isAbsolute(where) ? where : undefined;
}

async function lookUp(
  value: string,
  name: string,
  owner: string,
  { readSecret, pacemakerDirectory }: Sources,
): Promise<SecretLookup | undefined> {
  const secret = referencedSecret(value);
  if (secret !== undefined) return (await readSecret?.(secret, owner)) ?? { problem: `${value} ${ONLY_IN_CLUSTER}` };
  if (value === PACEMAKER_SECRET) return await readPacemakerFile(join(pacemakerDirectory, baseId(owner), name));

  const [all, kind, where = ""] = REFERENCE.exec(value) ?? [];
  if (all === undefined) return undefined;
  return kind === "env" ? fromEnvironment(where) : await fromPath(where, fromFile);
}

async function fromPath(path: string, read: (path: string) => Promise<SecretLookup>): Promise<SecretLookup> {
  if (!isAbsolute(path)) return { problem: `${path} is not an absolute path. Begin it with "/".` };
  try {
    return await (isForeign(path)
      ? withDeadline(FOREIGN_TIMEOUT_MS, (signal) => unlessAborted(read(path), signal))
      : read(path));
  } catch (error) {
    if (systemCode(error) === "") return { problem: `the file system of ${path} does not respond. Check its server.` };
    return { problem: `${path} cannot be read (${systemCode(error)}). Put it on every node, for the user of Systole.` };
  }
}

export function readPacemakerFile(path: string): Promise<SecretLookup> {
  return fromPath(path, fromPacemaker);
}

async function fromPacemaker(path: string): Promise<SecretLookup> {
  const found = await fromFile(path);
  const signPath = `${path}.sign`;
  if ("problem" in found || (await visibleFacts(signPath)) === undefined) return found;

  const sign = await fromPath(signPath, fromFile);
  if ("problem" in sign) return sign;

  const isIntact = sign.secret.trim() === createHash("md5").update(found.secret).digest("hex");
  return isIntact ? found : { problem: `${path} does not match the MD5 sum in ${signPath}. Correct one of the two.` };
}

/** Reads a secret from a regular file, without one trailing line break. */
async function fromFile(path: string): Promise<SecretLookup> {
  const facts = ownFacts(path) ?? (await fileCall("stat", path));
  // Opening anything else could have side effects.
  if (facts.type !== "file") return { problem: `${path} is not a regular file.` };
  if (facts.size > MAX_SECRET_BYTES) return { problem: `${path} is too long.` };

  const bytes = readOwnFile(path, MAX_SECRET_BYTES) ?? (await fileCall("readTail", path, MAX_SECRET_BYTES, 0));
  const secret = bytes.toString().replace(/\r?\n$/, "");
  return secret === "" ? { problem: `${path} is empty.` } : { secret };
}

function fromEnvironment(name: string): SecretLookup {
  const secret = process.env[name];
  return secret === undefined ? { problem: `the environment of Systole has no ${name}.` } : { secret };
}
