// Tests how the SDK runs the command lines of plugins, by comparison with bash: the parser for commands that need no
// shell, and the script writer for those that do. A fragment is source text, or an interpolated `{ value }`.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import fc from "fast-check";
import { isAgentError } from "../../sdk/mod.ts";
import { type Fragment, parseCommand } from "../../sdk/standard/commands/parse.ts";
import { toScript } from "../../sdk/standard/commands/script.ts";
import { runs } from "../runs.ts";

const BASH = "/bin/bash";
const skip = !existsSync(BASH) && "bash is not installed";
const SEED = 30;

// The directory has files, so that a glob that was taken literally is detected.
const directory = mkdtempSync(join(tmpdir(), "systole-commands-"));
for (const name of ["a", "b", "ab", ","]) writeFileSync(join(directory, name), "");
after(() => rmSync(directory, { recursive: true }));

/** Runs each script with an empty search path and a `show` that prints its arguments. Returns the output of each. */
function showInBash(scripts: readonly string[], shell = BASH): string[][] {
  const show = `PATH=/nonexistent; show() { for word; do printf '%s\\0' "$word"; done; }`;
  // In the output, \0 ends each argument, and \1 ends each script.
  const lines = scripts.map((script) => `eval '${script.replaceAll("'", "'\\''")}' </dev/null; printf '\\1'`);
  const input = [show, ...lines].join("\n");
  const output = execFileSync(shell, [], { input, cwd: directory, env: { HOME: "/home", a: "A" }, encoding: "utf8" });
  return output
    .split("\x01")
    .slice(0, -1)
    .map((shown) => shown.split("\0").slice(0, -1));
}

const SYNTAX = [..."ab ab  \t\n'\"\\$`*?[]{},.~#=:!;&<>()|-é", "..", "''", '""', "\\\n", "a=", "{a", "b}"];
const text = fc.array(fc.constantFrom(...SYNTAX), { maxLength: 6 }).map((parts) => parts.join(""));
const value = fc.oneof(text, fc.constantFrom("$(show x)", "`show x`", "'; show x; '", "\nshow x\n", "\nEND\n", "$a"));
const fragment: fc.Arbitrary<Fragment> = fc.oneof(
  { weight: 4, arbitrary: fc.constantFrom(...SYNTAX) },
  { weight: 2, arbitrary: fc.constantFrom("'", '"', " ") },
  { weight: 1, arbitrary: value.map((value) => ({ value })) },
);

function parseOrRefuse(fragments: readonly Fragment[]) {
  try {
    return parseCommand(fragments);
  } catch (error) {
    if (isAgentError(error)) return undefined;
    throw error;
  }
}

test("a command that runs without a shell gets the arguments that bash would give it", { skip }, () => {
  const samples = fc.sample(fc.array(fragment, { maxLength: 9 }), { seed: SEED, numRuns: runs(60_000) });
  const accepted = samples.flatMap((tail) => {
    const fragments = ["show ", ...tail];
    const parsed = parseOrRefuse(fragments);
    const [only, ...others] = parsed !== undefined && "pipeline" in parsed ? parsed.pipeline : [];
    return only === undefined || others.length > 0 ? [] : [{ script: toScript(fragments), args: only.slice(1) }];
  });
  assert.ok(accepted.length > samples.length / 10);
  const shown = showInBash(accepted.map(({ script }) => script));
  for (const [index, { script, args }] of accepted.entries())
    assert.deepEqual(args, shown[index], JSON.stringify(script));
});

/** Source text before and after a value, and the expected arguments. */
const PLACES: readonly (readonly [string, string, (value: string) => string[]])[] = [
  ["show ", " && :", (value) => [value]],
  ["show <&0 x", "y z", (value) => [`x${value}y`, "z"]],
  ["show '$a \"", "' $a", (value) => [`$a "${value}`, "A"]],
  ["show \"$a '", "'\"", (value) => [`A '${value}'`]],
  ["show $a", "", (value) => [`A${value}`]],
  ["show \\' ", " \\';", (value) => ["'", value, "'"]],
  ["x=", '; show "$x"', (value) => [value]],
  ["show \"$(printf '%s.' '", "')\"", (value) => [`${value}.`]],
  ["show \"`printf '%s.' ", '`"', (value) => [`${value}.`]],
  ["show \"$((1 << 2))'", "'\"", (value) => [`4'${value}'`]],
  ["show x # it's ", "\nshow y", () => ["x", "y"]],
  ["# it's\nshow ", " # '", (value) => [value]],
  ["show ${unset:-", "}", (value) => [value]],
  [": <<'END'\nit's\nEND\nshow ", " '.'", (value) => [value, "."]],
  ['while IFS= read -r x; do show "$x"; done <<END\n\'', "'\nEND", (value) => `'${value}'`.split("\n")],
];

for (const shell of [BASH, "/bin/sh"])
  test(`a value stays one argument wherever it stands in a script of ${shell}`, { skip }, () => {
    const places = shell === BASH ? [...PLACES, ["show $'\\t", "\\t'", (v: string) => [`\t${v}\t`]] as const] : PLACES;
    const cases = fc
      .sample(value, { seed: SEED, numRuns: runs(100) })
      .flatMap((value) =>
        places.map(([before, after, shows]) => ({ script: toScript([before, { value }, after]), args: shows(value) })),
      );
    const shown = showInBash(
      cases.map(({ script }) => script),
      shell,
    );
    for (const [index, { script, args }] of cases.entries()) assert.deepEqual(shown[index], args, script);
  });

test("pipelines are split, and other syntax is named", () => {
  assert.deepEqual(parseCommand(["\n a '|' ", { value: "|" }, "|\n b {{.State}} x$\n"]), {
    pipeline: [
      ["a", "|", "|"],
      ["b", "{{.State}}", "x$"],
    ],
  });
  const named = { "a > f": ">", "a || b": "||", "a && b": "&&", "a $X": "$X", "a *.c": "*.c", "a | cd x": "cd" };
  for (const [command, needsShell] of Object.entries({ ...named, "X=1 a": "X=", "a\nb": "a second line" }))
    assert.deepEqual(parseCommand([command]), { needsShell });
});

test("a malformed command is refused", () => {
  const value = { value: "x" };
  const malformed = [[""], ["a |"], ["| a"], ["a 'b"], ["a ", { value: "\0" }], ["a \\", value], ["a $", value]];
  for (const fragments of malformed) assert.throws(() => parseCommand(fragments), { code: "generic" });
  for (const before of ["a; b \\", "a; b $", "cat <<'END'\n", "cat <<"])
    assert.throws(() => toScript([before, value]), { code: "generic" });
});
