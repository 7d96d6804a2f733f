// Tests that secrets are redacted from a text in each encoding, and that other text stays.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { redact } from "../../../../runtime/plugin-host/catalogue/redact.ts";
import { quotedOutput } from "../../../../sdk/quoted-output.ts";
import { toScript } from "../../../../sdk/standard/commands/script.ts";

const SECRETS = ["S3cr€t/+ &word"];

const FORMS: readonly (readonly [string, (secret: string) => string])[] = [
  ["as it is", (secret) => secret],
  ["in a URL", encodeURIComponent],
  ["in a form", (secret) => new URLSearchParams({ p: secret }).toString().slice(2)],
  ["in lowercase percent-encoding", (secret) => encodeURIComponent(secret).replace(/%../g, (one) => one.toLowerCase())],
  ["in Base64", (secret) => Buffer.from(secret).toString("base64")],
  ["in hexadecimal", (secret) => Buffer.from(secret).toString("hex")],
];

for (const [name, form] of FORMS) {
  test(`a secret is redacted ${name}`, () =>
    assert.match(redact(`before ${form(SECRETS[0] ?? "")} after`, SECRETS), /^before \*{6}.{0,3} after$/));
}

test("a secret is redacted in JSON", () =>
  assert.equal(redact(JSON.stringify({ p: 'a"b\nc' }), ['a"b\nc']), '{"p":"******"}'));

test("nothing in the Base64 of a whole header reveals the secret", () => {
  fc.assert(
    fc.property(
      fc.string({ maxLength: 9 }),
      fc.string({ minLength: 6, maxLength: 40, unit: "binary" }),
      fc.string({ maxLength: 9 }),
      fc.constantFrom("base64" as const, "base64url" as const),
      (name, secret, rest, encoding) => {
        const header = Buffer.from(`${name}${secret}${rest}`, "utf8").toString(encoding);
        const clean = redact(`Basic ${header}`, [secret]);
        const kept = clean
          .replace(/^Basic /, "")
          .split("******")
          .join("").length;
        assert.ok(clean.includes("******"), clean);
        assert.ok(kept <= Math.ceil(((Buffer.byteLength(name) + Buffer.byteLength(rest)) * 4) / 3) + 6, clean);
      },
    ),
    { seed: 15, numRuns: 500 },
  );
});

test("other texts stay as they are", () => {
  assert.equal(redact("nothing to see, QUJD", ["ABC"]), "nothing to see, QUJD");
});

test("a secret is redacted as the parts of a URL and a shell script escape it", () => {
  for (const secret of ["it's-Zebra42", "Zebra42!Tail", 'Zebra42 "ü" (a)@b#tail', "Zebra42\\^|{x}"]) {
    const url = new URL("http://user@host/");
    url.password = secret;
    const script = toScript(["echo ", { value: secret }]);
    const written = [`http://host/${secret}`, `http://host/?pw=${secret}`].map((text) => new URL(text));
    const texts = [url.href, `${new URLSearchParams({ pw: secret })}`, script, JSON.stringify(script)];
    for (const text of [...texts, ...written.flatMap(({ href, pathname, search }) => [href, pathname + search])])
      assert.doesNotMatch(redact(text, [secret]), /Zebra42/, text);
  }
});

test("each value of NAME=value lines is a secret, whatever its name, unless it could be anything", () => {
  const secrets = [
    '# shop\nDB_PW=kx81-blue\r\nPHRASE=two  `odd` words\nQUOTED="in quotes"\nWORKERS=1\nDEBUG=true\nNONE=',
  ];
  for (const value of ["kx81-blue", "two  `odd` words", "in quotes"]) {
    assert.equal(redact(`got ${value}.`, secrets), "got ******.");
    assert.equal(redact(encodeURIComponent(value), secrets), "******");
    assert.equal(redact(quotedOutput(value), secrets), quotedOutput("******"));
  }
  assert.equal(redact("shop has 1 worker: true", secrets), "shop has 1 worker: true");
});
