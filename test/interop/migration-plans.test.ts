// `systole migrate check` gets its plans from the real crm_simulate, and compares them with Systole's.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatXml, parseXml } from "../../runtime/formats/xml.ts";
import { checkMigration } from "../../runtime/migration/pacemaker/check/check.ts";
import { planWithPacemaker } from "../../runtime/migration/pacemaker/check/plans.ts";
import { requires } from "../lab/requires.ts";
import { convert, primitive, SWITCH, surveyOf } from "../unit/migration/pacemaker/surveys.ts";

const skip = requires({ crm_simulate: "pacemaker-cli-utils" });

const survey = surveyOf({
  resources: SWITCH + primitive("web", "ocf:heartbeat:apache"),
  running: { switch: "n1", web: "n2" },
});

test("both schedulers recover a service alike", { skip }, async () => {
  // `now` compares the plans for the present state, and `losses` those for the loss of each node.
  const { now, losses } = await checkMigration(survey, await convert(survey));
  assert.deepEqual(
    [now, ...losses].map(({ differences }) => differences),
    [[], [], [], []],
  );
  assert.ok(losses[1]?.actions.some((action) => action.startsWith("Move web")));
});

test("a plan of Pacemaker that differs is reported", { skip }, async () => {
  const { losses } = await checkMigration(survey, await convert(survey), (cib, lost) => {
    const ban = '<constraints><rsc_location id="l" rsc="web" node="n3" score="-INFINITY"/></constraints>';
    return planWithPacemaker(parseXml(formatXml(cib).replace("<constraints/>", ban)), lost);
  });
  assert.deepEqual(
    losses[1]?.differences?.map(({ code }) => code),
    ["only-pacemaker", "only-systole"],
  );
});
