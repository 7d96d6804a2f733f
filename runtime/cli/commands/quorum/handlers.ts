// Prints the quorum state and the members.

import { readStatus } from "../../../client/read-status.ts";
import { formatQuorum } from "../../../model/status/format.ts";
import { capitalized } from "../../../model/values/wording.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { columns, span, wrap } from "../../render/text.ts";
import { type SessionOptions, withClient } from "../../session.ts";

export async function showQuorum(io: CliIo, options: SessionOptions): Promise<void> {
  const status = await withClient(io, options, (client) => readStatus(client));
  const { quorum, coordinator } = status;
  const nodes = status.nodes.flatMap(({ name, kind, state }) => (kind === "member" ? [{ name, state }] : []));
  if (options.json) return io.out(`${JSON.stringify({ ...quorum, coordinator, nodes })}\n`);
  const render = renderOptions(io);
  const { text, tone } = formatQuorum(status);
  const rows = nodes.map(({ name, state }) => [
    span(`  ${name}`),
    span(name === coordinator ? `${state}, coordinator` : state),
  ]);
  const lines = [
    ...wrap(capitalized(text), "", render, tone),
    ...wrap(quorum.reason, "  ", render),
    ...(quorum.arbiter === undefined ? [] : wrap(quorum.arbiter.text, "  ", render)),
    "",
    ...columns(rows, "  ", render),
  ];
  io.out(`${lines.join("\n")}\n`);
}
