// Reads and changes the log levels of the members.

import type { NodeId } from "../../kernel/membership/view.ts";
import { given } from "../../kernel/objects.ts";
import { didYouMean } from "../../model/nearest.ts";
import { SystoleError } from "../../os/errors.ts";
import type { ProcessLog } from "../../os/log.ts";
import type { ApiParams, ApiResult } from "../../protocol/control/schema.ts";
import type { ConfiguredNode } from "../config/config.ts";
import type { NodeHost } from "../node-host.ts";
import type { PeerRpc } from "./peer-rpc.ts";

export function serveLogLevel(rpc: PeerRpc, log: Pick<ProcessLog, "levels" | "write">): void {
  rpc.serve("logLevel", async ({ change }) => {
    if (change !== undefined) {
      const { level, lifetimeMs } = change;
      log.levels.override(level, lifetimeMs);
      const lifetime = level === undefined ? "as configured" : `for ${Math.ceil(lifetimeMs / 1000)} s`;
      log.write("info", `The log level is ${log.levels.state().level}, ${lifetime}.`, { code: "log-level" });
    }
    return log.levels.state();
  });
}

/** Of all members, or of the named one. @throws SystoleError `not-found` */
export async function collectLogLevels(
  { rpc, standing }: Pick<NodeHost, "rpc" | "standing">,
  members: readonly Pick<ConfiguredNode, "id" | "name">[],
  { node: wanted, change }: Partial<ApiParams<"log-level-set">>,
): Promise<ApiResult<"log-level">> {
  const chosen = members.filter(({ name }) => wanted === undefined || name === wanted);
  if (wanted !== undefined && chosen.length === 0) {
    const names = members.map(({ name }) => name);
    throw new SystoleError("not-found", `There is no member "${wanted}".${didYouMean(wanted, names)}`);
  }

  const ask = async (id: NodeId) => {
    const isPresent = id === rpc.self || standing?.view.members.some((member) => member.id === id);
    if (!isPresent) return { state: "absent" } as const;

    const levels = await rpc.call(id, "logLevel", given({ change }));
    return levels === undefined ? ({ state: "silent" } as const) : ({ state: "answered", levels } as const);
  };
  return { nodes: await Promise.all(chosen.map(async ({ id, name }) => ({ node: name, ...(await ask(id)) }))) };
}
