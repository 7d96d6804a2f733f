// The audit log: one JSON line per permission check and per control request, allowed or not. Also derives the smallest
// manifest that allows what was logged. Parameters appear as placeholders, so that the proposal fits other instances
// too. Secrets are never written.

import { createWriteStream, type WriteStream } from "node:fs";
import { finished } from "node:stream/promises";
import { type GrantRequest, needsFlag, scopeSuffix } from "../../../sdk/grants/requests.ts";
import { PERMISSION_KINDS, type Permissions } from "../../../sdk/permissions.ts";
import { isRecord } from "../../kernel/objects.ts";
import { escapeControls } from "../../model/one-line.ts";
import { tryParseJson } from "../../model/values/text.ts";
import { errorText } from "../../os/errors.ts";
import { isFlag } from "./grants.ts";

type AuditedKind = GrantRequest["kind"];

const AUDITED_KINDS: readonly AuditedKind[] = [...PERMISSION_KINDS, "shell", "legacyTls"];

export interface PluginUse {
  /** ISO 8601. */
  readonly time: string;
  readonly node: string;
  /** `agents/process` */
  readonly plugin: string;
  readonly resource: string;
  readonly permission: AuditedKind;
  /** The request, redacted. */
  readonly asked: string;
  /** The line of a manifest that allows exactly this, with parameters as placeholders. */
  readonly line: string;
  readonly allowed: boolean;
}

/** One request to the control socket. */
export interface AuditedCall {
  /** ISO 8601. */
  readonly time: string;
  readonly node: string;
  /** `ann@n1`, and its number. */
  readonly user: string;
  readonly uid: number;
  /** The API method: `cib-change`. */
  readonly call: string;
  /** Ids and names, no values. */
  readonly object: string;
  /** "done", or the error code. */
  readonly outcome: string;
}

export interface Audit {
  write(line: PluginUse | AuditedCall): void;
  /** Opens the file again after log rotation. */
  reopen(): void;
  /** Resolves when everything is written. */
  close(): Promise<void>;
}

/** Beyond this backlog, lines are dropped. */
const MAXIMUM_BACKLOG_BYTES = 4 * 1024 * 1024;
/** The shortest value that is replaced by a placeholder. A shorter one would match anywhere. */
const SHORTEST_VALUE = 2;

/** Opens the file for appending. `warn` receives write errors. */
export function openAudit(file: string, warn: (text: string) => void): Audit {
  const open = (): WriteStream => {
    const opened = createWriteStream(file, { flags: "a", mode: 0o600 });
    opened.on("error", (error) =>
      warn(`The audit log cannot be written to ${file} (${errorText(error)}): check path and disk.`),
    );
    return opened;
  };

  /** Resolves when the stream is flushed or has failed. */
  const end = async (ended: WriteStream): Promise<void> => {
    ended.end();
    await finished(ended).catch(() => undefined);
  };

  let stream = open();
  let oldFilesClosed = Promise.resolve();
  let dropped = 0;
  return {
    write(line) {
      const broken = stream.errored !== null;
      if (broken || stream.writableLength > MAXIMUM_BACKLOG_BYTES) {
        dropped += 1;
        if (dropped === 1 && !broken) warn(`The disk is too slow for the audit log: lines of ${file} are dropped.`);
        return;
      }
      stream.write(`${escapeControls(JSON.stringify(line))}\n`);
    },
    reopen() {
      const before = [oldFilesClosed, end(stream)];
      oldFilesClosed = Promise.all(before).then(() => undefined);
      stream = open();
      dropped = 0;
    },
    async close() {
      await Promise.all([oldFilesClosed, end(stream)]);
    },
  };
}

/** Characters that delimit a value. */
const EDGE = /[\s/:=,?&@[\]]/;

function isWhole(text: string, at: number, length: number): boolean {
  const before = at === 0 ? "" : text.charAt(at - 1);
  const after = text.charAt(at + length);
  return (before === "" || EDGE.test(before)) && (after === "" || EDGE.test(after));
}

/** Replaces parameter values by placeholders, the longest first. */
export function withPlaceholders(line: string, values: Readonly<Record<string, unknown>>): string {
  const known = Object.entries(values)
    .flatMap(([name, value]) =>
      (Array.isArray(value) ? value : [value]).map((one) => ({ name, text: String(one ?? "") })),
    )
    .filter(({ text }) => text.length >= SHORTEST_VALUE)
    .sort((a, b) => b.text.length - a.text.length || (a.name < b.name ? -1 : 1));
  let general = line.replaceAll("*", "?").replaceAll(/[{}]/g, "?");
  for (const { name, text } of known) {
    for (let at = general.indexOf(text); at >= 0; at = general.indexOf(text, at + 1)) {
      const inside = general.lastIndexOf("{", at) > general.lastIndexOf("}", at);
      if (!inside && isWhole(general, at, text.length))
        general = `${general.slice(0, at)}{${name}}${general.slice(at + text.length)}`;
    }
  }
  return general;
}

/** The manifest line that allows a request. `exactPattern` is the redacted pattern that matches only this request. */
export function proposedLine(
  request: GrantRequest,
  exactPattern: string,
  values: Readonly<Record<string, unknown>>,
): string {
  if (needsFlag(request)) return "true";
  // The stars in the suffix of a path's scope are meant as wildcards, so they must not be escaped.
  const suffix = "path" in request ? scopeSuffix(request) : "";
  return withPlaceholders(exactPattern.slice(0, exactPattern.length - suffix.length), values) + suffix;
}

function isKind(value: unknown): value is AuditedKind {
  return AUDITED_KINDS.some((kind) => kind === value);
}

/** Parses an audit line. "call" for a control request, undefined for an invalid line. */
function readUse(line: string): Pick<PluginUse, "plugin" | "permission" | "line"> | "call" | undefined {
  const use = tryParseJson(line);
  if (!isRecord(use)) return undefined;
  if ("call" in use && "uid" in use) return "call";

  const { plugin, permission, line: manifestLine } = use;
  if (typeof plugin !== "string" || !isKind(permission) || typeof manifestLine !== "string") return undefined;
  return { plugin, permission, line: manifestLine };
}

export interface Proposal {
  readonly plugin: string;
  readonly permissions: Permissions;
}

/**
 * The smallest permissions per plugin that allow all logged requests, including denied ones. `unreadable` counts
 * invalid lines.
 */
export function proposePermissions(text: string): {
  readonly proposals: readonly Proposal[];
  readonly unreadable: number;
} {
  const found = new Map<string, Map<AuditedKind, Set<string>>>();
  let unreadable = 0;
  for (const line of text.split("\n")) {
    if (line.trim() === "") continue;
    const use = readUse(line);
    if (use === "call") continue;
    if (use === undefined) {
      unreadable += 1;
      continue;
    }
    const kinds = found.get(use.plugin) ?? new Map<AuditedKind, Set<string>>();
    found.set(use.plugin, kinds);
    kinds.set(use.permission, (kinds.get(use.permission) ?? new Set()).add(use.line));
  }

  const proposals = [...found]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([plugin, kinds]) => ({
      plugin,
      permissions: Object.fromEntries(
        AUDITED_KINDS.flatMap((kind) => {
          const lines = kinds.get(kind);
          return lines === undefined ? [] : [[kind, isFlag(kind) ? true : [...lines].sort()]];
        }),
      ),
    }));
  return { proposals, unreadable };
}
