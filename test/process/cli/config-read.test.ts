// Tests that a configuration file, which is untrusted code, is evaluated deterministically and without permissions.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { readConfigurationFile } from "../../../runtime/client/config/read.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-read-"));
after(() => rmSync(directory, { recursive: true, force: true }));

const SITE = { name: "shop" };
const IMPORT = 'import { cluster, resource } from "systole/config";\n';

function write(name: string, text: string): string {
  const path = join(directory, name);
  mkdirSync(join(path, ".."), { recursive: true });
  writeFileSync(path, text);
  return path;
}

/** The error from reading a file, without the directory name. */
async function refusal(text: string): Promise<string> {
  const file = write("own/cluster.ts", `${IMPORT}${text}`);
  const error: unknown = await readConfigurationFile(file, SITE).then(
    () => undefined,
    (reason: unknown) => reason,
  );
  assert.ok(error instanceof Error, "it was read");
  assert.equal(error.name, "ConfigurationFault");
  return error.message.replaceAll(`${directory}/own/`, "");
}

test("the result does not depend on the location or the time", async () => {
  const read = async (place: string): Promise<string> => {
    const web = 'export const web = (id: string) => resource(id, "nginx", { configuration: id });';
    write(`${place}/parts/web.ts`, `${IMPORT}${web}`);
    write(`${place}/ports.json`, '{ "shop": 80 }');
    const file = write(
      `${place}/cluster.ts`,
      `${IMPORT}import { web } from "./parts/web.ts";\nimport ports from "./ports.json" with { type: "json" };
console.log(ports.shop);\nexport default cluster({ resources: Object.keys(ports).map(web) });`,
    );
    const { document, notes } = await readConfigurationFile(file, SITE);
    assert.deepEqual(notes, [`${file} logged: 80`]);
    return JSON.stringify(document);
  };
  const text = await read("here");
  assert.match(text, /"id":"shop","agent":"nginx","parameters":\{"configuration":"shop"\}/);
  assert.equal(await read("elsewhere/deeper"), text);
});

test("a file has no clock, randomness, network or access to other files", async () => {
  const cases: readonly (readonly [string, RegExp])[] = [
    ["export default cluster({ properties: { a: Date.now() } });", /^cluster\.ts:2:\d+: Date is not available/],
    [
      "export default cluster({ properties: { a: Math.random() } });",
      /^cluster\.ts:2:\d+: Math\.random is not available/,
    ],
    ["export default cluster({ properties: { a: crypto.randomUUID() } });", /crypto is not available/],
    ['export default await fetch("http://127.0.0.1/");', /fetch is not defined/],
    ['import { readFileSync } from "node:fs"; export default readFileSync;', /"node:fs" cannot be imported/],
    ['export default await import("/etc/passwd");', /"\/etc\/passwd" cannot be imported/],
    ['import other from "../outside.ts"; export default other;', /outside of its directory/],
    ["export default import.meta.url;", /uses import\.meta/],
  ];
  write("outside.ts", "export default 1;");
  for (const [text, message] of cases) assert.match(await refusal(text), message, text);
});

test("an endless loop is terminated", async () => {
  assert.match(await refusal("while (true) {}"), /did not finish loading within \d+ ms/);
  assert.match(
    await refusal("const all = []; while (true) all.push(new Array(1e6).fill(0.5));"),
    /more than its memoryLimitMiB/,
  );
});

test("an error has its position, also in an imported file", async () => {
  assert.match(await refusal("export default cluster({ resources: [ });"), /^cluster\.ts:2:\d+: Unexpected "\}"/);
  assert.match(await refusal("export const web = 1;"), /^cluster\.ts: The file exports no cluster/);
  write(
    "own/parts/site.ts",
    `${IMPORT}export const site = (a?: string) =>\n  resource("web", "nginx", { configuration: a });`,
  );
  const text = 'import { site } from "./parts/site.ts"; export default cluster({ resources: [site()] });';
  assert.match(await refusal(text), /^parts\/site\.ts:3:3: configuration of "web" is undefined/);
});

test("a configuration of many megabytes is read", async () => {
  const many = `const word = "a long description of a resource, ".repeat(20);
export default cluster({ resources: Array.from({ length: 10000 }, (_, at) => resource("r" + at, "nginx", { configuration: word + at })) });`;
  const { document } = await readConfigurationFile(write("large/cluster.ts", `${IMPORT}${many}`), SITE);
  assert.ok(JSON.stringify(document).length > 5_000_000);
});
