// Resolves the parameter values `secret:cluster:NAME`, `secret:file:PATH`, `secret:env:NAME` and Pacemaker's `lrm://`
// on this node. They are read for each call, so rotation needs no restart.

import { createHash } from "node:crypto";
import { isAbsolute, join } from "node:path";
import { AgentError } from "../../../sdk/errors.ts";
import { baseId } from "../../model/cib/resources.ts";
import { embeddedPasswords } from "../../model/embedded-passwords.ts";
import { referencedSecret } from "../../model/records/cluster-secrets.ts";
import { isDistinctive, PACEMAKER_SECRET } from "../../model/secrets.ts";
import { unlessAborted, withDeadline } from "../../os/deadline.ts";
import { systemCode } from "../../os/errors.ts";
import { fileCall, isForeign, ownFacts, readOwnFile, visibleFacts } from "../../os/files/resource-files.ts";

/** Also accepts a path without `file:`, a likely typo. */
const REFERENCE = /^secret:(?:(file|env):|(?=\/))(.+)$/;
const MAX_SECRET_BYTES = 65_536;
/**
 * A secret on a share that hangs counts as missing after this. Far less than the usual timeout of a stop, which must
 * still happen.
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
  readonly given: Readonly<Record<string, Value | string>>;
  /** The referenced values, and passwords that are marked inside any value. */
  readonly secrets: readonly string[];
}

interface MissingSecret {
  readonly text: string;
  /** The file that the parameter names, if it does. */
  readonly file: string | undefined;
}

/**
 * `who` begins the error message; without it, unresolvable parameters are omitted. `owner` is the id of the resource or
 * device, if `who` is not. Throws AgentError `not-installed`: another node may have the secret.
 */
export async function resolveSecrets<Value>(
  given: Readonly<Record<string, Value>>,
  who?: string,
  owner = who ?? "",
  readSecret?: ReadSecret,
): Promise<ResolvedParameters<Value>> {
  return await resolveWith(given, async (name, value) => {
    const found = await lookUp(value, name, owner, { readSecret, pacemakerDirectory: PACEMAKER_SECRETS_DIRECTORY });
    if (found === undefined || "secret" in found) return found;
    if (found.former !== undefined) return { secret: found.former };
    if (who !== undefined) throw new AgentError("not-installed", `${who}: ${formatMissing(name, found.problem)}`);
    return found;
  });
}

/**
 * Resolves the secrets of running resources. It keeps their last values, in memory only, so that a service can still be
 * stopped when one is gone.
 */
export class ResourceSecrets {
  readonly #sources: Sources;
  /**
   * By resource, then by parameter and reference: the last value, and the one before it, which the service may still
   * print.
   */
  readonly #values = new Map<string, Map<string, readonly string[]>>();

  constructor(readSecret?: ReadSecret, pacemakerDirectory = PACEMAKER_SECRETS_DIRECTORY) {
    this.#sources = { readSecret, pacemakerDirectory };
  }

  /**
   * `missing` describes the first secret that could not be read, and `missingFile` is its file. Such a parameter has
   * its last value, or is omitted from `given`.
   */
  async resolve(
    resource: string,
    given: Readonly<Record<string, string>>,
  ): Promise<ResolvedParameters<string> & { readonly missing?: string; readonly missingFile?: string | undefined }> {
    const problems: MissingSecret[] = [];
    const former: string[] = [];

    const resolved = await resolveWith(given, async (name, value) => {
      const found = await lookUp(value, name, resource, this.#sources);
      if (found === undefined) return undefined;
      if ("problem" in found) problems.push({ text: formatMissing(name, found.problem), file: referencedFile(value) });

      const [secret = "problem" in found ? found.former : undefined, before] = this.#remember(
        resource,
        `${name}=${value}`,
        "secret" in found ? found.secret : undefined,
      );
      if (before) former.push(before);
      return secret === undefined ? found : { secret };
    });

    const all = { given: resolved.given, secrets: [...resolved.secrets, ...former] };
    const [missing] = problems;
    return missing === undefined ? all : { ...all, missing: missing.text, missingFile: missing.file };
  }

  forget(resource: string): void {
    this.#values.delete(resource);
  }

  #remember(resource: string, key: string, secret: string | undefined): readonly string[] {
    const ofResource = this.#values.get(resource) ?? new Map<string, readonly string[]>();
    const known = ofResource.get(key) ?? [];
    if (secret === undefined || secret === known[0]) return known;

    const values = [secret, ...known.slice(0, 1)];
    this.#values.set(resource, ofResource.set(key, values));
    return values;
  }
}

interface Sources {
  readonly readSecret: ReadSecret | undefined;
  readonly pacemakerDirectory: string;
}

/** `find` returns undefined for a value that is no reference. */
async function resolveWith<Value>(
  given: Readonly<Record<string, Value>>,
  find: (name: string, value: string) => Promise<SecretLookup | undefined>,
): Promise<ResolvedParameters<Value>> {
  const values: [string, Value | string][] = [];
  const secrets: string[] = [];
  // All at once, so that their timeouts do not add up.
  const entries = Object.entries(given);
  const all = await Promise.all(
    entries.map(([name, value]) => (typeof value === "string" ? find(name, value) : undefined)),
  );
  for (const [index, [name, value]] of entries.entries()) {
    const found = all[index];
    if (found === undefined) values.push([name, value]);
    else if ("secret" in found) {
      values.push([name, found.secret]);
      if (found.secret !== "") secrets.push(found.secret);
    }
  }

  const marked = values.flatMap(([, value]) => (typeof value === "string" ? embeddedPasswords(value) : []));
  return { given: Object.fromEntries(values), secrets: [...secrets, ...marked.filter(isDistinctive)] };
}

function formatMissing(name: string, problem: string): string {
  return `the secret of parameter ${name} cannot be used here: ${problem}`;
}

function referencedFile(value: string): string | undefined {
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

/** Strips one trailing line break. */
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
