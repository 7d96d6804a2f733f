// Tests that every option has an effect on a running cluster, or is reported as having none. A new option needs a
// scenario.

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { settingsWithoutEffect } from "../../../runtime/advice/checks/configuration/unused.ts";
import { configurationAt } from "../../../runtime/model/cib/configuration.ts";
import { momentAt } from "../../../runtime/model/cib/moment.ts";
import {
  OPERATION_META_DESCRIPTIONS,
  type OptionDescription,
  PROPERTY_DESCRIPTIONS,
  RESOURCE_META_DESCRIPTIONS,
} from "../../../runtime/model/validate/option-descriptions.ts";
import { CLUSTER_PROPERTIES, OPERATION_META, RESOURCE_META } from "../../../runtime/model/validate/options.ts";
import { LOOSE_BOOLEAN, type ValueKind } from "../../../runtime/model/validate/values.ts";
import { CLUSTER_SCENARIOS } from "./cluster-scenarios.ts";
import { type Parts, service, type Values } from "./configuration.ts";
import { cibOf } from "./machines.ts";
import { OPERATION_SCENARIOS, RESOURCE_SCENARIOS } from "./resource-scenarios.ts";
import type { Scenario, Scenarios } from "./scenario.ts";

interface Table {
  readonly kinds: Readonly<Record<string, ValueKind>>;
  readonly descriptions: Readonly<Record<string, OptionDescription>>;
  readonly scenarios: Scenarios;
  readonly parts: (options: Values) => Parts;
}

const TABLES: Readonly<Record<string, Table>> = {
  cluster: {
    kinds: CLUSTER_PROPERTIES,
    descriptions: PROPERTY_DESCRIPTIONS,
    scenarios: CLUSTER_SCENARIOS,
    parts: (properties) => ({ properties }),
  },
  resources: {
    kinds: RESOURCE_META,
    descriptions: RESOURCE_META_DESCRIPTIONS,
    scenarios: RESOURCE_SCENARIOS,
    parts: (meta) => ({ resources: service("web", meta) }),
  },
  operations: {
    kinds: OPERATION_META,
    descriptions: OPERATION_META_DESCRIPTIONS,
    scenarios: OPERATION_SCENARIOS,
    parts: (monitor) => ({ resources: service("web", {}, monitor) }),
  },
};

/** Pacemaker writes these itself, so nobody relies on them. */
const BOOKKEEPING = ["cluster-infrastructure", "dc-version", "have-watchdog", "last-lrm-refresh"];

function isReported({ parts }: Table, name: string, value: string): boolean {
  const cib = cibOf(parts({ [name]: value }));
  return settingsWithoutEffect(configurationAt(cib, momentAt(0))).some((text) => text.includes(name));
}

/**
 * Runs the scenario without the option and with each of its values, and compares the outcomes with `unset` and
 * `values`. A value that changes nothing must be reported, unless it is the default or is listed in `implied`.
 */
async function checkOption(table: Table, name: string, { run, unset, values, implied = [] }: Scenario): Promise<void> {
  const kind = table.kinds[name];
  if (kind?.words !== undefined && kind !== LOOSE_BOOLEAN)
    assert.deepEqual(Object.keys(values).sort(), [...kind.words].sort());

  const outcomes: Record<string, string> = {};
  for (const value of Object.keys(values)) outcomes[value] = await run({ [name]: value });
  assert.deepEqual({ unset: await run({}), ...outcomes }, { unset, ...values });

  assert.ok(Object.values(values).some((outcome) => outcome !== unset));
  for (const [value, outcome] of Object.entries(values)) {
    const isDefault = value === table.descriptions[name]?.without || implied.includes(value);
    assert.ok(kind?.accepts(value), value);
    assert.equal(isReported(table, name, value), outcome === unset && !isDefault, value);
  }
}

async function checkAlias(alias: string, { run, unset, values }: Scenario): Promise<void> {
  const [value, outcome] = Object.entries(values).find(([, one]) => one !== unset) ?? assert.fail("no effect");
  assert.equal(await run({ [alias]: value }), outcome);
}

for (const [title, table] of Object.entries(TABLES)) {
  describe(title, () => {
    for (const name of Object.keys(table.kinds).filter((one) => !BOOKKEEPING.includes(one))) {
      const { same } = table.descriptions[name] ?? {};
      const scenario = table.scenarios[same ?? name];
      const notDefault = table.descriptions[name]?.without === "true" ? "0" : "1";
      if (scenario === undefined)
        it(`${name} has no scenario, so it is reported`, () => assert.ok(isReported(table, name, notDefault)));
      else if (same === undefined) it(`${name} has its effect`, () => checkOption(table, name, scenario));
      else it(`${name} does what ${same} does`, () => checkAlias(name, scenario));
    }
  });
}

it("Pacemaker's own records are not reported", () => {
  for (const name of BOOKKEEPING) assert.ok(TABLES["cluster"] && !isReported(TABLES["cluster"], name, "1"), name);
});
