// The self-signed certificate that `systole arbiter` needs on any address but loopback.

import { execFileSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** Creates it in that directory. Returns the arbiter's flags, and the fingerprint for the nodes. */
export function arbiterCertificate(directory: string): { flags: string[]; fingerprint: string } {
  const [cert, key] = [join(directory, "arbiter.pem"), join(directory, "arbiter.key")];
  const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=arbiter";
  mkdirSync(directory, { recursive: true });
  execFileSync("openssl", [...request.split(" "), "-keyout", key, "-out", cert], { stdio: "ignore" });
  return { flags: ["--cert", cert, "--key", key], fingerprint: new X509Certificate(readFileSync(cert)).fingerprint256 };
}
