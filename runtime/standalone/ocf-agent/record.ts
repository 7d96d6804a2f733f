// Implements `ctx.record`, a text that all instances of a resource share, under Pacemaker. It is kept in the same
// cluster property as Systole uses. A patchset that names its source version applies to that version only, which makes
// it a compare and swap. Source: cibadmin(8), crm_diff(8).

import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { setTimeout as wait } from "node:timers/promises";
import { patchsetToXml } from "../../formats/diff.ts";
import { formatXml, parseXml } from "../../formats/xml.ts";
import { diffElements } from "../../kernel/cib/diff.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { versionOf, withVersion } from "../../kernel/cib/version.ts";
import { sharedRecord, sharedRecordEdit } from "../../model/records/shared-record.ts";
import { isCalledByCluster, runTool } from "./cluster.ts";

/**
 * How long a write is retried. Every result of an operation changes the CIB's version, so a busy cluster needs several
 * attempts.
 */
const RETRY_FOR_MS = 4_000;
const MAX_BACKOFF_MS = 100;

function queryCib(): Element {
  const { status, stdout, stderr } = runTool("cibadmin", ["--query"]);
  if (status !== 0) throw new Error(`The shared record cannot be read from Pacemaker's CIB: ${stderr}`);
  return parseXml(stdout);
}

function patchFor(cib: Element, resource: string, value: string): string {
  const edited = applyEdits(cib, [sharedRecordEdit(cib, resource, value)]);
  if (!edited.ok) throw new Error(`The shared record cannot be written: ${edited.reason}`);
  const source = versionOf(cib);
  const target = { ...source, epoch: source.epoch + 1, numUpdates: 0 };
  const next = withVersion(edited.cib, target);
  return formatXml(patchsetToXml({ source, target, changes: diffElements(cib, next) }, next));
}

/** Throws if Pacemaker does not respond: "never written" would be a dangerous guess. */
function readRecord(resource: string): string | undefined {
  return sharedRecord(queryCib(), resource);
}

async function replaceRecord(resource: string, expected: string | undefined, value: string): Promise<boolean> {
  const endMs = performance.now() + RETRY_FOR_MS;
  let failure: string | undefined;
  do {
    const cib = queryCib();
    if (cib.attributes["have-quorum"] !== "1") throw new Error("The shared record cannot be written without quorum.");
    const current = sharedRecord(cib, resource);
    // After a failed attempt, finding the new value proves nothing: that attempt may have been applied although its
    // response was lost, or another node may have written the same value. Report the outcome as unknown.
    if (failure !== undefined && current === value) break;

    if (current !== expected) return false;
    if (current === value) return true;

    const { status, stderr } = runTool("cibadmin", ["--patch", "--xml-pipe"], patchFor(cib, resource, value));
    if (status === 0) return true;
    failure = stderr;
    await wait(Math.random() * MAX_BACKOFF_MS);
  } while (performance.now() < endMs);
  throw new Error(`It is unknown whether the shared record was written: ${failure}`);
}

/**
 * The record for one call. A tool such as ocf-tester calls the agent where there is no cluster; `file` holds the record
 * then.
 */
export function openRecord(file: string) {
  let hasCluster: boolean | undefined;
  const usesCluster = (): boolean =>
    (hasCluster ??= isCalledByCluster() || runTool("cibadmin", ["--query"]).status === 0);
  const readFile = (): string | undefined => (existsSync(file) ? readFileSync(file, "utf8") : undefined);
  return {
    read: (resource: string) => (usesCluster() ? readRecord(resource) : readFile()),
    async replace(resource: string, expected: string | undefined, value: string): Promise<boolean> {
      if (usesCluster()) return await replaceRecord(resource, expected, value);
      if (readFile() !== expected) return false;
      writeFileSync(file, value);
      return true;
    },
  };
}
