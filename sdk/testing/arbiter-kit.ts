// Conformance kit for arbiters. Its main rule: of several writers with the same tag, exactly one succeeds.

import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import type { ArbiterSpec, RegisterContent, RegisterReplacement } from "../arbiter.ts";
import type { Plugin } from "../plugin.ts";
import { type CapabilityCall, channelOf, formatCall } from "./conformance/capability-call.ts";
import { checkDefinition } from "./conformance/definition.ts";
import { recordEvidence } from "./conformance/evidence.ts";
import { Violation } from "./conformance/finding.ts";
import { Harness as CallBench, type CallOptions, type KitContext } from "./conformance/harness.ts";
import { loadAsNode } from "./conformance/load.ts";
import { registerReport } from "./conformance/register.ts";
import { type ConformanceReport, type KitSetup, runChecks } from "./conformance/report.ts";
import { type DescribedFault, requestFaults } from "./conformance/request-faults.ts";
import { ARBITER_RULES } from "./conformance/rules.ts";
import { createFakeWorld, type FakeWorld } from "./fakes.ts";
import { filledParameters } from "./parameters.ts";

/** The setup of the conformance kit for an arbiter. */
export interface ArbiterSetup extends KitSetup {
  /** Parameters that have no default. */
  readonly parameters?: Readonly<Record<string, unknown>>;
  /** Creates a fake world with an empty register. Called for each rule. */
  readonly world: () => FakeWorld;
}

/** The arbiter's functions in one fake world. They reject as the plugin does. */
function registerOf(spec: ArbiterSpec, bench: CallBench) {
  async function call<Result>(name: "read" | "replace", invoke: (ctx: KitContext) => Result, options?: CallOptions) {
    let result: Awaited<Result> | undefined;
    const record = async (ctx: KitContext): Promise<void> => {
      result = await invoke(ctx);
    };

    const { error } = (await bench.call(name, spec[name], record, options)).outcome;
    if (error !== undefined) throw error;
    return result;
  }

  const read = (options?: CallOptions) => call("read", (ctx) => spec.read(ctx), options);
  const replace = (wanted: RegisterReplacement, options?: CallOptions) =>
    call("replace", (ctx) => spec.replace(wanted, ctx), options);

  /** `when` ends the failure message. */
  async function expect(wanted: "replaced" | "conflict", replacement: RegisterReplacement, when: string) {
    const result = await replace(replacement);
    assert.equal(result, wanted, `\`replace\` returned "${result}" ${when}`);
  }
  return { read, replace, expect };
}

type Harness = ReturnType<typeof registerOf>;

/** Texts that must survive a round trip unchanged. */
const TEXTS = ["first\n", '{"number":7,"members":[1,2]}\n', "äöü “quoted” \\ & <x> 100 % + =", " "];

async function created({ read, replace }: Harness, text: string): Promise<RegisterContent> {
  assert.equal(await replace({ text }), "replaced");
  const content = await read();
  assert.ok(content, "what was replaced stands there");
  return content;
}

const CHECKS: Readonly<Record<string, (harness: Harness) => Promise<void>>> = {
  "created-once": async (harness) => {
    assert.equal((await harness.read()) ?? undefined, undefined);
    const content = await created(harness, "first\n");
    await harness.expect("conflict", { text: "second\n" }, "when there was a text already, and none was expected");
    assert.deepEqual(await harness.read(), content);
  },
  "keeps-the-text": async (harness) => {
    let { tag, text } = await created(harness, TEXTS[0] ?? "");
    for (const next of TEXTS) {
      assert.equal(await harness.replace({ text: next, expectedTag: tag }), "replaced");
      ({ tag, text } = (await harness.read()) ?? assert.fail("nothing"));
      assert.equal(text, next);
    }
  },
  "one-replaces-it": async (harness) => {
    const { tag } = await created(harness, "first\n");
    await harness.expect(
      "replaced",
      { text: "second\n", expectedTag: tag },
      "to the first of two that had read the same",
    );
    await harness.expect(
      "conflict",
      { text: "third\n", expectedTag: tag },
      "to the second of two that had read the same",
    );
    assert.equal((await harness.read())?.text, "second\n");
  },
  "never-the-same-tag": async (harness) => {
    const first = await created(harness, "first\n");
    assert.equal(await harness.replace({ text: "second\n", expectedTag: first.tag }), "replaced");
    const second = await harness.read();
    assert.ok(second);
    assert.equal(await harness.replace({ text: "first\n", expectedTag: second.tag }), "replaced");
    await harness.expect(
      "conflict",
      { text: "third\n", expectedTag: first.tag },
      "to one that had read an older content of the same text",
    );
  },
  "unreached-is-no-answer": async ({ read, replace }) => {
    await assert.rejects(
      async () => await read({ world: createFakeWorld({ dead: true }) }),
      "`read` returned a result although the server could not be reached.",
    );
    const message = "`replace` reported an outcome although the server could not be reached.";
    await assert.rejects(
      async () => await replace({ text: "first\n" }, { world: createFakeWorld({ dead: true }) }),
      message,
    );
    recordEvidence();
  },
  "nothing-after-the-signal": async (harness) => {
    const message = "`replace` reported an outcome after its deadline.";
    await assert.rejects(async () => await harness.replace({ text: "first\n" }, { aborted: true }), message);
    assert.equal((await harness.read()) ?? undefined, undefined);
  },
};

