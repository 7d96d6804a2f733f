// Derives the result of an agent's `paths` (the programs, configuration and data of its service) from the declarations
// of a daemon.

import type { ResourcePaths } from "../resource-agent.ts";
import { commandOf, fill } from "./declarations.ts";
import type { AnyDaemonSpec, DaemonContext } from "./spec.ts";

/** Paths where packages install files: below /etc, /usr and /var/www. */
const INSTALLED = /^\/(etc|usr\/(local\/[^/]+|(?!local\/)[^/]+)|var\/www)\/[^/]/;
/** Scripts and configuration files by their extension, anywhere but in /run. */
const SCRIPT_OR_SETTINGS = /^\/(?!(var\/)?run\/).*\.(py|[cm]?[jt]s|jar|rb|pl|php|lua|sh|conf|cfg|ini|ya?ml|toml|pem)$/;

/** Whether a path that a service is given looks like an input, and not like its data, log or socket. */
export function isInputPath(path: string): boolean {
  return (INSTALLED.test(path) || SCRIPT_OR_SETTINGS.test(path)) && !/[$*]|\.(log|pid|sock|lock|db)$/.test(path);
}

/** The paths of a daemon. If the author has written a `paths` function, its members override the derived ones. */
export async function daemonPaths(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<ResourcePaths> {
  const { program, args = [], user, directory = "" } = commandOf(spec, ctx);
  const inputs = args.map((word) => word.replace(/^-[\w-]+=/, "")).filter(isInputPath);

  // Leave out files that the agent writes: they may be missing where it has not run, and may differ between nodes.
  const generated = fill(ctx, spec.permissions?.write);
  const optional = inputs.filter((path) => !generated.includes(path));

  const declared = (await spec.paths?.(ctx)) ?? {
    configuration: fill(ctx, spec.configuration),
    [spec.promotion === undefined ? "data" : "replicated"]: fill(ctx, spec.data),
  };

  // A relative path with a slash, such as `bin/server`, starts from the working directory.
  const programs = [program.indexOf("/") > 0 ? `${directory}/${program}` : program];
  return { programs, optional, ...(user !== undefined && { user }), ...declared };
}
