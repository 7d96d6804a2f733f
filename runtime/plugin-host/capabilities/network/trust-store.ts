// The certificate authorities that plugins trust by default: those of Node.js, and those of this machine.
//
// Node.js 20 cannot read the machine's, and later releases read them only once. Parsing them blocks the thread, so
// contexts are created on demand, and reused until a bundle changes.

import { createHash } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { createSecureContext, rootCertificates, type SecureContext, type SecureContextOptions } from "node:tls";
import { setBounded } from "../../bounded-map.ts";

/** The output of `update-ca-certificates` and `update-ca-trust`: on Debian, RHEL and SUSE. */
const MACHINE_BUNDLES = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
  "/etc/ssl/ca-bundle.pem",
];

/** The most cached contexts. Each combination of ciphers, versions and client certificate needs one. */
const MAX_CONTEXTS = 16;
const CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/** A text that changes with the file. Empty if the file is missing or hidden. */
function revisionOf(file: string): string {
  try {
    const status = statSync(file, { throwIfNoEntry: false });
    return status === undefined ? "" : `${status.ino} ${status.size} ${status.ctimeMs}`;
  } catch {
    return "";
  }
}

function withoutWhitespace(certificate: string): string {
  return certificate.replace(/\s/g, "");
}

export class TrustStore {
  readonly #files: readonly string[];
  readonly #extraFile: string | undefined;
  readonly #bundles = new Map<string, { readonly revision: string; readonly certificates: readonly string[] }>();
  readonly #contexts = new Map<string, SecureContext>();

  constructor(files: readonly string[] = MACHINE_BUNDLES, extraFile = process.env["NODE_EXTRA_CA_CERTS"]) {
    this.#files = files;
    this.#extraFile = extraFile;
  }

  /** A context with these options, which trusts what the bundles contain now. */
  contextFor(options: SecureContextOptions): SecureContext {
    for (const file of this.#files) this.#refresh(file);
    // Node.js 20 drops NODE_EXTRA_CA_CERTS from a context that is extended, so they are added here. Like Node.js, this
    // reads them once.
    if (this.#extraFile && !this.#bundles.has(this.#extraFile)) this.#refresh(this.#extraFile);

    const key = createHash("sha256").update(JSON.stringify(options)).digest("hex");
    const context = this.#contexts.get(key) ?? this.#createContext(options);
    setBounded(this.#contexts, key, context, MAX_CONTEXTS);
    return context;
  }

  #refresh(file: string): void {
    const revision = revisionOf(file);
    if (revision === this.#bundles.get(file)?.revision) return;

    try {
      const text = revision === "" ? "" : readFileSync(file, "latin1");
      this.#bundles.set(file, { revision, certificates: text.match(CERTIFICATE) ?? [] });
      this.#contexts.clear();
    } catch {
      // A failing disk must not prevent fencing. The last content counts, and the next connection reads again.
    }
  }

  /**
   * Adds the machine's authorities to the defaults. The option `ca` would replace the defaults instead, and they cannot
   * be listed where Node.js takes them from OpenSSL.
   */
  #createContext(options: SecureContextOptions): SecureContext {
    const secureContext = createSecureContext(options);
    const known = new Set(rootCertificates.map(withoutWhitespace));

    // They are added singly, because OpenSSL stops at a damaged certificate.
    for (const certificate of [...this.#bundles.values()].flatMap(({ certificates }) => certificates)) {
      const content = withoutWhitespace(certificate);
      if (!known.has(content)) secureContext.context.addCACert(certificate);
      known.add(content);
    }
    return secureContext;
  }
}
