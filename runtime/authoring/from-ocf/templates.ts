// Generates the files of a project that wraps an OCF agent: the plugin, its test and its README.

import {
  type AgentMetadata,
  type AgentParameter,
  reloadAction,
  restartParameters,
} from "../../formats/agent-metadata.ts";
import { becomesSecret, parameterSchema } from "./parameters.ts";

/** An installed OCF agent. */
export interface OcfOrigin {
  /** `ocf:heartbeat:Dummy` */
  readonly reference: string;
  readonly provider: string;
  readonly type: string;
  readonly path: string;
  /** OCF_ROOT, where the agent finds its shell library. */
  readonly root: string;
  readonly metadata: AgentMetadata;
}

/** The optional plugin functions that the OCF agent supports. */
function supportedFunctions({ metadata }: OcfOrigin) {
  const names = new Set(metadata.actions.map(({ name }) => name));
  return {
    promotion: names.has("promote") && names.has("demote"),
    migration: names.has("migrate_to") && names.has("migrate_from"),
    // A plugin's `reload` must handle a change of any parameter.
    reload: restartParameters(metadata)?.length === 0 ? reloadAction(metadata) : undefined,
    notify: names.has("notify"),
  };
}

/** The plugin's timeout key for each OCF action. */
const TIMEOUT_KEYS: Readonly<Record<string, string>> = {
  monitor: "monitor",
  start: "start",
  stop: "stop",
  promote: "promote",
  demote: "demote",
  notify: "notify",
  "reload-agent": "reload",
  migrate_to: "migrate",
};

function timeoutsOf({ metadata }: OcfOrigin): string {
  const found = new Map<string, string>();
  for (const { name, timeout = "" } of metadata.actions) {
    const operation = TIMEOUT_KEYS[name];
    if (operation !== undefined && /^\d+(ms|s|min|m)?$/.test(timeout) && !found.has(operation))
      found.set(operation, /\d$/.test(timeout) ? `${timeout}s` : timeout);
  }
  return [...found].map(([operation, timeout]) => `${operation}: ${JSON.stringify(timeout)}`).join(", ");
}

/**
 * The permissions besides `run`. The plugin host treats unusual environment variables as able to load code, so they
 * need a permission.
 */
function otherPermissions(origin: OcfOrigin): string[] {
  const unusual = origin.metadata.parameters.filter(({ name }) => !/^\w+$/.test(name));
  const variables = unusual.map(({ name }) => `OCF_RESKEY_${name}=*`);
  if (origin.root !== "/usr/lib/ocf") variables.push(`OCF_ROOT=${origin.root}`);
  return [
    ...(variables.length === 0 ? [] : [`env: ${JSON.stringify(variables)}`]),
    ...(supportedFunctions(origin).promotion ? ["promotionScore: true"] : []),
  ];
}

function optionalParts(origin: OcfOrigin): string {
  const { promotion, migration, reload, notify } = supportedFunctions(origin);
  const parts = [
    promotion &&
      `  promotion: {
    promote: (ctx) => act(ctx, "promote"),
    demote: (ctx) => act(ctx, "demote"),
  },`,
    migration &&
      `  migration: {
    to: (ctx, target) => act(ctx, "migrate_to", { migrate_target: target }),
    from: (ctx, source) => act(ctx, "migrate_from", { migrate_source: source }),
  },`,
    reload !== undefined && `  reload: (ctx) => act(ctx, "${reload}"),`,
    notify && '  notify: (ctx, { meta }) => act(ctx, "notify", meta),',
  ];
  return parts.filter((part) => part !== false).join("\n");
}

/** The part of the plugin that maps OCF exit codes to errors. */
const EXIT_CODE_SOURCE = `async function act(ctx: Context, action: string, meta?: object): Promise<void> {
  const result = await callOcfAgent(ctx, action, meta);
  if (result.code !== 0) throw ocfError(result);
}

/** By exit code, from 1. */
const CODES: readonly AgentErrorCode[] = [
  "generic",
  "arguments",
  "unimplemented",
  "privileges",
  "not-installed",
  "not-configured",
];

/** The error for a failed call, with the agent's exit reason. */
function ocfError({ code, stderr }: RunResult): AgentError {
  const lines = stderr.split("\\n").filter((line) => line.trim() !== "");
  const reason = lines.findLast((line) => line.includes("ocf-exit-reason:"))?.replace(/.*ocf-exit-reason:/, "");
  return new AgentError(CODES[code - 1] ?? "generic", reason ?? lines.at(-1) ?? \`The OCF agent ended with exit code \${code}.\`);
}
`;

