// The scheduler has one mode: it does not ask whether Systole or Pacemaker has written the status.

import assert from "node:assert/strict";
import { test } from "node:test";
import { SCHEDULER, sources } from "./sources.ts";

/** What every status of Systole has, and the functions that read it. */
const MARKS =
  /\b(INCARNATION|ISSUED_EPOCH|OWNER|RELEASE|BOOT|hasSessionRecord|issuedEpoch|isUnseen)\b|\.asRecorded|systole-(incarnation|epoch|owner|version|boot|voters)|crm-debug-origin/;

test("one module of the scheduler reads the marks of Systole's status", () => {
  const readers = sources.filter(({ path, text }) => path.startsWith(SCHEDULER) && MARKS.test(text));
  assert.deepEqual(
    readers.map(({ path }) => path),
    [`${SCHEDULER}observe/sessions.ts`],
  );
});
