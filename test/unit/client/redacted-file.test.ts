import assert from "node:assert/strict";
import { test } from "node:test";
import { refuseRedacted } from "../../../runtime/client/change/agent-check.ts";

const applying = (value: string) => () =>
  refuseRedacted([{ operation: "modify", path: [], set: { value }, unset: [] }], "shop.xml");

test("a file with a redacted password is refused, also where that is part of a value", () => {
  for (const value of ["******", "--password '******' --port 5432", "mysql://app:******@db"])
    assert.throws(applying(value), { code: "secrets-missing" }, value);
  for (const value of ["* * * * *", "********** banner **********"]) assert.doesNotThrow(applying(value), value);
});

test("secret:kept inside a longer value is refused", () => {
  for (const value of ["--port 2 --password secret:kept", "mysql://u:secret:kept@host"])
    assert.throws(applying(value), { code: "secrets-missing" }, value);
});
