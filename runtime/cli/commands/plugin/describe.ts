// `systole plugin describe`: describes a file, a plugin of the node or, without a node, what is on this machine.

import { existsSync } from "node:fs";
import { describeFile, isPluginPath, type TrustFlags } from "../../../authoring/plugin-file.ts";
import { isLocalFailure } from "../../../client/errors.ts";
import { findPlugin, type Plugin, selectPlugin } from "../../../client/plugins/catalogue.ts";
import { didYouMean } from "../../../model/nearest.ts";
import { refused, SystoleError } from "../../../os/errors.ts";
import { describeLocalPlugins } from "../../../plugin-host/describing.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { type SessionOptions, withClient } from "../../session.ts";
import { descriptionLines } from "./format.ts";

export interface DescribeFlags extends SessionOptions, TrustFlags {
  readonly kind?: string;
}

export async function runDescribe(io: CliIo, flags: DescribeFlags, name: string): Promise<void> {
  const named = isPluginPath(name) ? undefined : await findByName(io, flags, name);
  const plugin = named ?? (await describeFile(name, flags));

  if (flags.json) io.out(`${JSON.stringify(named ?? { ...plugin, origin: "file" })}\n`);
  else io.out(`${descriptionLines(plugin, renderOptions(io), named ? undefined : name).join("\n")}\n`);
}

/** Undefined if there is no node to ask, and only a file or directory has the name. */
async function findByName(io: CliIo, flags: DescribeFlags, name: string): Promise<Plugin | undefined> {
  try {
    return await withClient(io, flags, (session) => findPlugin(session, name, flags.kind));
  } catch (error) {
    if (!isLocalFailure(error, "not-running", "socket-permission")) throw error;

    const plugins = await describeLocalPlugins(name);
    const plugin = selectPlugin(plugins, name, flags.kind);
    if (plugin?.problem?.code === "not-installed") throw refused("not-found", plugin.problem.text);
    if (plugin !== undefined || existsSync(name)) return plugin;

    const names = plugins.map((bundled) => bundled.name);
    const text = `No bundled ${flags.kind ?? "plugin"} is named "${name}".${didYouMean(name, names)} Only a node knows the added plugins.`;
    throw new SystoleError(error.code, `${text} ${error.message}`);
  }
}
