// Defines `systole new` and `vendor`, which create a project and update its SDK.

import { resolve } from "node:path";
import { Option } from "commander";
import type { CliIo } from "../io.ts";
import { verb } from "../options.ts";
import { PROJECT_KINDS, templatesOf } from "../project/templates.ts";

interface NewOptions {
  readonly directory: string;
  readonly template?: string;
  readonly from?: string;
  readonly json?: true;
}

async function warnOfMissingTypes(io: CliIo): Promise<void> {
  const { typesWarning } = await import("../project/release.ts");
  const warning = typesWarning();
  if (warning !== undefined) io.err(`${warning}\n`);
}

function templatesText(): string {
  const lines = PROJECT_KINDS.map((kind) => `  ${kind}: ${templatesOf(kind).join(", ")}`);
  return `\nTemplates:\n${lines.join("\n")}`;
}

export const newCommand = verb("new", "create a plugin or cluster project from a template", [
  "systole new resource-agent my-agent",
  "systole new resource-agent my-pool --template command",
  "systole new resource-agent my-database --template promotable",
  "systole new fence-device my-cloud --template rest",
  "systole new resource-agent my-redis --from ocf:heartbeat:redis",
  "cd my-agent && npm test",
  "systole new cluster my-cluster",
])
  .harmless()
  .choice("<kind>", "the kind of project", [...PROJECT_KINDS])
  .argument("<name>", "its name: lower-case words joined by hyphens")
  .option("--directory <path>", "where to put it", ".")
  .addOption(new Option("--template <name>", "begin with a realistic example, not the minimal one").conflicts("from"))
  .option("--from <agent>", "for a resource-agent: take the parameters of an OCF agent that is installed here")
  .epilogue(templatesText)
  .action(async (io, { directory, template, from, json }: NewOptions, kind, name) => {
    const path =
      from === undefined
        ? await (await import("../new.ts")).createProject(kind, name, directory, template)
        : await (await import("../from-ocf/create.ts")).createFromOcf(kind, name, directory, from);
    await warnOfMissingTypes(io);
    if (json) io.out(`${JSON.stringify({ ok: true, path })}\n`);
    else io.out(`The ${kind} in ${path} works already. Try it: cd ${path} && npm test\n`);
  });

export const vendorCommand = verb("vendor", "copy this release into a project, for its tests and types", [
  "systole vendor my-agent",
  "cd my-agent && systole vendor && npm install",
])
  .argument("[project]", "the directory with its package.json", ".")
  .action(async (io, { json }: { readonly json?: true }, project) => {
    const { vendorRelease } = await import("../project/vendor.ts");
    const path = resolve(project, await vendorRelease(resolve(project)));
    await warnOfMissingTypes(io);
    if (json) io.out(`${JSON.stringify({ ok: true, path })}\n`);
    else io.out(`The project now depends on ${path}. Run "npm install" in it, and commit the changes.\n`);
  });
