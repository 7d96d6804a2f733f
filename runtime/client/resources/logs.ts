// Reads and follows the output of a resource. Every node is asked, wherever the resource runs now, so neither a move
// nor a failure needs special care.

import { setTimeout as sleep } from "node:timers/promises";
import { given } from "../../kernel/objects.ts";
import {
  AGENT_PAGE_SUFFIX,
  type AgentMark,
  agentMarkOf,
  JOURNAL_PAGE_SUFFIX,
} from "../../model/plugins/agent-lines.ts";
import { createController } from "../../os/deadline.ts";
import { SystoleError } from "../../os/errors.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import { OUTPUT_LIMITS } from "../../protocol/peer/output.ts";
import type { Connection } from "../connection.ts";
import { findSources, type LogNotice, type LogSources, nodeNotice, noOutput } from "./log-sources.ts";

const DEFAULT_LINES = 100;
/** Longer than the node waits for a peer. */
const RESPONSE_TIMEOUT_MS = 30_000;
/** The pause between two pages. It limits the load on the nodes when a service floods its output. */
const PAGE_PAUSE_MS = 25;
/** The pause before a node that could not be read is asked again. */
const RETRY_PAUSE_MS = 1_000;

export interface LogOptions {
  /** Default: all nodes. */
  readonly node?: string;
  /** The last lines of each instance on each node: up to 10,000, within the last MiB. Default 100. */
  readonly lines?: number;
  readonly signal?: AbortSignal;
}

export interface LogLine {
  readonly node: string;
  /** The primitive, or its instance in a `globally-unique` clone. */
  readonly resource: string;
  /** Redacted, and without control characters except tabs. */
  readonly text: string;
  /** Set if the agent has logged the line, and not its service. `text` then begins with this mark too. */
  readonly agent?: AgentMark;
}

export type LogEntry = ({ readonly type: "line" } & LogLine) | ({ readonly type: "notice" } & LogNotice);

type Page = Extract<ApiResult<"resource-output">["outputs"][number], { readonly lines: unknown }>;

interface Batch {
  readonly pages: readonly (Page & { readonly node: string })[];
  readonly notices: readonly LogNotice[];
}

/** Reads one node, page by page. A lasting problem is reported once. */
class NodeReader {
  readonly #connection: Connection;
  readonly #node: string;
  readonly #resources: readonly string[];
  readonly #signal: AbortSignal | undefined;
  readonly #cursors = new Map<string, Page["cursor"]>();
  #lines: number;
  #reported = new Set<string>();
  #isReachable = true;

  constructor(connection: Connection, node: string, { resources }: LogSources, lines: number, signal?: AbortSignal) {
    this.#connection = connection;
    this.#node = node;
    this.#resources = resources;
    this.#lines = lines;
    this.#signal = signal;
  }

  /** Reads the last lines. It returns even if the service writes faster than its output is read. */
  async tail(isFollowed: boolean): Promise<Batch> {
    const wanted = this.#lines;
    const pages = new Map<string, Batch["pages"][number]>();
    const notices: LogNotice[] = [];

    do {
      const batch = await this.#read(isFollowed ? 0 : undefined);
      notices.push(...batch.notices);
      for (const page of batch.pages)
        pages.set(page.instance, { ...page, lines: [...(pages.get(page.instance)?.lines ?? []), ...page.lines] });
      if (!batch.pages.some(({ hasMore }) => hasMore)) break;
    } while ([...pages.values()].some(({ hasMore, lines }) => hasMore && lines.length < wanted));

    const limit = isFollowed ? undefined : wanted;
    return { pages: [...pages.values()].map((page) => ({ ...page, lines: page.lines.slice(0, limit) })), notices };
  }

