// Implements `systole import`: detects the format, converts the file, and reports the verdict for each line.

import { existsSync } from "node:fs";
import { TextDecoder } from "node:util";
import { writing } from "../../client/errors.ts";
import { readText, TextError } from "../../formats/text.ts";
import { asLines } from "../../model/one-line.ts";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { invalidData, SystoleError } from "../../os/errors.ts";
import { readInput } from "../cib-file.ts";
import type { CliIo } from "../io.ts";
import type { Backend } from "./backends.ts";
import { importCorosync } from "./corosync.ts";
import { type Kind, kindOf } from "./detect-format.ts";
import { type Imported, reportLines } from "./findings.ts";
import { importHaresources } from "./haresources.ts";
import { importHeartbeat } from "./heartbeat.ts";
import { importKeepalived } from "./keepalived/keepalived.ts";
import { type KeepalivedMachine, keepalivedMachine } from "./keepalived/machine.ts";
import type { SourceFile } from "./keepalived/statements.ts";
import { type LocalHost, localHost } from "./local-host.ts";
import type { GivenAddresses } from "./members.ts";

export interface ImportFlags {
  readonly out?: string;
  readonly node?: string;
  readonly address?: GivenAddresses;
  /** The file of each other node of keepalived. */
  readonly peer?: ReadonlyMap<string, string>;
  readonly transport?: Backend;
  readonly force?: true;
  readonly json?: true;
}

/** Real files have a few kilobytes. */
const MAX_BYTES = 1024 * 1024;

/** The formats that configure a node, with the transport that keeps their stack in use. The others give a CIB. */
const OWN_BACKEND: Readonly<Partial<Record<Kind, Backend>>> = { "corosync.conf": "corosync", "ha.cf": "heartbeat" };

function wrongTransportText(kind: Kind, file: string): string {
  const own = OWN_BACKEND[kind];
  if (own === undefined) return `${file} is a ${kind}, which does not configure a transport. Leave out --transport.`;
  return `${file} is a ${kind}. Use --transport ${own}, or leave it out.`;
}

/** Decodes any encoding. Old files have Latin-1 comments, but everything that matters is ASCII. */
export function decodeFile(bytes: Uint8Array, file: string): string {
  try {
    return readText(bytes, MAX_BYTES);
  } catch (error) {
    if (!(error instanceof TextError)) throw error;
    if (error.code !== "not-utf8") throw invalidData(error.code, `${file} ${error.message}`);
    const isText = bytes.every((byte) => byte >= 0x20 || byte === 0x09 || byte === 0x0a || byte === 0x0d);
    if (isText) return new TextDecoder("windows-1252").decode(bytes);
    const explanation =
      'is not a text file. If it is the authkey of Corosync: Systole needs a key of its own ("systole key new FILE").';
    throw invalidData("import-unknown", `${file} ${explanation}`);
  }
}

/** @throws if the text has another format, or is malformed. */
export async function importText(
  text: string,
  file: string,
  options: Pick<ImportFlags, "out" | "node" | "address" | "transport"> & {
    readonly peers?: ReadonlyMap<string, SourceFile>;
  },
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

export async function importFile(io: CliIo, options: ImportFlags, file: string): Promise<void> {
  const called = file === "-" ? "Standard input" : file;
  const text = decodeFile(await readInput(io, file), called);
  const readFile = async (path: string): Promise<string> => decodeFile(await readInput(io, path), path);
  const peers = new Map<string, SourceFile>();
  for (const [node, path] of options.peer ?? []) peers.set(node, { path, text: await readFile(path) });

  const result = await importText(
    text,
    called,
    { ...options, peers },
    { ...localHost(), ...keepalivedMachine(readFile) },
  );
  const { kind, findings, gaps, content, summary, steps } = result;
  const report = asLines([`${called} is a ${kind}.`, ...reportLines(findings)]);
  if (gaps.length > 0) {
    if (!options.json) io.err(report);
    const what = gaps.length === 1 ? "Something is missing" : `${gaps.length} things are missing`;
    throw invalidData("import-incomplete", `${what}, so nothing was written:`, gaps);
  }
  if (options.out !== undefined) write(options.out, content, options.force === true);
  if (options.json) {
    const where = options.out === undefined ? {} : { out: options.out };
    io.out(`${JSON.stringify({ ok: true, file, kind, ...where, findings, steps, content })}\n`);
    return;
  }
  const next = steps.map((step, at) => `  ${at + 1}. ${step}\n`).join("");
  if (options.out === undefined) {
    io.err(`${report}Next:\n${next}`);
    io.data(content);
  } else io.out(`${report}${options.out} is ${summary}. Next:\n${next}`);
}

function write(out: string, content: string, force: boolean): void {
  if (!force && existsSync(out)) throw new SystoleError("file-exists", `${out} exists. Overwrite it with --force.`);
  writing(out, () => writeFileAtomic(out, content, { mode: 0o644 }));
}
