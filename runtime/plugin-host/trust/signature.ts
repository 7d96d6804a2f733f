// Signs and verifies plugins: Ed25519 over the bundle's digest. Trusted keys and policy are in each node's
// configuration file, so that write access to the CIB cannot disable them.

import { createHash, createPublicKey, type KeyObject, sign, verify } from "node:crypto";
import { MAX_CREDENTIAL_BYTES, readFileBounded } from "../../os/bounded-read.ts";
import { errorText, SystoleError } from "../../os/errors.ts";
import { PluginError } from "../plugin-error.ts";

/** require: an unsigned plugin does not run; warn: it runs with a warning event; off: no check. */
export type SignaturePolicy = "require" | "warn" | "off";

export interface TrustedKey {
  readonly file: string;
  /** `SHA256:` and the digest of the key in base64, as OpenSSH writes it. */
  readonly fingerprint: string;
  readonly key: KeyObject;
}

export interface SignatureRules {
  readonly policy: SignaturePolicy;
  readonly keys: readonly TrustedKey[];
}

/** The text that is signed. Its prefix keeps a signature of anything else from being valid here. */
function signedText(sha512: string): Buffer {
  return Buffer.from(`systole plugin ${sha512}`);
}

/** The fingerprint of a public key, computed over its DER form. */
export function fingerprintOf(key: KeyObject): string {
  const der = key.export({ type: "spki", format: "der" });
  return `SHA256:${createHash("sha256").update(der).digest("base64").replace(/=+$/, "")}`;
}

/**
 * Reads a public key in PEM form.
 * @throws SystoleError `key-unreadable`, `key-invalid`.
 */
export function readTrustedKey(file: string): TrustedKey {
  let text: string;
  try {
    text = readFileBounded(file, MAX_CREDENTIAL_BYTES).toString();
  } catch (error) {
    throw new SystoleError(
      "key-unreadable",
      `The public key ${file} cannot be read, so no plugin could be verified with it (${errorText(error)}). Check the path under "pluginSignatures".`,
    );
  }

  if (/PRIVATE KEY/.test(text)) {
    throw new SystoleError(
      "key-invalid",
      `${file} is a private key, and a node needs the public one: "openssl pkey -in ${file} -pubout". Keep the private key off the cluster.`,
    );
  }

  try {
    const key = createPublicKey(text);
    if (key.asymmetricKeyType !== "ed25519") throw new Error(`it is of type ${key.asymmetricKeyType ?? "unknown"}`);
    return { file, fingerprint: fingerprintOf(key), key };
  } catch (error) {
    throw new SystoleError(
      "key-invalid",
      `${file} is not an Ed25519 public key in PEM form (${errorText(error)}). Make one with "openssl genpkey -algorithm ed25519 -out key.pem" and "openssl pkey -in key.pem -pubout".`,
    );
  }
}

/** A detached signature, in base64. */
export function signDigest(sha512: string, privateKey: KeyObject): string {
  return sign(null, signedText(sha512), privateKey).toString("base64");
}

export function signersOf(sha512: string, signatures: readonly string[], keys: readonly TrustedKey[]): TrustedKey[] {
  const text = signedText(sha512);
  return keys.filter(({ key }) =>
    signatures.some((signature) => verify(null, text, key, Buffer.from(signature, "base64"))),
  );
}

export interface SignatureFinding {
  /** Fingerprints of the trusted keys that signed it. */
  readonly signers: readonly string[];
  readonly text: string;
  /** Set if the policy refuses it, or warns. */
  readonly problem?: PluginError;
}

/**
 * Checks the signatures of a bundle against the trusted keys and the policy. `shown` is the plugin's name in messages.
 */
export function verifySignatures(
  shown: string,
  sha512: string,
  signatures: readonly string[],
  { policy, keys }: SignatureRules,
): SignatureFinding {
  const signers = signersOf(sha512, signatures, keys).map(({ fingerprint }) => fingerprint);
  if (signers.length > 0) return { signers, text: `signed by ${signers.join(", ")}` };
  const text =
    signatures.length === 0
      ? "not signed"
      : `${signatures.length} signature(s), none by one of the ${keys.length} trusted keys`;
  if (policy === "off") return { signers, text: `${text} (the policy is off)` };
  const problem = new PluginError(
    "plugin-signature",
    `${shown} is ${signatures.length === 0 ? text : `not signed by a trusted key: ${text}`}.`,
  );
  return { signers, text, problem };
}