  /** Waits some seconds for new lines. */
  async next(): Promise<Batch> {
    await sleep(this.#isReachable ? PAGE_PAUSE_MS : RETRY_PAUSE_MS, undefined, given({ signal: this.#signal }));
    return await this.#read(OUTPUT_LIMITS.waitMs);
  }

  async #read(waitMs: number | undefined): Promise<Batch> {
    const node = this.#node;
    const cursors = [...this.#cursors].map(([instance, cursor]) => ({ instance, cursor }));
    const query = { node, resources: this.#resources, lines: this.#lines, cursors, ...given({ waitMs }) };
    const limits = { timeoutMs: RESPONSE_TIMEOUT_MS, ...given({ signal: this.#signal }) };
    const { state, outputs } = await this.#connection.call("resource-output", query, limits);

    const pages = outputs.flatMap((entry) => ("lines" in entry ? [{ ...entry, node }] : []));
    for (const { instance, cursor } of pages) this.#cursors.set(instance, cursor);
    this.#isReachable = state === "answered";
    // Once a node has been read completely, all further lines there are new, so ask for as many as possible.
    if (this.#isReachable && pages.length === outputs.length) this.#lines = OUTPUT_LIMITS.lines;

    const problems = outputs
      .filter((output) => "problem" in output)
      .map(({ instance: resource, problem }): LogNotice => {
        return { code: "file-unreadable", node, resource, text: `${resource} on ${node}: ${problem}` };
      });
    if (state !== "answered") problems.push(nodeNotice(node, state));
    const fresh = problems.filter(({ text }) => !this.#reported.has(text));
    this.#reported = new Set(problems.map(({ text }) => text));
    return { pages, notices: [...fresh, ...pages.flatMap(gapOf)] };
  }
}

function gapOf({ node, instance: resource, skippedBytes }: Batch["pages"][number]): LogNotice[] {
  const text = `${skippedBytes} bytes of ${resource} on ${node} were skipped: it writes faster than they can be read.`;
  return skippedBytes === 0 ? [] : [{ code: "output-skipped", node, resource, text }];
}

function linesOf({ pages }: Batch): LogLine[] {
  return pages.flatMap(({ node, instance, lines }) => {
    const resource = instance.replace(AGENT_PAGE_SUFFIX, "").replace(JOURNAL_PAGE_SUFFIX, "");
    return lines.map((text) => ({ node, resource, text, ...given({ agent: agentMarkOf(text) }) }));
  });
}

function* entriesOf(batch: Batch): Generator<LogEntry> {
  for (const notice of batch.notices) yield { type: "notice", ...notice };
  for (const line of linesOf(batch)) yield { type: "line", ...line };
}

async function begin(connection: Connection, id: string, options: LogOptions, isFollowed: boolean) {
  const { lines = DEFAULT_LINES, signal } = options;
  if (!Number.isInteger(lines) || lines < 0 || lines > OUTPUT_LIMITS.lines)
    throw new SystoleError("usage", `The number of lines must be a whole number from 0 to ${OUTPUT_LIMITS.lines}.`);

  const found = await findSources(connection, id, options.node);
  const readers = found.nodes.map((node) => new NodeReader(connection, node, found, lines, signal));
  const tails = await Promise.all(readers.map((reader) => reader.tail(isFollowed)));

  // The output that was written last comes last.
  const pages = tails.flatMap((tail) => tail.pages).sort((a, b) => a.writtenEpochMs - b.writtenEpochMs);
  const problems = tails.flatMap((tail) => tail.notices);
  // Where a journal is shown, the notice that says where to find it is needless.
  const isShown = ({ resource }: LogNotice) =>
    pages.some(({ instance }) => instance === `${resource}${JOURNAL_PAGE_SUFFIX}`);
  const sources = { ...found, notices: found.notices.filter((notice) => !isShown(notice)) };
  if (pages.length === 0 && (!isFollowed || sources.unknown !== undefined)) throw noOutput(id, sources, problems);

  const waiting: LogNotice = { code: "no-output", text: `"${id}" has no output yet. Waiting for some.` };
  return { readers, pages, notices: [...sources.notices, ...problems, ...(pages.length === 0 ? [waiting] : [])] };
}

/**
 * The last lines from each node. `notices` says what could not be read.
 * @throws SystoleError `no-output`, or the code of the first notice, if nothing could be read
 */
export async function readLogs(
  connection: Connection,
  id: string,
  options: LogOptions = {},
): Promise<{ readonly lines: readonly LogLine[]; readonly notices: readonly LogNotice[] }> {
  const batch = await begin(connection, id, options, false);
  return { lines: linesOf(batch), notices: batch.notices };
}

/** Yields the last lines, and then each new one, until `signal` aborts or the loop is left. */
export async function* followLogs(
  connection: Connection,
  id: string,
  options: LogOptions = {},
): AsyncGenerator<LogEntry> {
  const ending = createController(options.signal);

  // Nodes are read side by side, so that a silent one delays no other.
  const ready: { readonly reader: NodeReader; readonly batch: Promise<Batch> }[] = [];
  let wake = (): void => undefined;
  const request = (reader: NodeReader): void => {
    const batch = reader.next();
    void Promise.allSettled([batch]).then(() => {
      ready.push({ reader, batch });
      wake();
    });
  };

  try {
    const { readers, ...first } = await begin(connection, id, { ...options, signal: ending.signal }, true);
    yield* entriesOf(first);

    readers.forEach(request);
    for (;;) {
      if (ready.length === 0) await new Promise<void>((resolve) => (wake = resolve));
      for (const { reader, batch } of ready.splice(0)) {
        yield* entriesOf(await batch);
        request(reader);
      }
    }
  } catch (error) {
    if (!ending.signal.aborted) throw error;
  } finally {
    ending.abort();
  }
}
