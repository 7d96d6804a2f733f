// Bundles a plugin package and reads its detached signatures. Needs no running node.

import { existsSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { given } from "../../kernel/objects.ts";
import { MAX_SOURCE_LENGTH } from "../../model/records/plugin-lock.ts";
import { MAX_CREDENTIAL_BYTES, readFileBounded } from "../../os/bounded-read.ts";
import { errorText, invalidData, refused } from "../../os/errors.ts";
import {
  type Bundle,
  bundlePackage,
  digestOf,
  openPackage,
  openTarball,
  PACKED_FILES,
  type PackageSource,
  refuseOpenBundle,
  withWorkspace,
} from "../../plugin-host/bundling.ts";
import { MAX_BUNDLE_BYTES } from "../../plugin-host/contracts.ts";
import { PluginError } from "../../plugin-host/plugin-error.ts";

export interface PluginBundle extends Bundle {
  readonly source: string;
  readonly version?: string;
  /** The signatures that a packed plugin brings along. */
  readonly signatures?: readonly string[];
}

export interface SignedBundle {
  readonly bundle: PluginBundle;
  readonly signatures: readonly string[];
}

export interface BundleOptions {
  /** The file is already a bundle: use its bytes as they are. */
  readonly bundled?: boolean;
  readonly forDebugger?: boolean;
  /** False: nothing is taken from the npm workspace around the package. */
  readonly workspace?: boolean;
  /** Refuse a bundle with another digest. */
  readonly sha512?: string;
}

const URL_SCHEME = /^[a-z][a-z0-9+.-]*:\/\//i;

/** `spec` is a file, a directory, a tarball, its HTTPS URL, or the name of an npm package. None of its code runs. */
export async function bundlePlugin(
  spec: string,
  { bundled, forDebugger = false, workspace = true, sha512 }: BundleOptions = {},
): Promise<PluginBundle> {
  const isBundle = bundled && !URL_SCHEME.test(spec);
  const bundle = await orPluginFailure(isBundle ? readBundle(spec) : buildBundle(spec, forDebugger, workspace));
  if (sha512 === undefined || bundle.sha512 === sha512) return bundle;

  const text = `${bundle.source} has the digest ${bundle.sha512}, not ${sha512}. Nothing was changed. The digest is not the hash of the file: use the one that "systole plugin pack" prints. If you did, check the source with its author.`;
  throw refused("plugin-other-bytes", text);
}

/** Converts a PluginError to a SystoleError with the same code. */
export async function orPluginFailure<Result>(work: Promise<Result>): Promise<Result> {
  try {
    return await work;
  } catch (error) {
    throw error instanceof PluginError ? invalidData(error.code, error.message) : error;
  }
}

async function buildBundle(spec: string, forDebugger: boolean, workspace: boolean): Promise<PluginBundle> {
  const isUrl = URL_SCHEME.test(spec);
  const source = await (isUrl ? openUrl(spec) : openPackage(spec, process.cwd()));
  try {
    if (source.asksFullTrust === true) throw fullTrustRefusal(source.shown);
    const bundle = await bundlePackage(workspace ? withWorkspace(source) : source, forDebugger);
    const { npmName, version } = source;
    const location = isUrl ? source.shown.slice(0, MAX_SOURCE_LENGTH) : basename(resolve(spec));
    const origin = npmName === undefined || version === undefined ? location : `${npmName}@${version}`;
    return { ...bundle, source: origin, ...given({ version, signatures: packedSignatures(source) }) };
  } finally {
    source.dispose();
  }
}

async function openUrl(url: string): Promise<PackageSource> {
  const { download } = await import("./download.ts");
  const { bytes, shown } = await download(url);
  return await openTarball(bytes, shown);
}

function packedSignatures({ directory, isPacked }: PackageSource): string[] | undefined {
  const file = join(directory, PACKED_FILES.signature);
  return isPacked === true && existsSync(file) ? readSignatures([file]) : undefined;
}

/** The detached signatures, and those of the package. */
export function signaturesOf({ bundle, signatures }: SignedBundle): string[] {
  return [...new Set([...signatures, ...(bundle.signatures ?? [])])];
}

/** Full trust is granted only in a node's configuration file, never through a bundle. */
function fullTrustRefusal(spec: string): PluginError {
  const path = existsSync(spec) ? resolve(spec) : spec;
  const text = `Plugin ${spec} asks for full trust, which no command can grant. Install it on each node, and add "trustedPlugins": [${JSON.stringify(path)}] to the node's configuration file. To work on it, give --full-trust to "agent run" or "dev".`;
  return new PluginError("plugin-trust", text);
}

async function readBundle(file: string): Promise<PluginBundle> {
  let bytes: Uint8Array;
  try {
    bytes = Uint8Array.from(readFileBounded(file, MAX_BUNDLE_BYTES));
  } catch (error) {
    throw new PluginError("plugin-unreadable", `The bundle ${file} cannot be read: ${errorText(error)}.`);
  }
  refuseOpenBundle(bytes, `Plugin ${file}`);
  return { bytes, sha512: digestOf(bytes), source: basename(file) };
}

export function readSignatures(files: readonly string[] = []): string[] {
  return files.map((file) => {
    let signature: string;
    try {
      signature = readFileBounded(file, MAX_CREDENTIAL_BYTES).toString().trim();
    } catch (error) {
      const text = `The signature ${file} cannot be read: ${errorText(error)}. Check the path.`;
      throw refused("plugin-signature", text);
    }
    if (/^[A-Za-z0-9+/]{86}==$/.test(signature)) return signature;
    const text = `${file} is not a signature as "systole plugin sign" writes it: 64 bytes in base64.`;
    throw refused("plugin-signature", text);
  });
}
