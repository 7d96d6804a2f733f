// A sample of `npm run soak -- plans`. Each story is a cluster whose plans are applied until nothing is left to do: it
// "comes to rest". No plan may do harm on the way (../../soak/plans/judge.ts), and an upgrade must move nothing.
//
// "Tangles" are random clusters with scarce capacity, many constraints and blocked stops. Numbers are seeds.

import assert from "node:assert/strict";
import { test } from "node:test";
import { skipReferenceCases } from "../../reference-cases.ts";
import { LATEST_RELEASE, releaseMissing } from "../../releases.ts";
import { harmIn, harmOfUpgrade } from "../../soak/plans/judge.ts";
import { releasedScheduler } from "../../soak/plans/release.ts";
import { FAMILIES, type Story } from "../../soak/plans/stories.ts";

const SEEDS = Array.from({ length: 400 }, (_, index) => 1001 + index);

function assertHarmless(stories: Iterable<Story>, judge = harmIn): void {
  const verdicts = [...stories].map((story) => ({ name: story.name, harm: judge(story) }));

  assert.ok(verdicts.length > 0);
  assert.deepEqual(
    verdicts.filter(({ harm }) => harm !== undefined),
    [],
  );
}

test("the reference cases come to rest", { skip: skipReferenceCases }, () => assertHarmless(FAMILIES.reference()));

test("small clusters come to rest", () => assertHarmless([...FAMILIES.small()].filter((_, index) => index % 97 === 0)));

test("clusters in trouble come to rest", () => assertHarmless(FAMILIES.tangles(SEEDS)));

test("sites come to rest after faults", () => assertHarmless(FAMILIES.sites(SEEDS)));

test("a site comes to rest whose scores swap two services in each plan", () => assertHarmless(FAMILIES.sites([604])));

test("a copy stays that only a blocked start would disturb", () => assertHarmless(FAMILIES.tangles([517997, 900599])));

test("an upgrade moves nothing", { skip: releaseMissing(LATEST_RELEASE) }, async () => {
  const release = await releasedScheduler();
  assertHarmless([...FAMILIES.tangles(SEEDS), ...FAMILIES.sites(SEEDS)], (story) => harmOfUpgrade(story, release));
});
