// Conformance kit for arbiters. Its main rule: of several writers with the same tag, exactly one succeeds.

import assert from "node:assert/strict";
import type { ArbiterSpec, RegisterContent, RegisterReplacement } from "../arbiter.ts";
import type { Plugin } from "../plugin.ts";
import { checkDefinition } from "./conformance/definition.ts";
import { Harness as CallBench, type CallOptions, type KitContext } from "./conformance/harness.ts";
import { loadAsNode } from "./conformance/load.ts";
import { registerReport } from "./conformance/register.ts";
import { type ConformanceReport, type KitSetup, runChecks } from "./conformance/report.ts";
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

interface Harness {
  readonly read: (how?: "dead" | "aborted") => Promise<RegisterContent | undefined>;
  readonly replace: (wanted: RegisterReplacement, how?: "dead" | "aborted") => Promise<"replaced" | "conflict">;
}

/** Texts that must survive a round trip unchanged. */
const TEXTS = ["first\n", '{"number":7,"members":[1,2]}\n', "äöü “quoted” \\ & <x> 100 % + =", " "];

async function created({ read, replace }: Harness, text: string): Promise<RegisterContent> {
  assert.equal(await replace({ text }), "replaced");
  const content = await read();
  assert.ok(content, "what was replaced stands there");
  return content;
}

/** `when` ends the failure message. */
async function expectReplaceResult(
  { replace }: Harness,
  wanted: "replaced" | "conflict",
  replacement: RegisterReplacement,
  when: string,
): Promise<void> {
  const result = await replace(replacement);
  assert.equal(result, wanted, `\`replace\` returned "${result}" ${when}`);
}

const CHECKS: Readonly<Record<string, (harness: Harness) => Promise<void>>> = {
  "created-once": async (harness) => {
    assert.equal((await harness.read()) ?? undefined, undefined);
    const content = await created(harness, "first\n");
    await expectReplaceResult(
      harness,
      "conflict",
      { text: "second\n" },
      "when there was a text already, and none was expected",
    );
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
    await expectReplaceResult(
      harness,
      "replaced",
      { text: "second\n", expectedTag: tag },
      "to the first of two that had read the same",
    );
    await expectReplaceResult(
      harness,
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
    await expectReplaceResult(
      harness,
      "conflict",
      { text: "third\n", expectedTag: first.tag },
      "to one that had read an older content of the same text",
    );
  },
  "unreached-is-no-answer": async ({ read, replace }) => {
    await assert.rejects(
      async () => await read("dead"),
      "`read` returned a result although the server could not be reached.",
    );
    const message = "`replace` reported an outcome although the server could not be reached.";
    await assert.rejects(async () => await replace({ text: "first\n" }, "dead"), message);
  },
  "nothing-after-the-signal": async (harness) => {
    const message = "`replace` reported an outcome after its deadline.";
    await assert.rejects(async () => await harness.replace({ text: "first\n" }, "aborted"), message);
    assert.equal((await harness.read()) ?? undefined, undefined);
  },
};

/** Runs the conformance scenarios of an arbiter and returns the report. */
export async function conformArbiter(
  arbiter: Plugin<"arbiter", ArbiterSpec>,
  setup: ArbiterSetup,
): Promise<ConformanceReport> {
  const loaded = await loadAsNode(arbiter, arbiter.spec.read);
  const { spec } = loaded.plugin;
  const { read, replace } = spec;
  const params = filledParameters(spec.parameters, setup.parameters ?? {});

  const arbiterHarness = (harness: CallBench): Harness => {
    const how = (what?: "dead" | "aborted"): CallOptions => ({
      aborted: what === "aborted",
      ...(what === "dead" ? { world: createFakeWorld({ dead: true }) } : {}),
    });
    return {
      async read(what) {
        let content: RegisterContent | undefined;
        const invoke = async (ctx: KitContext): Promise<void> => {
          content = await spec.read(ctx);
        };
        const { error } = (await harness.call("read", read, invoke, how(what))).outcome;
        if (error !== undefined) throw error;
        return content;
      },
      async replace(wanted, what) {
        let done: "replaced" | "conflict" = "conflict";
        const invoke = async (ctx: KitContext): Promise<void> => {
          done = await spec.replace(wanted, ctx);
        };
        const { error } = (await harness.call("replace", replace, invoke, how(what))).outcome;
        if (error !== undefined) throw error;
        return done;
      },
    };
  };

  const checks = Object.entries(CHECKS).map(
    ([rule, runCheck]) =>
      [rule, async () => await runCheck(arbiterHarness(new CallBench(spec, setup.world(), params)))] as const,
  );
  return await runChecks(
    `arbiter ${spec.name}`,
    ARBITER_RULES,
    [
      ["is-well-defined", async () => checkDefinition(loaded.plugin, "arbiter", { read, replace })],
      ...loaded.checks,
      ...checks,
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
