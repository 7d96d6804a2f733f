// Converts the configuration file of another cluster manager: detects its format, and calls the importer for it.

import { invalidData } from "../../os/errors.ts";
import type { Backend } from "./backends.ts";
import { importCorosync } from "./corosync.ts";
import { type Kind, kindOf } from "./detect-format.ts";
import type { Imported } from "./findings.ts";
import { importHaresources } from "./haresources.ts";
import { importHeartbeat } from "./heartbeat.ts";
import { importKeepalived } from "./keepalived/keepalived.ts";
import type { KeepalivedMachine } from "./keepalived/machine.ts";
import type { SourceFile } from "./keepalived/statements.ts";
import type { LocalHost } from "./local-host.ts";
import type { GivenAddresses } from "./members.ts";

export interface ImportOptions {
  readonly out?: string;
  readonly node?: string;
  readonly address?: GivenAddresses;
  readonly transport?: Backend;
}

/**
 * The formats that become a node's configuration, each with the transport that keeps its stack in use. The other
 * formats become a CIB.
 */
const OWN_BACKEND: Readonly<Partial<Record<Kind, Backend>>> = { "corosync.conf": "corosync", "ha.cf": "heartbeat" };

function wrongTransportText(kind: Kind, file: string): string {
  const backend = OWN_BACKEND[kind];
  if (backend === undefined)
    return `${file} is a ${kind}, which does not configure a transport. Leave out --transport.`;
  return `${file} is a ${kind}. Use --transport ${backend}, or leave it out.`;
}

/**
 * Converts the text of `file`, whose name is used in messages. @throws if the format is unknown, or the text malformed.
 */
export async function importText(
  text: string,
  file: string,
  options: ImportOptions & { readonly peers?: ReadonlyMap<string, SourceFile> },
  local: LocalHost & KeepalivedMachine,
): Promise<Imported & { readonly kind: Kind }> {
  const found = kindOf(text, file, local.hostName);
  if ("other" in found) throw invalidData("import-unknown", `${file} is ${found.other}.`);
  const { kind } = found;
  // Without --out, the next steps name the paths of the manual.
  const out = options.out ?? (kind in OWN_BACKEND ? "/etc/systole/node.json" : "cib.xml");
  const keepsTransport = options.transport !== undefined && options.transport !== "udp";
  if (keepsTransport && options.transport !== OWN_BACKEND[kind])
    throw invalidData("import-transport", wrongTransportText(kind, file));

  const { node, peers = new Map() } = options;
  if (kind === "keepalived.conf")
    return { kind, ...(await importKeepalived({ file: { path: file, text }, node, peers, out }, local)) };
  if (peers.size > 0)
    throw invalidData("import-invalid", `${file} is a ${kind}. --peer is only for a keepalived.conf.`);

  if (kind === "haresources") return { kind, ...importHaresources(text, out, local) };
  const request = { ...options, keepsTransport, addresses: options.address ?? new Map(), out };
  const result = kind === "ha.cf" ? importHeartbeat(text, request, local) : importCorosync(text, request, local);
  return { kind, ...(await result) };
}
