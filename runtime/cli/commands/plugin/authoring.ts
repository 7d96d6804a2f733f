// `systole plugin pack`, `bundle` and `sign`: tools for plugin authors, which need no running node.

import { createPrivateKey, createPublicKey, type KeyObject } from "node:crypto";
import { writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { bundlePlugin } from "../../../client/plugins/bundle.ts";
import { given } from "../../../kernel/objects.ts";
import { MAX_CREDENTIAL_BYTES, readFileBounded } from "../../../os/bounded-read.ts";
import { errorText, SystoleError } from "../../../os/errors.ts";
import { fingerprintOf, signDigest } from "../../../plugin-host/signatures.ts";
import type { CliIo } from "../../io.ts";
import { printResult } from "../../session.ts";

export interface SignFlags {
  readonly key: string;
  readonly out?: string;
  readonly bundled?: true;
  readonly json?: true;
}

export interface PackFlags {
  readonly out?: string;
  readonly key?: string;
  readonly prepare?: true;
  readonly json?: true;
}

export async function runPack(io: CliIo, options: PackFlags, project: string): Promise<void> {
  const pack = await import("../../../authoring/project/pack.ts");
  const key = options.key === undefined ? undefined : readPrivateKey(options.key);
  const packed = await pack.packPlugin(project, key?.privateKey);
  const { manifest, packageName, version, sha512, libraries } = packed;
  const { kind, name } = manifest;

  const file = options.prepare ? pack.writePackedDirectory(packed) : (options.out ?? pack.tarballName(packed));
  const bytes = options.prepare ? undefined : await pack.writeTarball(packed, file);
  const warnings = [...packed.warnings, ...(options.prepare ? pack.dependencyWarnings(packed) : [])];

  const facts = { kind, name, package: packageName, version, sha512, libraries, warnings };
  const data = { file: resolve(file), ...facts, ...given({ bytes, key: key?.fingerprint }) };
  const text = [
    ...warnings.map((warning) => `Warning: ${warning}`),
    `${file} has the ${kind} ${name} ${version}${libraries.length === 0 ? "" : `, with ${libraries.join(", ")}`}.`,
    `Its digest is ${sha512}${key === undefined ? "" : `, signed by ${key.fingerprint}`}`,
  ].join("\n");
  // With --prepare, this command runs inside `npm pack`, whose standard output is read by scripts.
  if (options.prepare && !options.json) io.err(`${text}\n`);
  else printResult(io, options, data, text);
}

export async function writeBundle(
  io: CliIo,
  options: { readonly json?: true; readonly workspace?: boolean },
  spec: string,
  file: string,
): Promise<void> {
  const { bytes, sha512, version, signatures } = await bundlePlugin(spec, options);
  try {
    writeFileSync(file, bytes);
  } catch (error) {
    throw new SystoleError("directory-unwritable", `The bundle cannot be written to ${file}: ${errorText(error)}.`);
  }
  const text = `${file} has the bundle, ${bytes.length} bytes, ${sha512}.`;
  printResult(io, options, { file, sha512, bytes: bytes.length, ...given({ version, signatures }) }, text);
}

export async function signPlugin(io: CliIo, options: SignFlags, spec: string): Promise<void> {
  const { sha512 } = await bundlePlugin(spec, options);
  const { privateKey, fingerprint } = readPrivateKey(options.key);
  const signature = signDigest(sha512, privateKey);
  if (options.out !== undefined) writeFileSync(options.out, `${signature}\n`);
  const text =
    options.out === undefined ? signature : `${options.out} has the signature of ${sha512} by ${fingerprint}.`;
  printResult(io, options, { sha512, signature, key: fingerprint }, text);
}

function readPrivateKey(file: string): { readonly privateKey: KeyObject; readonly fingerprint: string } {
  try {
    const privateKey = createPrivateKey(readFileBounded(file, MAX_CREDENTIAL_BYTES));
    if (privateKey.asymmetricKeyType !== "ed25519")
      throw new Error(`it is of type ${privateKey.asymmetricKeyType ?? "unknown"}`);
    return { privateKey, fingerprint: fingerprintOf(createPublicKey(privateKey)) };
  } catch (error) {
    throw new SystoleError(
      "key-invalid",
      `${file} is not an Ed25519 private key in PEM form (${errorText(error)}). Make one with "openssl genpkey -algorithm ed25519 -out ${file}".`,
    );
  }
}
