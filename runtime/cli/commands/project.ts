// Defines `systole new` and `vendor`, which create a project and update its SDK.

import { resolve } from "node:path";
import { Option } from "commander";
import { bundledNames, PROJECT_KINDS, templatesOf } from "../../authoring/project/templates.ts";
import { PLUGIN_KINDS } from "../../model/plugin-kinds.ts";
import type { CliIo } from "../io.ts";
import { verb } from "../options.ts";
import { wrap } from "../render/text.ts";

interface NewOptions {
  readonly directory: string;
  readonly template?: string;
  readonly from?: string;
  readonly json?: true;
}

interface Project {
  readonly path: string;
  readonly notes?: readonly string[];
}

async function warnOfMissingTypes(io: CliIo): Promise<void> {
  const { typesWarning } = await import("../../authoring/project/release.ts");
  const warning = typesWarning();
  if (warning !== undefined) io.err(`${warning}\n`);
}

const HELP_LAYOUT = { width: 80, colour: false, unicode: false };

function templatesText(): string {
  const lines = PROJECT_KINDS.map((kind) => `  ${kind}: ${templatesOf(kind).join(", ")}`);
  const bundled = PLUGIN_KINDS.flatMap((kind) => [
    `  ${kind}:`,
    ...wrap(bundledNames(kind).join(", "), "    ", HELP_LAYOUT),
  ]);
  return `\nTemplates:\n${lines.join("\n")}\n\nBundled plugins, for --from systole:NAME:\n${bundled.join("\n")}`;
}

async function create(kind: string, name: string, { directory, template, from }: NewOptions): Promise<Project> {
  if (from === undefined)
    return { path: await (await import("../../authoring/new.ts")).createProject(kind, name, directory, template) };

  const { createFork, isBundledReference } = await import("../../authoring/fork/create.ts");
  if (isBundledReference(from)) return await createFork(kind, name, directory, from);
  return {
    path: await (await import("../../authoring/from-ocf/create.ts")).createFromOcf(kind, name, directory, from),
  };
}

export const newCommand = verb("new", "create a plugin or cluster project from a template or a bundled plugin", [
  "systole new resource-agent my-agent",
  "systole new resource-agent my-pool --template command",
  "systole new resource-agent my-database --template promotable",
  "systole new fence-device my-cloud --template rest",
  "systole new resource-agent my-nginx --from systole:nginx",
  "systole new resource-agent my-redis --from ocf:heartbeat:redis",
  "cd my-agent && npm test",
  "systole new cluster my-cluster",
])
  .harmless()
  .choice("<kind>", "the kind of project", [...PROJECT_KINDS])
  .argument("<name>", "its name: lower-case words joined by hyphens")
  .option("--directory <path>", "where to put it", ".")
  .addOption(new Option("--template <name>", "begin with a realistic example, not the minimal one").conflicts("from"))
  .option(
    "--from <origin>",
    "copy the source of a bundled plugin (systole:NAME), or wrap an OCF agent that is installed here (ocf:PROVIDER:TYPE)",
  )
  .epilogue(templatesText)
  .action(async (io, options: NewOptions, kind, name) => {
    const project = await create(kind, name, options);
    await warnOfMissingTypes(io);
    if (options.json) return io.out(`${JSON.stringify({ ok: true, ...project })}\n`);

    const { path, notes = [] } = project;
    io.out(`The ${kind} in ${path} works already. Try it: cd ${path} && npm test\n`);
    for (const note of notes) io.out(`Note: ${note}\n`);
  });

export const vendorCommand = verb("vendor", "copy this release into a project, for its tests and types", [
  "systole vendor my-agent",
  "cd my-agent && systole vendor && npm install",
])
  .argument("[project]", "the directory with its package.json", ".")
  .action(async (io, { json }: { readonly json?: true }, project) => {
    const { vendorRelease } = await import("../../authoring/project/vendor.ts");
    const path = resolve(project, await vendorRelease(resolve(project)));
    await warnOfMissingTypes(io);
    if (json) io.out(`${JSON.stringify({ ok: true, path })}\n`);
    else io.out(`The project now depends on ${path}. Run "npm install" in it, and commit the changes.\n`);
  });
