// Derives the paths of a daemon from its declarations and its command.

import type { ResourcePaths } from "../resource-agent.ts";
import { commandOf, fill } from "./declarations.ts";
import type { AnyDaemonSpec, DaemonContext } from "./spec.ts";

const INSTALLED = /^\/(etc|usr\/(local\/[^/]+|(?!local\/)[^/]+)|var\/www)\/[^/]/;
const SCRIPT_OR_SETTINGS = /^\/(?!(var\/)?run\/).*\.(py|[cm]?[jt]s|jar|rb|pl|php|lua|sh|conf|cfg|ini|ya?ml|toml|pem)$/;

/** Whether a path that a service is given looks like an input, and not like its data, log or socket. */
export function isInputPath(path: string): boolean {
  return (INSTALLED.test(path) || SCRIPT_OR_SETTINGS.test(path)) && !/[$*]|\.(log|pid|sock|lock|db)$/.test(path);
}

/** The members of the daemon's own `paths` win. */
export async function daemonPaths(spec: AnyDaemonSpec, ctx: DaemonContext): Promise<ResourcePaths> {
  const { program, args = [], user, directory = "" } = commandOf(spec, ctx);
  const inputs = args.map((word) => word.replace(/^-[\w-]+=/, "")).filter(isInputPath);

  // A file that the agent writes need not exist where it has not run, and may differ.
  const generated = fill(ctx, spec.permissions?.write);
  const optional = inputs.filter((path) => !generated.includes(path));

  const declared = (await spec.paths?.(ctx)) ?? {
    configuration: fill(ctx, spec.configuration),
    [spec.promotion === undefined ? "data" : "replicated"]: fill(ctx, spec.data),
  };

  const programs = [program.indexOf("/") > 0 ? `${directory}/${program}` : program];
  return { programs, optional, ...(user !== undefined && { user }), ...declared };
}
