// The files that a fork has besides the plugin's source: its test, its README and its NOTICE.

import type { PluginKind } from "../../../sdk/mod.ts";
import { releaseVersion } from "../../os/version.ts";
import { ORIGINALS, type Original } from "./originals.ts";

export interface Fork {
  readonly kind: PluginKind;
  readonly name: string;
  /** The name of the bundled plugin. */
  readonly original: string;
}

/** What differs between the kinds of plugin in the generated test and README. */
interface Kit {
  /** As in `testFenceDevice` and `conformFenceDevice`. */
  readonly noun: string;
  /** The rules that can be checked without any fake, besides the common ones. */
  readonly rules?: readonly string[];
  /** How a cluster comes to use the plugin. */
  readonly usage: (name: string) => string;
}

const COMMON_RULES = ["is-well-defined", "declares-what-it-uses", "awaits-its-work"];

const added = (use: string): string => `Add it to a running cluster with \`systole plugin add .\`, then ${use}.`;

const KITS: Readonly<Record<PluginKind, Kit>> = {
  "resource-agent": {
    noun: "ResourceAgent",
    rules: ["promotion-is-whole", "keeps-parameters"],
    usage: (name) => added(`run \`systole resource create ID ${name}\` with its parameters`),
  },
  "fence-device": {
    noun: "FenceDevice",
    rules: ["off-is-seen", "unreached-is-not-off"],
    usage: (name) => added(`run \`systole fence-device create ID ${name}\` with its parameters`),
  },
  alert: {
    noun: "AlertSink",
    usage: (name) => added(`run \`systole alert add ID systole:${name}\` with its parameters`),
  },
  arbiter: {
    noun: "Arbiter",
    usage: (name) => added(`name \`${name}\` as \`quorum.arbiter.plugin\` in the configuration of each node`),
  },
  transport: {
    noun: "Transport",
    usage: (name) =>
      `Copy it to each node. In the node's configuration, list \`${name}.ts\` under \`plugins\`, and set \`transport.name\` to \`${name}\`. \`systole plugin add\` takes no transports.`,
  },
};

function detailsOf({ kind, original }: Fork): Original {
  return ORIGINALS[kind][original] ?? {};
}

function setupText(members: readonly string[]): string {
  return members.length === 0 ? "{}" : `{\n${members.map((member) => `  ${member},\n`).join("")}}`;
}

function fullTestText({ kind, name }: Fork, members: readonly string[]): string {
  const kit = `test${KITS[kind].noun}`;
  const setup = setupText(members);
  const device = /\bnew (Fake\w+)/.exec(setup)?.[1];
  const imports = [
    `import { ${setup.includes("createFakeWorld") ? "createFakeWorld, " : ""}${kit} } from "systole/sdk/testing";`,
    ...(device === undefined ? [] : [`import { ${device} } from "systole/testing";`]),
  ];

  return `// Runs the conformance rules, without a cluster.

${imports.join("\n")}
import plugin from "./${name}.ts";

${kit}(plugin, ${setup});
`;
}

function partialTestText({ kind, name }: Fork, members: readonly string[], unfaked: string): string {
  const { noun, rules = [] } = KITS[kind];
  const listed = [...COMMON_RULES, ...rules].map((rule) => `  "${rule}",\n`);

  return `// Runs the conformance rules that an empty fake world can check. The others need a fake of ${unfaked}.
//
// To run all rules, add that fake to \`world\`, and replace everything below \`setup\` with:
//   test${noun}(plugin, setup);
// See "Fake worlds" in node_modules/systole/docs/plugins/conformance.md.

import assert from "node:assert/strict";
import { test } from "node:test";
import { conform${noun}, createFakeWorld, type ${noun}Setup } from "systole/sdk/testing";
import plugin from "./${name}.ts";

const setup: ${noun}Setup = ${setupText([...members, "world: () => createFakeWorld()"])};

const RULES = [
${listed.join("")}];

test("${name} loads as on a node, and keeps the rules that need no fake", async () => {
  const { verdicts } = await conform${noun}(plugin, setup);

  for (const rule of RULES) {
    const verdict = verdicts.find((candidate) => candidate.rule === rule);
    assert.deepEqual(verdict, { rule, is: "kept" });
  }
});

test.todo("the other rules need a fake of ${unfaked}");
`;
}

export function testText(fork: Fork): string {
  const { setup = [], unfaked } = detailsOf(fork);
  return unfaked === undefined ? fullTestText(fork, setup) : partialTestText(fork, setup, unfaked);
}

/** What the test lacks, and how the fork differs from its original. */
export function notesOf(fork: Fork): string[] {
  const { name, original } = fork;
  const { unfaked, difference } = detailsOf(fork);
  const lack = `The test checks only a few conformance rules. The others, and \`systole conform\`, need a fake of ${unfaked} in ${name}.test.ts.`;

  return [
    ...(unfaked === undefined ? [] : [lack]),
    ...(difference === undefined
      ? []
      : [`Systole treats ${name} differently from the bundled ${original}. ${difference}`]),
  ];
}

export function readmeText(fork: Fork): string {
  const { kind, name, original } = fork;
  const steps = [
    `Change \`${name}.ts\`, or the modules that it imports. \`systole plugin describe .\` shows its parameters and permissions.`,
    "Run `npm test`.",
    ...(kind === "resource-agent"
      ? ["Check it against the real service: `systole conform . --real --params NAME=VALUE`."]
      : []),
    KITS[kind].usage(name),
  ];
  const notes = [
    ...notesOf(fork),
    `An upgrade of Systole does not change this code. For later fixes to ${original}, see "Take over later fixes" in \`node_modules/systole/docs/plugins/fork-a-plugin.md\`.`,
  ];

  return `# ${name}

A fork of the ${kind} \`systole:${original}\` of Systole ${releaseVersion()}, under the Apache License 2.0: see \`LICENSE\` and \`NOTICE\`.

## Next steps

${steps.map((step, at) => `${at + 1}. ${step}`).join("\n")}

## Limits

${notes.map((note) => `- ${note}`).join("\n")}
`;
}

/** The fork's NOTICE. Of Systole's own, only the first paragraph, with the copyright, concerns the plugins. */
export function noticeText({ kind, name, original }: Fork, releaseNotice: string): string {
  const [attribution] = releaseNotice.split("\n\n");
  return `${name} is a modified copy of the ${kind} ${original} from release ${releaseVersion()} of:\n\n${attribution}\n`;
}
