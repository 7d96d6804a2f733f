// A self-signed certificate for the mocks of a test.

import { readFileSync } from "node:fs";
import { isIP } from "node:net";
import { join } from "node:path";
import { runSync } from "../lab/command.ts";

/** `file` has the certificate, which is its own authority. */
export function createCertificate(directory: string, hosts: readonly string[]) {
  const [file, keyFile] = [join(directory, "mock-cert.pem"), join(directory, "mock-key.pem")];
  const names = hosts.map((host) => `${isIP(host) === 0 ? "DNS" : "IP"}:${host}`).join(",");
  const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", keyFile];
  runSync(["openssl", "req", "-x509", ...key, "-subj", "/CN=mock", "-addext", `subjectAltName=${names}`, "-out", file]);
  return { file, cert: readFileSync(file, "utf8"), key: readFileSync(keyFile, "utf8") };
}
