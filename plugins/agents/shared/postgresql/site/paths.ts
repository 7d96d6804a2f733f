// Lists the configuration files and the data directories of an instance.

import type { ResourcePaths } from "systole/sdk";
import { hasData } from "../files.ts";
import { linkedPaths } from "../layout.ts";
import type { Ctx } from "../parameters.ts";
import { readConfiguration } from "./configuration.ts";

export async function paths(ctx: Ctx): Promise<ResourcePaths> {
  const { dataDirectory, walDirectory } = ctx.params;
  const configuration = [...(await readConfiguration(ctx)).files];
  if (await hasData(ctx)) return { configuration, replicated: [dataDirectory, ...(await linkedPaths(ctx)).values()] };

  const replicated = walDirectory === undefined ? [dataDirectory] : [dataDirectory, walDirectory];
  return { configuration, replicated, incomplete: `${dataDirectory} holds no database yet.` };
}
