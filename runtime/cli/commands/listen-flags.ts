// Reads the flags of the commands that run a server: --listen, --cert and --key.

import { isIP } from "node:net";
import { MAX_CREDENTIAL_BYTES, readFileBounded } from "../../os/bounded-read.ts";
import { errorText, SystoleError } from "../../os/errors.ts";
import type { TlsIdentity } from "../../os/http/server.ts";

export interface ListenFlags {
  readonly listen: string;
  readonly cert?: string;
  readonly key?: string;
}

export function parseListenAddress(text: string): { readonly address: string; readonly port: number } {
  const match = /^(?:\[([^\]]+)\]|([^:]+)):(\d{1,5})$/.exec(text);
  const address = match?.[1] ?? match?.[2] ?? "";
  const port = Number(match?.[3] ?? -1);
  if (isIP(address) !== 0 && port >= 0 && port <= 65_535) return { address, port };
  throw new SystoleError(
    "request-invalid",
    `--listen is ${text}, which is not an address with a port. Give one such as 192.0.2.9:7800 or [2001:db8::9]:7800.`,
  );
}

/** Reads the certificate and its key, if given. `name` names the server in errors, such as "the arbiter". */
export function readTlsFiles({ cert, key }: ListenFlags, name: string): TlsIdentity | undefined {
  if (cert === undefined && key === undefined) return undefined;
  if (cert === undefined || key === undefined)
    throw new SystoleError("request-invalid", "--cert and --key need each other: give both.");
  try {
    const read = (file: string) => readFileBounded(file, MAX_CREDENTIAL_BYTES).toString();
    return { cert: read(cert), key: read(key) };
  } catch (error) {
    const text = `The certificate or its key cannot be read, so ${name} does not start (${errorText(error)}).`;
    throw new SystoleError("config-unreadable", text);
  }
}
