// Reads and validates CIBs from files and standard input.

import { foreignFile } from "../formats/foreign.ts";
import { decompress, MAX_CIB_FILE_BYTES, readText, TextError } from "../formats/text.ts";
import { parseXml, XmlError } from "../formats/xml.ts";
import { type Element, element } from "../kernel/cib/element.ts";
import { type Diagnostic, problemText, validateCib } from "../model/validate.ts";
import { readFileBounded, TooLargeError } from "../os/bounded-read.ts";
import { errorText, invalidData, refused, systemCode } from "../os/errors.ts";
import { withStoredDeviceType } from "../pacemaker-tools/agents/device-names.ts";
import type { CliIo } from "./io.ts";

const TAR_MAGIC = "ustar";
const TAR_MAGIC_OFFSET = 257;

function displayName(file: string): string {
  return file === "-" ? "Standard input" : file;
}

export interface CibDocument {
  readonly cib: Element;
  readonly text: string;
}

/**
 * Reads a CIB from a file, or from standard input for "-". Wraps a lone <configuration> in a <cib>.
 * @throws SystoleError with the position, unless the file is a CIB in XML
 */
export async function readCibFile(io: CliIo, file: string): Promise<Element> {
  return (await readCibDocument(io, file)).cib;
}

export async function readCibDocument(io: CliIo, file: string): Promise<CibDocument> {
  const plain = decode(decompress, await readInput(io, file), file);
  const isArchive = plain.toString("latin1", TAR_MAGIC_OFFSET, TAR_MAGIC_OFFSET + TAR_MAGIC.length) === TAR_MAGIC;
  const text = decode(readText, isArchive ? await cibInReport(plain, file) : plain, file);
  // The file may come from pcs or cibadmin.
  const root = withStoredDeviceType(parse(text, file));
  if (root.name === "configuration") return { cib: element("cib", {}, [root]), text };
  if (root.name === "cib") return { cib: root, text };
  throw invalidData(
    "not-a-cib",
    `${displayName(file)} is a <${root.name.slice(0, 80)}>, not a CIB. Give a <cib> or a <configuration>, as "systole cib query" prints it.`,
  );
}

/** An archive from `systole report` is accepted in place of a CIB. */
async function cibInReport(tar: Buffer, file: string): Promise<Uint8Array> {
  const { readTar } = await import("../plugin-host/bundling.ts");
  const { PluginError } = await import("../plugin-host/plugin-error.ts");
  try {
    const entries = await readTar(tar, file);
    const entry = entries.find(({ path }) => /^[^/]+\/cib\.xml$/.test(path));
    if (entry?.bytes !== undefined) return entry.bytes;
  } catch (error) {
    if (!(error instanceof PluginError)) throw error;
    throw invalidData("packed-unreadable", `${displayName(file)} is corrupt. Use another copy.`);
  }
  throw invalidData(
    "not-a-cib",
    `${displayName(file)} is an archive without a CIB. Give a file that "systole report" wrote.`,
  );
}

/** Reads a file, or standard input for "-". @throws SystoleError if it is unreadable or larger than any CIB */
export async function readInput(io: CliIo, file: string): Promise<Uint8Array> {
  try {
    return file === "-" ? await io.readStdin(MAX_CIB_FILE_BYTES) : readFileBounded(file, MAX_CIB_FILE_BYTES);
  } catch (error) {
    if (error instanceof TooLargeError) {
      const text = `${displayName(file)} has more than ${MAX_CIB_FILE_BYTES} bytes, so it was not read. A CIB is much smaller: check what it is.`;
      throw invalidData("too-large", text);
    }
    const remedy =
      systemCode(error) === "ENOENT"
        ? "Check the path, or give - for standard input."
        : "Check the file and its permissions.";
    throw refused("file-unreadable", `${displayName(file)} cannot be read (${errorText(error)}). ${remedy}`);
  }
}

function decode<Result>(
  read: (bytes: Uint8Array, maxBytes: number) => Result,
  bytes: Uint8Array,
  file: string,
): Result {
  try {
    return read(bytes, MAX_CIB_FILE_BYTES);
  } catch (error) {
    if (error instanceof TextError) throw invalidData(error.code, `${displayName(file)} ${error.message}`);
    throw error;
  }
}

function parse(text: string, file: string): Element {
  try {
    return parseXml(text);
  } catch (error) {
    if (!(error instanceof XmlError)) throw error;
    const foreign = foreignFile(text);
    if (foreign !== undefined) throw invalidData("not-a-cib", `${displayName(file)} is ${foreign}.`);
    throw invalidData(error.code, `${displayName(file)}, ${error.message}`);
  }
}

/** Validates a CIB, and returns its warnings. @throws SystoleError with all errors */
export function refuseInvalid(cib: Element, file: string): readonly Diagnostic[] {
  const problems = validateCib(cib);
  refuse(problems, file);
  return problems;
}

/** @throws SystoleError with all errors, if there are any */
export function refuse(problems: readonly Diagnostic<string>[], file: string): void {
  const errors = problems.filter((problem) => problem.severity === "error");
  if (errors.length === 0) return;
  const [first] = errors;
  const count = errors.length === 1 ? "an error" : `${errors.length} errors`;
  throw invalidData(
    { relayed: first?.code ?? "invalid" },
    `${displayName(file)} has ${count}, so it was not loaded:`,
    errors.map(problemText),
  );
}
