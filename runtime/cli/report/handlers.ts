// Implements `systole report`: collects the data and writes the archive or the page.

import { writeFileSync } from "node:fs";
import { isIP } from "node:net";
import { gzipSync } from "node:zlib";
import { packTar } from "modern-tar";
import type { ReportData } from "../../client/report/data.ts";
import { collectFromCluster } from "../../client/report/live.ts";
import { collectFromDisk } from "../../client/report/stored.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { errorText, SystoleError, systemCode } from "../../os/errors.ts";
import { isDown } from "../commands/doctor/handlers.ts";
import { timeOf } from "../commands/events/handlers.ts";
import type { CliIo } from "../io.ts";
import { printResult, type SessionOptions, withClient } from "../session.ts";
import { anonymize } from "./anonymize.ts";
import { reportFiles } from "./files.ts";

const OWNER_ONLY_MODE = 0o600;

export interface ReportOptions extends SessionOptions {
  readonly since: string;
  readonly until?: string;
  readonly anonymous?: true;
  readonly html?: true;
  readonly config: string;
}

export async function writeReport(io: CliIo, file: string | undefined, options: ReportOptions): Promise<void> {
  const time = timeOf(options);
  const data = await withClient(io, options, (client) => collectFromCluster(client, time)).catch((error: unknown) => {
    if (isDown(error)) return collectFromDisk(options.config, error, time);
    throw error;
  });
  const { takenEpochMs, silent } = data;
  const directory = defaultName(takenEpochMs);
  const files = reportFiles(data, time, directory);
  const shown = options.anonymous ? anonymize(files, namesIn(data)) : files;
  const path = file ?? `${directory}.tar.gz`;
  const mtime = new Date(takenEpochMs);
  const entries = shown.map(({ path: name, text: body }) => ({
    header: { name, size: Buffer.byteLength(body), mode: OWNER_ONLY_MODE, mtime },
    body,
  }));
  write(path, gzipSync(await packTar(entries)));
  const nodes = data.nodes.map(({ node }) => node);
  const text = `${path} has a report of ${nodes.join(", ")}. Its secrets are replaced by ******. Review it before you share it.`;
  const missing = `Warning: no answer from ${silent.join(", ")}. Run "systole report" there, too.`;
  printResult(io, options, { file: path, nodes, silent }, text, silent.length === 0 ? [] : [missing]);
}

export async function writeHtmlReport(io: CliIo, file: string | undefined, options: ReportOptions): Promise<void> {
  const time = timeOf(options);
  const { htmlReport } = await import("../../web/report.ts");
  const { html, silent, withoutDetails } = await withClient(io, options, (client) => htmlReport(client, time));
  const path = file ?? `${defaultName(Date.now())}.html`;
  write(path, Buffer.from(html));
  const notes = [
    ...(silent.length === 0 ? [] : [`Warning: not online: ${silent.join(", ")}. What only they recorded is missing.`]),
    ...(withoutDetails === 0 ? [] : [`${withoutDetails} resources are listed without their details.`]),
  ];
  const text = `${path} opens in a browser. Its secrets are redacted. Review it before you share it.`;
  printResult(io, options, { file: path, silent, withoutDetails }, text, notes);
}

function defaultName(epochMs: number): string {
  return `systole-report-${new Date(epochMs).toISOString().slice(0, 19).replace("T", "-").replaceAll(":", "")}`;
}

function namesIn({ cluster, nodes, silent, cib }: ReportData): Parameters<typeof anonymize>[1] {
  const names = [...new Set([...nodes.map(({ node }) => node), ...silent])].sort();
  const hosts = nodes.flatMap(({ files }) =>
    files.flatMap(({ text }) => /^ {2}"host": "([^"]+)"/m.exec(text)?.[1] ?? []),
  );
  const remotes = cib === undefined ? [] : [...remoteNodes(cib).values()].filter(({ kind }) => kind !== "bundle");
  const servers = remotes.flatMap(({ server }) => (server === undefined || isIP(server) !== 0 ? [] : server));
  return {
    cluster,
    nodes: [...names, ...remotes.map(({ name }) => name)],
    hosts: [...new Set([...hosts, ...servers])],
  };
}

/** @throws SystoleError `file-exists`, `directory-unwritable`. */
function write(path: string, bytes: Uint8Array): void {
  try {
    writeFileSync(path, bytes, { mode: OWNER_ONLY_MODE, flag: "wx" });
  } catch (error) {
    if (systemCode(error) === "EEXIST")
      throw new SystoleError("file-exists", `${path} exists already and was left as it is. Choose another name.`);
    const text = `No report was written: ${path} cannot be created (${errorText(error)}). Choose a writable directory with free space.`;
    throw new SystoleError("directory-unwritable", text);
  }
}
