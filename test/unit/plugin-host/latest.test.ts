import assert from "node:assert/strict";
import { test } from "node:test";
import { Latest } from "../../../runtime/plugin-host/latest.ts";

test("what was set longest ago is forgotten first", () => {
  const latest = new Latest<string>(3);
  let wanted: string[] = [];
  for (const key of "abcadefeghhaibj") {
    latest.set(key, key);
    wanted = [...wanted.filter((other) => other !== key), key].slice(-3);
    assert.deepEqual([...latest.values()], wanted);
  }
});
