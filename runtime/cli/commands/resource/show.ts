// Handler of `resource show` and `fence-device show`.

import { describeResources } from "../../../client/resources/show.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { renderDetails } from "../../render/resource.ts";
import { type SessionOptions, withClient } from "../../session.ts";

/** Shows one resource or fence device. Without an id, shows all resources or all devices. */
export async function showResources(
  io: CliIo,
  options: SessionOptions,
  id: string | undefined,
  of: "resources" | "devices",
): Promise<void> {
  const { status, resources: all } = await withClient(io, options, (session) => describeResources(session, id, of));
  if (options.json) return io.out(`${JSON.stringify(id === undefined ? all : all[0])}\n`);
  const texts = all.map((details) => renderDetails(details, status, renderOptions(io)).join("\n"));
  io.out(`${texts.join("\n\n") || `No ${of === "devices" ? "fence devices" : of} are configured.`}\n`);
}
