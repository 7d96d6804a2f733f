// Handler of `resource logs`. Lines go to stdout, and notices to stderr.

import type { LogNotice } from "../../../client/resources/log-sources.ts";
import { followLogs, type LogLine, readLogs } from "../../../client/resources/logs.ts";
import { given } from "../../../kernel/objects.ts";
import { asLines } from "../../../model/one-line.ts";
import type { CliIo } from "../../io.ts";
import { printResult, type SessionOptions, withClient } from "../../session.ts";

export interface LogFlags extends SessionOptions {
  readonly node?: string;
  readonly lines: string;
  readonly follow?: true;
}

export async function showLogs(io: CliIo, flags: LogFlags, id: string): Promise<void> {
  const options = {
    lines: /^\d+$/.test(flags.lines) ? Number(flags.lines) : Number.NaN,
    ...given({ node: flags.node }),
  };
  const printNotice = ({ text }: LogNotice): void => io.err(asLines([text]));
  const formatLine = ({ node, resource, text }: LogLine): string => {
    // The prefix names the node and the resource, unless the command line has named them.
    const source = [...(flags.node === undefined ? [node] : []), ...(resource === id ? [] : [resource])];
    return `${source.length === 0 ? "" : `${source.join(" ")} | `}${text}`;
  };

  await withClient(io, flags, async (session) => {
    if (flags.follow) {
      for await (const entry of followLogs(session, id, { ...options, signal: io.interrupted() })) {
        if (flags.json) io.out(`${JSON.stringify(entry)}\n`);
        else if (entry.type === "line") io.out(asLines([formatLine(entry)]));
        else printNotice(entry);
      }
      return;
    }

    const result = await readLogs(session, id, options);
    if (flags.json) return printResult(io, flags, result, "");
    io.out(asLines(result.lines.map(formatLine)));
    result.notices.forEach(printNotice);
    if (result.lines.length === 0 && options.lines > 0) io.err(`"${id}" has printed nothing.\n`);
  });
}