/**
 * Lets two writers race. This catches a plugin that compares the tag itself instead of on the server: both writers then
 * pass.
 */
async function checkRace(harness: Harness): Promise<void> {
  const race = async (round: string, condition: Omit<RegisterReplacement, "text">): Promise<void> => {
    const results = await Promise.allSettled(
      ["a", "b"].map((writer) => harness.replace({ ...condition, text: `${round} by ${writer}\n` })),
    );
    const winners = results.filter((result) => result.status === "fulfilled" && result.value === "replaced");
    assert.ok(winners.length < 2, `the register was ${round} by both of two concurrent writers`);
  };

  await race("created", {});
  const { tag } = (await harness.read()) ?? (await created(harness, "first\n"));
  await race("replaced", { expectedTag: tag });
}

/**
 * Calls `read` or `replace` on a register with this content. Resolves with a description of its result if that was
 * false.
 */
type Attempt = (harness: Harness, content: RegisterContent, options: CallOptions) => Promise<string | undefined>;

async function attemptReplace(harness: Harness, wanted: RegisterReplacement, options: CallOptions) {
  const result = await harness.replace(wanted, options).catch(() => undefined);
  const isStored = (await harness.read())?.text === wanted.text;
  if (result !== (isStored ? "conflict" : "replaced")) return undefined;
  return `\`replace\` returned "${result}" for a text that was ${isStored ? "" : "not "}stored`;
}

const ERROR_PAGE = "<html><body>Try again later.</body></html>";

const ATTEMPTS: readonly Attempt[] = [
  async ({ read }, content, options) => {
    const seen = await read(options).catch(() => content);
    // Where the body is the text, a changed body cannot be noticed.
    if (isDeepStrictEqual(seen, content) || seen?.text === ERROR_PAGE) return undefined;
    return `\`read\` returned ${JSON.stringify(seen)}`;
  },
  (harness, { tag }, options) => attemptReplace(harness, { text: "second\n", expectedTag: tag }, options),
  (harness, _content, options) => attemptReplace(harness, { text: "second\n" }, options),
];

/** The faults to inject into a request. An HTTP request can also fail after the server has executed it. */
function faultsOf(request: CapabilityCall): DescribedFault[] {
  if (channelOf(request) !== "http") return requestFaults(request);
  return [
    ...requestFaults(request),
    ["was executed, and a proxy answered with status 504", { rewrite: () => ({ code: 504, text: "" }) }],
    ["answered with an error page", { rewrite: (reply) => ({ ...reply, text: ERROR_PAGE }) }],
  ];
}

/** Fails each request of each attempt in turn, with the requests of its kind that follow. */
async function checkFaults(enter: () => Harness): Promise<void> {
  for (const attempt of ATTEMPTS) {
    const run = async (fault: NonNullable<CallOptions["fault"]>): Promise<string | undefined> => {
      const harness = enter();
      return await attempt(harness, await created(harness, "first\n"), { fault, isTrial: true });
    };
    const usual: CapabilityCall[] = [];
    await run((_at, request) => void usual.push(request));

    for (const [position, request] of usual.entries()) {
      for (const [did, fault] of faultsOf(request)) {
        const claim = await run((at, { name }) => (at >= position && name === request.name ? fault : undefined));
        if (claim === undefined) continue;
        throw new Violation("unreached-is-no-answer", `${claim} when \`${formatCall(request)}\` ${did}`, request.trace);
      }
    }
  }
}

/** Runs the conformance scenarios of an arbiter and returns the report. */
export async function conformArbiter(
  arbiter: Plugin<"arbiter", ArbiterSpec>,
  setup: ArbiterSetup,
): Promise<ConformanceReport> {
  const loaded = await loadAsNode(arbiter, arbiter.spec.read);
  const { spec } = loaded.plugin;
  const { read, replace } = spec;
  const params = filledParameters(spec.parameters, setup.parameters ?? {});

  const enter = () => registerOf(spec, new CallBench(spec, setup.world(), params));
  const checks = Object.entries(CHECKS).map(([rule, runCheck]) => [rule, async () => await runCheck(enter())] as const);
  return await runChecks(
    `arbiter ${spec.name}`,
    ARBITER_RULES,
    [
      ["is-well-defined", async () => checkDefinition(loaded.plugin, "arbiter", { read, replace })],
      ...loaded.checks,
      ...checks,
      ["one-replaces-it", () => checkRace(enter())],
      ["unreached-is-no-answer", () => checkFaults(enter)],
    ],
    setup,
    replace,
  );
}

/** Registers one test per conformance rule of an arbiter. */
export function testArbiter(arbiter: Plugin<"arbiter", ArbiterSpec>, setup: ArbiterSetup): void {
  registerReport(`arbiter ${arbiter.spec.name}`, ARBITER_RULES, (overrides) =>
    conformArbiter(arbiter, { ...setup, ...overrides }),
  );
}