export function agentText(name: string, origin: OcfOrigin): string {
  const { reference, provider, type, path, root, metadata } = origin;
  const { promotion } = supportedFunctions(origin);
  const parameters = metadata.parameters.map(parameterSchema);
  const isSecret = metadata.parameters.some(becomesSecret);
  const score = `
    // This replaces the crm_master call of an OCF agent.
    await ctx.promotionScore(10);`;
  return `// The service of ${reference}. Its OCF agent does the work until you have replaced the functions below by your own.

import { AgentError, type AgentErrorCode, defineResourceAgent, type Run, type RunResult,${isSecret ? " Secret," : ""} Type } from "systole/sdk";

const OCF_AGENT = ${JSON.stringify(path)};

export default defineResourceAgent({
  name: ${JSON.stringify(name)},
  summary: ${JSON.stringify(metadata.summary || `The service of ${reference}`)},
  parameters: Type.Object({
${parameters.map((line) => `    ${line},\n`).join("")}  }),
  permissions: { ${[`run: [\`\${OCF_AGENT} *\`]`, ...otherPermissions(origin)].join(", ")} },
  timeouts: { ${timeoutsOf(origin)} },

  // Read-only. "stopped" means that no part of the service is left.
  async monitor(ctx) {
    const result = await callOcfAgent(ctx, "monitor");
    if (result.code === 0) return "running";
    if (result.code === 7) return "stopped";
${promotion ? '    if (result.code === 8) return "promoted";\n' : ""}    if (result.code >= 2 && result.code <= 6) throw ocfError(result);
    return { failed: ocfError(result).message };
  },
  async start(ctx) {
    await act(ctx, "start");${promotion ? score : ""}
  },
  stop: (ctx) => act(ctx, "stop"),
${optionalParts(origin)}
});

interface Context {
  readonly params: object;
  readonly resource: string;
  readonly run: Run;
}

/** Calls the OCF agent, which finds its parameters in the environment. */
function callOcfAgent({ params, resource, run }: Context, action: string, meta: object = {}): Promise<RunResult> {
  const env: Record<string, string> = {
    OCF_ROOT: ${JSON.stringify(root)},
    OCF_RA_VERSION_MAJOR: "1",
    OCF_RA_VERSION_MINOR: "1",
    OCF_RESOURCE_PROVIDER: ${JSON.stringify(provider)},
    OCF_RESOURCE_TYPE: ${JSON.stringify(type)},
    OCF_RESOURCE_INSTANCE: resource,
  };
  for (const [name, value] of Object.entries(params)) env[\`OCF_RESKEY_\${name}\`] = String(value);
  for (const [name, value] of Object.entries(meta)) env[\`OCF_RESKEY_CRM_meta_\${name}\`] = String(value);
  return run(OCF_AGENT, [action], { env, allowFailure: true });
}

${EXIT_CODE_SOURCE}`;
}

/** A value that satisfies the schema. */
function exampleValue({ type }: AgentParameter): unknown {
  if (type === "integer") return 1;
  if (type === "boolean") return true;
  return type.includes("|") ? type.split("|")[0] : "example";
}

/** The plugin's test, with a fake of the OCF agent. */
export function testText(name: string, { reference, path, metadata }: OcfOrigin): string {
  const required = metadata.parameters.filter((parameter) => parameter.required && parameter.default === undefined);
  const parameters = Object.fromEntries(required.map((parameter) => [parameter.name, exampleValue(parameter)]));
  return `// The conformance tests, with a fake of the OCF agent. To run the real ${reference}, use \`systole agent run\`.

import { createFakeWorld, type ScriptedRun, testResourceAgent } from "systole/sdk/testing";
import agent from "./${name}.ts";

/** Responds with the exit codes of an OCF agent. */
function fakeOcfAgent(): ScriptedRun {
  let state = 7;
  return ([action]) => {
    if (action === "monitor") return { code: state };
    if (action === "start" && state === 7) state = 0;
    if (action === "stop") state = 7;
    if (action === "promote" && state === 7) return { code: 1, stderr: "ocf-exit-reason:It does not run" };
    if (action === "promote") state = 8;
    if (action === "demote") state = 0;
    return { code: 0 };
  };
}

testResourceAgent(agent, {
  parameters: ${JSON.stringify(parameters)},
  world: () => createFakeWorld({ commands: { ${JSON.stringify(path)}: fakeOcfAgent() } }),
});
`;
}

export function readmeText(name: string, { reference, metadata }: OcfOrigin): string {
  const required = metadata.parameters.filter((parameter) => parameter.required && parameter.default === undefined);
  const params = required.map((parameter) => ` ${parameter.name}=VALUE`).join("");
  return `# ${name}

A resource agent for Systole with the parameters of \`${reference}\`. It calls that OCF agent until you have replaced its functions.

\`\`\`
npm test                                    the rules of every agent, without a cluster
systole agent run start .${params === "" ? "" : ` --params${params}`}
systole agent run stop .
systole docs .                              its pages, from its schema
systole plugin add .                        all nodes of the cluster get it
systole resource create mine ${name}${required.map((parameter) => ` --param ${parameter.name}=VALUE`).join("")}
\`\`\`
`;
}
